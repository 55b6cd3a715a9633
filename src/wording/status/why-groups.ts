/**
 * Groups instances with the same explanation, and chooses which cells to ask for `skep why`. Thirty instances that wait
 * for the same memory get one paragraph.
 */

import { apart } from '../../api/moments.ts';
import type { Why } from '../../api/status/why-shapes.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { type CellId, instanceName, type ProcessGuid } from '../../model/ids.ts';
import type { WhyState } from './why.ts';

export interface CellQuestion {
  readonly cellId: CellId;
  /** For an instance that crashed and has no container: its name, such as `web/0`. */
  readonly instanceGuid: string;
  /** Asks whether the cell has the log of this instance, which crashed there. */
  readonly crashed?: { readonly guid: string; readonly index: number };
  /** The record shows only that the instance is starting. */
  readonly isStarting: boolean;
}

/** The maximum number of cells to query for a whole LRP. */
const questionsMax = 5;

/**
 * For a whole LRP, queries crashed instances and starting ones, longest-waiting first. For one index, queries every
 * record with a cell. Skips offline cells.
 */
export function questionsOf(
  state: Pick<WhyState, 'actual' | 'cells'>,
  { guid, index }: { readonly guid: string; readonly index?: number | undefined },
): readonly CellQuestion[] {
  const slots = state.actual.get(guid as ProcessGuid);
  const chosen = index === undefined ? [...(slots?.values() ?? [])] : [slots?.get(index) ?? {}];
  const records = chosen
    .flatMap(({ ordinary, evacuating }) => [ordinary?.value, evacuating?.value])
    .filter((lrp) => lrp !== undefined);
  const crashed = records.filter((lrp) => lrp.state === 'CRASHED').slice(0, questionsMax);
  return [...crashed.flatMap((lrp) => aboutLog(state, lrp)), ...aboutWork(state, records, index)];
}

function aboutLog({ cells }: Pick<WhyState, 'cells'>, { guid, index, crashes }: ActualLrp): CellQuestion[] {
  const cellId = crashes?.at(-1)?.cellId;
  if (cellId === undefined || !cells.has(cellId)) return [];
  return [{ cellId, instanceGuid: instanceName(guid, index), crashed: { guid, index }, isStarting: false }];
}

function aboutWork(
  { cells }: Pick<WhyState, 'cells'>,
  records: readonly ActualLrp[],
  index: number | undefined,
): CellQuestion[] {
  return records
    .filter((lrp) => index !== undefined || isStarting(lrp))
    .toSorted((a, b) => a.since - b.since)
    .slice(0, questionsMax)
    .flatMap((lrp) => {
      const { cellId, instanceGuid } = lrp;
      if (cellId === undefined || instanceGuid === undefined || !cells.has(cellId)) return [];
      return [{ cellId, instanceGuid, isStarting: isStarting(lrp) }];
    });
}

const isStarting = ({ state, presence, retire }: ActualLrp): boolean =>
  state === 'CLAIMED' && presence === 'ORDINARY' && retire === undefined;

type Instance = Why['instances'][number];

export interface WhyGroup {
  /** `web/3`, or for several `web/3-7,12`. */
  readonly name: string;
  /** The first instance, whose explanation applies to the whole group. */
  readonly first: Instance;
  readonly count: number;
}

/** Timestamps this close are grouped, using the first instance's time. */
const closeMs = 60_000;

/** Groups instances by explanation, ordered by each group's first instance. */
export function whyGroups(instances: readonly Instance[]): readonly WhyGroup[] {
  const groups: [Instance, ...Instance[]][] = [];
  const known = new Map<string, { readonly moments: readonly number[]; readonly group: Instance[] }[]>();
  for (const instance of instances) {
    const { words, moments } = apart(instance.summary);
    const key = sayingOf(instance, words);
    const alike = known.get(key) ?? [];
    const same = alike.find((each) =>
      each.moments.every((at, i) => Math.abs(at - (moments[i] ?? 0)) < closeMs),
    );
    if (same !== undefined) {
      same.group.push(instance);
      continue;
    }
    const group: [Instance] = [instance];
    groups.push(group);
    known.set(key, [...alike, { moments, group }]);
  }
  return groups.map((group) => {
    const [first] = group;
    const indexes = group.map(({ actual }) => actual.index);
    return { name: `${first.actual.guid}/${rangesOf(indexes)}`, first, count: group.length };
  });
}

/** The grouping key: an instance's explanation without its name. */
function sayingOf({ actual }: Instance, summary: string): string {
  const { state, presence, crashCause, placementError } = actual;
  return JSON.stringify([state, presence, summary, crashCause?.code, placementError?.change]);
}

/** `0-3,7` for 0, 1, 2, 3, 7. */
function rangesOf(indexes: readonly number[]): string {
  const ranges: [from: number, to: number][] = [];
  for (const index of [...indexes].sort((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last !== undefined && index <= last[1] + 1) last[1] = index;
    else ranges.push([index, index]);
  }
  return ranges.map(([from, to]) => (from === to ? `${from}` : `${from}-${to}`)).join(',');
}
