/** Pure functions that validate the conformance table and render its report. */
import { type Behaviour, behaviourCount, doesMaxChars, type Section } from './behaviour.ts';
import type { MarkedTest, Markers } from './markers.ts';

type Status = 'passes' | 'differs' | 'not yet';

const testsShown = 3;

/** Finds missing or duplicate numbers, behaviours without a status, and contradictory statuses. */
export function problemsOf(sections: readonly Section[], markers: Markers): string[] {
  const problems = [...markers.problems];
  const seen = new Set<number>();
  for (const { behaviours } of sections) {
    for (const [key, behaviour] of Object.entries(behaviours)) {
      const number = Number(key);
      if (seen.has(number)) problems.push(`${number} is in two sections`);
      seen.add(number);
      problems.push(...faultsOf(behaviour, markers.tests.has(number)).map((fault) => `${number} ${fault}`));
    }
  }
  for (let number = 1; number <= behaviourCount; number++) {
    if (!seen.delete(number)) problems.push(`${number} is missing`);
  }
  for (const number of seen) problems.push(`${number} is not within 1 to ${behaviourCount}`);
  return problems;
}

function faultsOf({ does, differs, notYet, partly }: Behaviour, isTested: boolean): string[] {
  const faults: string[] = [];
  const verdicts = [differs, notYet, partly].filter((verdict) => verdict !== undefined);
  if (does.length > doesMaxChars) faults.push(`is told in ${does.length} characters, over ${doesMaxChars}`);
  if (verdicts.length > 1) faults.push('has more than one of differs, notYet and partly');
  if (verdicts.some((verdict) => verdict.trim() === '')) faults.push('gives no reason');
  if (verdicts.length === 0 && !isTested) faults.push('has no test: mark one, or say differs or notYet');
  if (notYet !== undefined && isTested)
    faults.push('is "not yet" and has a test: drop notYet, or say partly');
  if (partly !== undefined && !isTested) faults.push('is there in part and no test shows it: say notYet');
  return faults;
}

function statusOf({ differs, notYet, partly }: Behaviour): Status {
  if (differs !== undefined) return 'differs';
  return notYet === undefined && partly === undefined ? 'passes' : 'not yet';
}

interface Totals {
  readonly passes: number;
  readonly differs: number;
  readonly differsTested: number;
  readonly notYet: number;
  readonly partly: number;
}

function totalsOf(sections: readonly Section[], { tests }: Markers): Totals {
  const rows = sections.flatMap(({ behaviours }) => Object.entries(behaviours));
  const count = (holds: (behaviour: Behaviour, number: number) => boolean): number =>
    rows.filter(([key, behaviour]) => holds(behaviour, Number(key))).length;
  return {
    passes: count((behaviour) => statusOf(behaviour) === 'passes'),
    differs: count((behaviour) => statusOf(behaviour) === 'differs'),
    differsTested: count((behaviour, number) => statusOf(behaviour) === 'differs' && tests.has(number)),
    notYet: count((behaviour) => statusOf(behaviour) === 'not yet'),
    partly: count((behaviour) => behaviour.partly !== undefined),
  };
}

const countSentence = /\d+ are the same and \d+ differ by design(, while \d+ are not implemented)?/;

/** Returns docs/internals/diego.md with updated counts, or undefined if the sentence with the counts is missing. */
export function withCounts(page: string, sections: readonly Section[], markers: Markers): string | undefined {
  const { passes, differs, notYet } = totalsOf(sections, markers);
  const missing = notYet === 0 ? '' : `, while ${notYet} are not implemented`;
  const counts = `${passes} are the same and ${differs} differ by design${missing}`;
  return countSentence.test(page) ? page.replace(countSentence, counts) : undefined;
}

export function renderReport(sections: readonly Section[], markers: Markers): string {
  const { passes, differs, differsTested, notYet, partly } = totalsOf(sections, markers);
  const totals = [
    `${passes} pass: a test shows it`,
    `${differs} differ on purpose, ${differsTested} of them with a test of what Skep does instead`,
    `${notYet} are not there yet, ${partly} of them in part`,
  ];
  return [...sections.map((section) => renderSection(section, markers)), totals.join('\n'), ''].join('\n');
}

function renderSection({ title, behaviours }: Section, { tests }: Markers): string {
  const rows = Object.entries(behaviours).map(([key, behaviour]) =>
    renderRow(Number(key), behaviour, tests.get(Number(key)) ?? []),
  );
  return [title, '', ...rows, ''].join('\n');
}

/** Renders a behaviour and its status, followed by the reason and the tests. */
function renderRow(number: number, behaviour: Behaviour, tests: readonly MarkedTest[]): string {
  const status = behaviour.partly === undefined ? statusOf(behaviour) : 'in part';
  const reason = behaviour.differs ?? behaviour.notYet ?? behaviour.partly;
  const below = [
    ...(reason === undefined ? [] : [reason]),
    ...tests.slice(0, testsShown).map(({ path, name }) => `${path}: ${name}`),
    ...(tests.length > testsShown ? [`and ${tests.length - testsShown} more`] : []),
  ];
  const head = `${String(number).padStart(3)}  ${status.padEnd(7)}  ${behaviour.does}`;
  return [head, ...below.map((line) => `${' '.repeat(14)}${line}`)].join('\n');
}
