/**
 * Orders an auction's workloads. Replacements whose old instance has stopped for them come first, then the rest by
 * priority. Within a priority, update replacements and `everyCell` instances go first to reclaim their old capacity,
 * followed by first instances, tasks and further instances, each largest first. A `sameCellAs` workload follows its
 * target.
 */
import { allAtOnce, sortSteps } from '../../../base/core/steps.ts';
import type { LrpWork, TaskWork, Work } from '../../../model/auction.ts';
import type { ProcessGuid } from '../../../model/ids.ts';

/** Returns a unique key for a workload. */
export function workKey(work: Work): string {
  return work.kind === 'lrp' ? `lrp/${work.guid}/${work.index}` : `task/${work.guid}`;
}

/** Tasks have no priority, and rank with LRPs of the default priority. */
function priorityOf(work: Work): number {
  if (work.kind === 'task') return 0;
  if (work.isFailingOver === true) return Number.NEGATIVE_INFINITY;
  return work.ownsRoom === true ? Number.POSITIVE_INFINITY : work.priority;
}

/** Removes duplicates and sorts. The order of the input does not matter. */
export function orderBatch(work: readonly Work[]): Work[] {
  return allAtOnce(orderBatchSteps(work));
}

/** Workloads per step, which takes a few milliseconds of CPU time. */
const workPerStep = 4_000;

/**
 * Like `orderBatch`, but yields periodically.
 * @param isDistinct skips deduplication
 */
export function* orderBatchSteps(work: readonly Work[], isDistinct = false): Generator<void, Work[]> {
  const seen = new Set<string>();
  let taken = 0;
  const byPriority = new Map<number, { lrps: LrpWork[]; tasks: TaskWork[] }>();
  const followers = new Map<ProcessGuid, ProcessGuid>();
  for (const item of work) {
    if (!isDistinct && isRepeat(seen, item)) continue;
    taken += 1;
    if (taken % workPerStep === 0) yield;
    const priority = priorityOf(item);
    let level = byPriority.get(priority);
    if (level === undefined) byPriority.set(priority, (level = { lrps: [], tasks: [] }));
    if (item.kind === 'task') level.tasks.push(item);
    else {
      level.lrps.push(item);
      if (item.rules.sameCellAs !== undefined) followers.set(item.guid, item.rules.sameCellAs);
    }
  }

  const levels = [...byPriority].sort(([a], [b]) => b - a);
  const ordered: Work[][] = [];
  for (const [, { lrps, tasks }] of levels) ordered.push(yield* orderLevel(lrps, tasks, followers));
  return ordered.flat();
}

function isRepeat(seen: Set<string>, item: Work): boolean {
  const { size } = seen;
  return seen.add(workKey(item)).size === size;
}

function* orderLevel(
  unordered: readonly LrpWork[],
  tasks: TaskWork[],
  followers: ReadonlyMap<ProcessGuid, ProcessGuid>,
): Generator<void, Work[]> {
  const depth = (item: LrpWork): number => (followers.size === 0 ? 0 : depthOf(item.guid, followers));
  const lrps = yield* sortSteps(unordered, (a, b) => {
    return (
      Number(goesFirst(b)) - Number(goesFirst(a)) ||
      a.index - b.index ||
      depth(a) - depth(b) ||
      byMemory(a, b)
    );
  });
  tasks.sort(byMemory);

  const split = lrps.findIndex((item) => item.index > 0 && !goesFirst(item));
  const firstCount = split === -1 ? lrps.length : split;
  return [...lrps.slice(0, firstCount), ...tasks, ...lrps.slice(firstCount)];
}

const goesFirst = ({ isRenewal, isOnEveryCell }: LrpWork): boolean =>
  isRenewal === true || isOnEveryCell === true;

/** Returns how many LRPs must be placed before this one. LRPs in a cycle sort last. */
function depthOf(guid: ProcessGuid, followers: ReadonlyMap<ProcessGuid, ProcessGuid>): number {
  let depth = 0;
  for (let at = followers.get(guid); at !== undefined && depth <= followers.size; at = followers.get(at)) {
    depth += 1;
  }
  return depth;
}

function byMemory(a: Work, b: Work): number {
  return b.resources.memoryMb - a.resources.memoryMb || (a.guid < b.guid ? -1 : a.guid > b.guid ? 1 : 0);
}
