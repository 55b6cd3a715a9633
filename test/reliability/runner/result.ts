/** Pure functions that format a scenario's measurements for the manual and the report. */
import type { RowDescription } from '../definition.ts';
import type { Measurement } from '../notes.ts';

export interface Played {
  readonly id: number;
  readonly seconds: number;
  readonly measurements: readonly Measurement[];
  /** The error that aborted the scenario. */
  readonly failure: string | undefined;
}

export interface Summary {
  readonly result: string;
  readonly budget: string;
}

const failedMark = '**failed**';
export const hasPassed = ({ result }: Summary): boolean => !result.startsWith(failedMark);

const cell = (text: string): string => text.replaceAll('|', '\\|').replaceAll('\n', ' ').slice(0, 300);
const failed = (why: string, budget = '–'): Summary => ({ result: `${failedMark}: ${cell(why)}`, budget });

export function summarize({ headline }: RowDescription, { measurements, failure }: Played): Summary {
  const missed = measurements.find(({ isMet }) => !isMet);
  if (missed !== undefined) return failed(`${missed.what}: ${missed.value}`, missed.limit);
  if (failure !== undefined) return failed('the row broke off');
  if (measurements.length === 0) return failed('the row checked nothing');
  if (headline === undefined) return { result: `all ${measurements.length} checks pass`, budget: 'all' };
  // On a tie, pick the last, because its totals cover the whole scenario.
  const [worst] = measurements
    .filter(({ what }) => headline.test(what))
    .reverse()
    .sort((a, b) => b.used - a.used);
  if (worst === undefined) return failed(`no measurement fits ${headline}`);
  return { result: cell(`${worst.what}: ${worst.value}`), budget: worst.limit };
}

/** Every measurement of a scenario, as Markdown. */
export function report({ id, name, fault }: RowDescription, played: Played): string {
  const lines = played.measurements.map(
    ({ what, value, limit, isMet, detail = '' }) =>
      `| ${cell(what)} | ${value} | ${limit} | ${isMet ? '' : `${failedMark} ${cell(detail)}`} |`,
  );
  if (played.failure !== undefined) lines.push(`| broke off | | | ${failedMark} ${cell(played.failure)} |`);
  const head = `## ${id} ${name}: ${fault} (${played.seconds} s)`;
  return ['', head, '', '| check | result | budget | |', '|---|---|---|---|', ...lines, ''].join('\n');
}
