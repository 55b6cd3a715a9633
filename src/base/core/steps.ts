/**
 * Splits long computations into short steps, as generators that yield after each one. Between steps a server can do
 * its other work: see `inSlices` in base/slices.ts.
 */
export function allAtOnce<T>(steps: Generator<void, T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** The number of items per step, which takes a few milliseconds of CPU time. */
const itemsPerStep = 2_000;

/** `map` for long lists, in short steps. */
export function* mapSteps<T, U>(items: readonly T[], map: (item: T) => U): Generator<void, U[]> {
  const mapped: U[] = [];
  for (const item of items) {
    mapped.push(map(item));
    if (mapped.length % itemsPerStep === 0) yield;
  }
  return mapped;
}

// `Array.sort` for long lists, in short steps: sorts parts, then merges them two by two. Stable, with the same result
// as `sort`. To sort 250,000 items at once would block a server for a third of a second.

/** Items that are sorted or merged in one step: a few milliseconds of one core. */
const comparedPerStep = 4_096;

export function* sortSteps<T>(items: readonly T[], compare: (a: T, b: T) => number): Generator<void, T[]> {
  let runs: T[][] = [];
  for (let from = 0; from < items.length; from += comparedPerStep) {
    if (from > 0) yield;
    runs.push(items.slice(from, from + comparedPerStep).sort(compare));
  }
  while (runs.length > 1) {
    const merged: T[][] = [];
    for (let place = 0; place < runs.length; place += 2) {
      const [a = [], b] = [runs[place], runs[place + 1]];
      merged.push(b === undefined ? a : yield* mergeSteps(a, b, compare));
    }
    runs = merged;
  }
  return runs[0] ?? [];
}

function* mergeSteps<T>(
  a: readonly T[],
  b: readonly T[],
  compare: (a: T, b: T) => number,
): Generator<void, T[]> {
  const merged: T[] = [];
  let ofA = 0;
  let ofB = 0;
  while (ofA < a.length && ofB < b.length) {
    const first = a[ofA] as T;
    const second = b[ofB] as T;
    const takesFirst = compare(first, second) <= 0;
    merged.push(takesFirst ? first : second);
    if (takesFirst) ofA += 1;
    else ofB += 1;
    if (merged.length % comparedPerStep === 0) yield;
  }
  for (; ofA < a.length; ofA++) merged.push(a[ofA] as T);
  for (; ofB < b.length; ofB++) merged.push(b[ofB] as T);
  return merged;
}
