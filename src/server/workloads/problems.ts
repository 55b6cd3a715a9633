/**
 * Problems with LRPs, instances and tasks. They come from counters updated on each write, so nothing scans all
 * instances.
 */

import {
  type FoundProblem,
  firstFew,
  lineOf,
  problem,
  sharingLine,
  someNames,
  unlisted,
  withCommand,
  withFewLines,
} from '../../api/status/problem.ts';
import type { Way } from '../../base/core/advice.ts';
import { lookAt } from '../../base/core/advice.ts';
import { plural } from '../../base/core/text.ts';
import { defaults } from '../../model/defaults.ts';
import { wantedInstances } from '../../model/desired-lrp.ts';
import { instanceName, type Millis, type ProcessGuid } from '../../model/ids.ts';
import { hasFailedLately, type Task } from '../../model/task.ts';
import { parseKey } from '../../store/core/keys.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { definitionBefore } from '../../wording/updates/definition-diff.ts';
import type { LiveMetrics } from '../live-metrics.ts';
import { crashTimes, crashWords, firstCrashAt, reasonOf, unhealthyInstances } from './unhealthy.ts';

export function lrpProblems(state: ClusterState, now: Millis): FoundProblem[] {
  const { down, shaken } = state.lrpWatch.at(now);
  const [downs, shakens] = [firstFew(down.all).sort(), firstFew(shaken.all).sort()];
  let crashes: ReturnType<typeof crashTimes> | undefined;
  const explain = (found: FoundProblem) =>
    explained(state, found, now, () => (crashes ??= crashTimes(state)));
  const isDown = (guid: ProcessGuid) => withCommand(`${guid} is down (no ready instances)`, 'why', guid);
  const several = withCommand(
    `${down.count} services are down (${someNames(downs, down.count)})`,
    'why',
    'NAME',
  );
  const weak = shakens.map((guid) => explain(shakenProblem(state, guid)));
  return [
    ...downs.map((guid) => {
      const about = { subject: guid, severity: 'error', since: downSince(state, guid) } as const;
      const draft = { ...about, short: `${guid} is down`, ...isDown(guid) };
      return explain(problem('lrp.unhealthy', draft, down.count === 1 ? undefined : [lineOf(several)]));
    }),
    ...unlisted('lrp.unhealthy', 'error', down.count - downs.length),
    ...withFewLines(
      weak.filter(({ lines }) => lines.length > 0),
      3,
      () => 'more services have too few ready instances: skep ps',
    ),
    ...weak.filter(({ lines }) => lines.length === 0),
    ...unlisted('lrp.unhealthy', 'warning', shaken.count - shakens.length),
  ];
}

/** Adds the reason the worst instance is unhealthy. A crash loop is dated from its first crash. */
function explained(
  state: ClusterState,
  found: FoundProblem,
  now: Millis,
  journal: Parameters<typeof firstCrashAt>[1],
): FoundProblem {
  const guid = found.subject as ProcessGuid;
  const unhealthy = unhealthyInstances(state, guid, now);
  const [worst] = unhealthy;
  if (worst === undefined) return found;
  const starts = unhealthy.flatMap(({ isLooping, ordinary }) =>
    isLooping && ordinary !== undefined ? (firstCrashAt(ordinary, journal) ?? []) : [],
  );
  const since = starts.length > 0 ? Math.min(...starts) : found.since;
  const isReady = state.lrpWatch.missing(guid) === 0;
  const text = `${isReady ? `${guid} is ready now, but keeps crashing` : found.text}: ${reasonOf(guid, worst)}`;
  const isFailing = worst.isLooping || worst.trouble === 'crashed' || worst.trouble === 'unready';
  const ways = [...(found.ways ?? []), ...(isFailing ? rollbackFixes(state, guid, now) : [])];
  return { ...found, text, ways, ...(since !== undefined && { since }) };
}

/** How long an update remains the likely cause of a failure. */
const recentUpdateMs = 24 * 3_600_000;

function rollbackFixes(state: ClusterState, guid: ProcessGuid, now: Millis): Way[] {
  const lrp = state.desired.get(guid)?.value;
  if (lrp === undefined || activeRollout(state, guid) !== undefined) return [];

  const definitions = [...(state.definitions.get(guid)?.values() ?? [])]
    .map(({ value }) => value)
    .filter(({ epoch }) => epoch === lrp.epoch)
    .sort((a, b) => b.number - a.number);
  const [latest] = definitions;
  const previous = definitionBefore(definitions, lrp.generation);
  if (previous === undefined || latest?.number !== lrp.generation || now - latest.at > recentUpdateMs)
    return [];

  return [{ text: 'roll back the recent update', command: ['rollback', guid, String(previous.number)] }];
}

function wantedOf({ desired }: ClusterState, guid: ProcessGuid): number {
  const lrp = desired.get(guid)?.value;
  return lrp === undefined ? 0 : wantedInstances(lrp);
}

function shakenProblem(state: ClusterState, guid: ProcessGuid): FoundProblem {
  const [wanted, missing] = [wantedOf(state, guid), state.lrpWatch.missing(guid)];
  const about = { subject: guid, severity: 'warning' } as const;
  if (missing === 0) {
    const text = `${guid} is ready, but an instance crashed recently or is unhealthy`;
    return problem(
      'lrp.unhealthy',
      { ...about, short: `${guid} needs attention`, text, ...lookAt('why', guid) },
      [],
    );
  }
  const ready = `${wanted - missing} of ${wanted}`;
  const sentence = withCommand(`${guid} has ${ready} instances ready`, 'why', guid);
  return problem('lrp.unhealthy', { ...about, short: `${guid} ${ready} ready`, ...sentence });
}

/** LRPs with more instances than this are not scanned. */
const readMax = 20;

/**
 * When the last instance lost its cell, began waiting for placement or failed its check. Undefined after a start or
 * crash, which overwrites the record's timestamp.
 */
function downSince(state: ClusterState, guid: ProcessGuid): Millis | undefined {
  const wanted = wantedOf(state, guid);
  if (wanted === 0 || wanted > readMax) return undefined;
  const starts = Array.from({ length: wanted }, (_, index) => {
    const { ordinary, suspect } = state.actual.get(guid)?.get(index) ?? {};
    const cellId = suspect?.value.cellId;
    if (cellId !== undefined) return state.roster?.value.cells[cellId]?.lostAt;
    const record = ordinary?.value;
    const isWaiting = record?.state === 'UNCLAIMED' && record.crashCount === 0;
    return isWaiting ? record.since : state.lrpWatch.unreadySince(guid, index);
  });
  return starts.every((at) => at !== undefined) ? Math.max(...starts) : undefined;
}

export function memoryProblems(state: ClusterState, metrics: LiveMetrics | undefined): FoundProblem[] {
  const full = new Set<ProcessGuid>();
  for (const { cellId, instanceGuid } of metrics?.nearlyFull() ?? []) {
    const guid = state.claimOn(cellId, instanceGuid)?.guid;
    if (guid !== undefined) full.add(guid);
  }
  const listed = firstFew(full).map((guid) => {
    const text = `an instance of ${guid} is close to its memory limit`;
    const short = `${guid} is nearly out of memory`;
    return problem('lrp.memory', { subject: guid, short, text, ...lookAt('top', guid, '--once') }, []);
  });
  return [...listed, ...unlisted('lrp.memory', 'warning', full.size - listed.length)];
}

function instanceAt(state: ClusterState, key: string) {
  const parsed = parseKey(key);
  if (parsed?.kind !== 'actual') return [];
  const record = state.actual.get(parsed.guid)?.get(parsed.index)?.[parsed.slot]?.value;
  return record === undefined ? [] : [record];
}

/** Instances and tasks share the PROBLEM line. */
export function placementProblems(state: ClusterState): FoundProblem[] {
  const { unplaced, tasksUnplaced } = state.counts;
  const [key] = unplaced;
  const instances = (key === undefined ? [] : instanceAt(state, key)).map(
    ({ guid, index, placementError }) => ({
      what: plural(unplaced.size, 'instance'),
      guid,
      example: `${instanceName(guid, index)} (${placementError?.message})`,
    }),
  );
  const tasks = firstFew(tasksUnplaced).flatMap((one) => {
    const parsed = parseKey(one);
    return (parsed?.kind === 'task' && state.tasks.get(parsed.guid)?.value) || [];
  });
  const exampleOf = ({ guid, placementError }: Task) => `task ${guid} (${placementError?.message})`;
  const waiting = [
    ...instances,
    ...tasks.slice(0, 1).map((task) => ({
      what: plural(tasksUnplaced.size, 'task'),
      guid: task.guid,
      example: exampleOf(task),
    })),
  ];
  const say = (some: typeof waiting) =>
    withCommand(
      `${some.map(({ what }) => what).join(' and ')} cannot be scheduled, including ${some[0]?.example}`,
      'why',
      some[0]?.guid ?? '',
    );
  const lines = [lineOf(say(waiting))];
  return [
    ...instances.map((one) =>
      problem('instances.unplaced', { short: `${one.what} unschedulable`, ...say([one]) }, lines),
    ),
    ...tasks.map((task) => {
      const { guid } = task;
      const sentence = withCommand(`${exampleOf(task)} cannot be scheduled`, 'why', guid);
      return problem(
        'task.unplaced',
        { subject: guid, short: `task ${guid} is unschedulable`, ...sentence },
        lines,
      );
    }),
    ...unlisted('task.unplaced', 'warning', tasksUnplaced.size - tasks.length),
  ];
}

export function instanceProblems(state: ClusterState): FoundProblem[] {
  const { stuck, crashed } = state.counts;
  const records = firstFew(stuck).flatMap((key) => instanceAt(state, key));
  const names = records.map(({ guid, index }) => instanceName(guid, index));
  const say = (some: string) => withCommand(`instances that did not stop in time: ${some}`, 'why', 'NAME');
  const lines = [lineOf(say(someNames(names, stuck.size)))];
  const problems = records.map(({ guid, index, retire }) => {
    const name = instanceName(guid, index);
    const about = {
      subject: `${guid}:${index}`,
      since: retire?.overdueAt,
      short: `${name} is stuck stopping`,
    };
    return problem('instance.stuck', { ...about, ...say(name), ...lookAt('why', name) }, lines);
  });
  problems.push(...unlisted('instance.stuck', 'warning', stuck.size - records.length));
  if (crashed === 0) return problems;
  const short = `${plural(crashed, 'instance')} crashed`;
  return [...problems, problem('instances.crashed', { short, ...withCommand(short, 'ps') })];
}

/** The brain keeps a bounded number of failed tasks. */
export const failedLately = ({ counts, tasks }: ClusterState, now: Millis): Task[] =>
  [...counts.tasksFailed]
    .flatMap((guid) => tasks.get(guid)?.value ?? [])
    .filter((task) => hasFailedLately(task, now));

export function taskProblems(state: ClusterState, now: Millis): FoundProblem[] {
  const failed = failedLately(state, now).filter(({ seenAt }) => seenAt === undefined);
  const problems = sharingLine(
    'task.failed',
    failed,
    ({ guid, firstCompletedAt }) => ({
      subject: guid,
      since: firstCompletedAt,
      short: `task ${guid} failed`,
    }),
    (some, { guid }) =>
      some.length === 1
        ? withCommand(`task ${guid} failed`, 'task', 'logs', guid)
        : withCommand(
            `${some.length} tasks failed (${someNames(some.map((task) => task.guid))})`,
            'task',
            'logs',
            'NAME',
          ),
  );
  return problems.map((one, at) => ({ ...one, text: `${one.text}${failureWords(failed[at])}` }));
}

export function callbackProblems({ counts, tasks }: ClusterState, now: Millis): FoundProblem[] {
  const lost = [...counts.tasksFailed]
    .flatMap((guid) => tasks.get(guid)?.value ?? [])
    .filter(({ callbackGaveUpAt = -Infinity }) => now - callbackGaveUpAt < defaults.taskFailureNewsMs);
  return sharingLine(
    'task.callback',
    lost,
    ({ guid, callbackGaveUpAt: since }) => ({
      subject: guid,
      since,
      short: `callback for task ${guid} failed`,
    }),
    (some, { guid }) =>
      some.length === 1
        ? withCommand(`the callback for task ${guid} could not be delivered`, 'task', 'show', guid)
        : withCommand(`the callbacks for ${some.length} tasks could not be delivered`, 'task', 'ls'),
  );
}

function failureWords({ cause, crashCause, failureReason }: Partial<Task> = {}): string {
  // Skep ended the task, so the reason contains no container output.
  if (cause !== undefined && crashCause === undefined) return `: ${failureReason}`;
  return `: ${crashWords({ crashCause, crashReason: failureReason })}`;
}
