/** Decides which problems warrant an alert. Each root cause is one incident, and requested operations are excluded. */

import { type FoundProblem, listedMax } from '../../api/status/problem.ts';
import { wantedInstances } from '../../model/desired-lrp.ts';
import type { CellId, Millis, ProcessGuid } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { withOutages } from '../../wording/status/problem-groups.ts';
import { haveTimeToReturn } from '../away-cells.ts';
import { PlannedPauses } from '../hosts/planned-pauses.ts';
import { type CauseContext, Causes } from './causes.ts';
import { comesWithPause, failingInstances, isExpected } from './expected.ts';
import { type Incident, incidentKey, outageMark } from './incident.ts';
import { isOldEvent, patienceMs, policyOf } from './policy.ts';
import { applicationsOf, lrpOf, taskOf } from './subjects.ts';

export type { Incident } from './incident.ts';
export { mayLast } from './may-last.ts';

const affectedMax = 20;

/** @param found as `findProblems` returns them */
export function incidentsOf(state: ClusterState, found: readonly FoundProblem[], now: Millis): Incident[] {
  const pauses = new PlannedPauses(state, now);
  const failing = new Map(
    found
      .filter(({ code, count }) => code === 'lrp.unhealthy' && count === undefined)
      .map((one) => [one, failingInstances(state, one.subject as ProcessGuid, now, pauses)]),
  );
  const context: CauseContext = { state, now, failing, ranOn: lostWork(state) };
  const problems = worthSending(
    context,
    found.filter((one) => !comesWithPause(state, one, now, pauses)),
  );
  const causes = new Causes(context, problems);
  const effects = new Map<FoundProblem, FoundProblem[]>();
  const isNews = (one: FoundProblem): boolean => !isOldEvent(one, now);
  for (const one of problems.filter(isNews)) {
    const roots = causes.rootsOf(one).filter(isNews);
    // An event expires with its cause. Any other problem that outlasts an old event needs its own alert.
    if (roots.length === 0 && !policyOf(one.code, one.severity).isEvent) roots.push(one);
    for (const root of roots) {
      const known = effects.get(root) ?? [];
      effects.set(root, known);
      if (root !== one) known.push(one);
    }
  }
  return [...effects].map(([root, ofRoot]) => incidentOf(context, root, ofRoot));
}

/** Event keys include the time, to distinguish events with the same name, such as two runs of a task. */
function keyOf({ code, subject, severity, since }: FoundProblem): string {
  const key = incidentKey(code, subject);
  return policyOf(code, severity).isEvent && since !== undefined ? `${key} ${since}` : key;
}

function worthSending({ state, now, failing }: CauseContext, found: readonly FoundProblem[]): FoundProblem[] {
  const unique = new Map<string, FoundProblem>();
  for (const one of found) {
    const { isSummary } = policyOf(one.code, one.severity);
    if (isSummary || failing.get(one)?.length === 0 || isExpected(state, one, now)) continue;
    if (!unique.has(keyOf(one))) unique.set(keyOf(one), one);
  }
  const all = [...unique.values()];
  // The list is sorted worst first, so if most listed problems are expected, the unlisted ones are too.
  const groups = Map.groupBy(all, ({ code, severity }) => `${code} ${severity}`);
  return all.filter(
    ({ code, severity, count }) =>
      count === undefined || (groups.get(`${code} ${severity}`)?.length ?? 0) > listedMax / 2,
  );
}

/** Finds a lost host's LRPs in the event log, even after they have moved. The log is read only while a host is lost. */
export function lostWork({ events, roster, desired }: ClusterState): CauseContext['ranOn'] {
  let byHost: Map<string, Set<ProcessGuid>> | undefined;
  const read = () => {
    const all = new Map<string, Set<ProcessGuid>>();
    for (const { type, subject, cellId, at } of events.values()) {
      if (type !== 'instance.suspect' || cellId === undefined) continue;
      const guid = subject.split('/')[0] as ProcessGuid;
      // The brain may write the roster a moment after the instances.
      const isOfThisLoss = at >= (roster?.value.cells[cellId as CellId]?.lostAt ?? Infinity) - 10_000;
      if (isOfThisLoss && desired.has(guid)) all.set(cellId, (all.get(cellId) ?? new Set()).add(guid));
    }
    return all;
  };
  return (host) => {
    byHost ??= read();
    return byHost.get(host) ?? new Set();
  };
}

function incidentOf(context: CauseContext, root: FoundProblem, effects: readonly FoundProblem[]): Incident {
  const { state, now } = context;
  const { code, subject, since } = root;
  const all = [root, ...effects];
  const isLoop = context.failing.get(root)?.some(({ isLooping }) => isLooping) === true;
  const isOutage = (one: FoundProblem) => one.severity === 'error' || isLoopOfAll(context, one);
  const severity = all.some(isOutage) ? 'error' : 'warning';
  const policy = policyOf(code, severity);
  // After a restore, all hosts appear lost until they reconnect to the new store.
  const isAwaited = code === 'cell.lost' && haveTimeToReturn(state, [subject as CellId], now);
  const unhealthy = new Set(effects.filter((one) => one.code === 'lrp.unhealthy').map((one) => one.subject));
  const ran = new Set(
    all.flatMap((one) => (one.code === 'cell.lost' ? [...context.ranOn(one.subject)] : [])),
  );
  const isCopy = (guid: ProcessGuid) => state.desired.get(guid)?.value.rehearsal !== undefined;
  const moved = [...ran].filter((guid) => !unhealthy.has(guid) && !isCopy(guid)).sort();
  const applications = [
    ...all.flatMap((one) => applicationsOf(state, one)),
    ...moved.flatMap((guid) => state.desired.get(guid)?.value.domain ?? []),
  ];
  const isDown = (one: FoundProblem) => one.code === 'lrp.unhealthy' && isOutage(one);
  const down = effects.find(isDown);
  // A lost host takes its services down immediately, so there is no later escalation.
  const isEscalated = down !== undefined && code !== 'cell.lost' && code !== 'zone.lost' && !root.outage;
  const logOf = logOfProblem(state, isEscalated ? down : root);
  return {
    key: keyOf(root) + (isEscalated ? outageMark : ''),
    code,
    ...(subject !== '' && { subject }),
    severity,
    applications: [...new Set(applications)].sort(),
    title: isLoop
      ? `${subject} keeps crashing`
      : (root.outage?.headline ??
        (code === 'cell.lost' ? withOutages(`host ${subject} is down`, effects) : root.short)),
    ...sentenceOf(root, effects),
    affected: affectedBy(state, root, effects, moved),
    covers: (isEscalated ? all : effects).map(keyOf),
    outages: [
      ...effects.filter((one) => isDown(one) || one.code === 'volume.takeover').map(keyOf),
      // Alert again if an outage that needed no action now does.
      ...(root.outage?.needsAction ? [`${keyOf(root)} blocked`] : []),
    ],
    ...(since !== undefined && { since }),
    afterMs: isAwaited ? patienceMs.start : policy.afterMs,
    isEvent: policy.isEvent,
    ...(logOf && { logOf }),
  };
}

/** A lost host's text promises replacements, so add that services with a volume there need a decision first. */
function sentenceOf({ code, text, hint, outage }: FoundProblem, effects: readonly FoundProblem[]) {
  const volumes = effects.filter((one) => one.code === 'volume.home' && one.severity === 'error');
  const volume = volumes.find(({ ways = [] }) => ways.length > 1) ?? volumes[0];
  if (code === 'engine.down' && outage?.needsAction && volume?.ways) return { text, hint: volume.hint };
  if (code !== 'cell.lost' || volume === undefined || outage?.needsAction === false) return { text, hint };
  return {
    text: `${text}. A replacement cannot start without volume ${volume.subject}, which is on that host`,
    hint: `for volume ${volume.subject}: ${volume.hint}`,
  };
}

/**
 * True if all instances are failing. A crash loop's problem alternates between error and warning, but its incident must
 * not.
 */
function isLoopOfAll({ state, failing }: CauseContext, one: FoundProblem): boolean {
  const [instances = [], lrp] = [failing.get(one), state.desired.get(one.subject as ProcessGuid)?.value];
  return lrp !== undefined && instances.length > 0 && instances.length >= wantedInstances(lrp);
}

/** Services that are down come first, because a phone shows only the first lines. */
function affectedBy(
  state: ClusterState,
  root: FoundProblem,
  effects: readonly FoundProblem[],
  moved: readonly ProcessGuid[],
): string[] {
  const rank = ({ code, severity }: FoundProblem) =>
    (severity === 'error' ? 0 : 2) + (code === 'lrp.unhealthy' ? 0 : 1);
  const routesOf = ({ code, severity, subject }: FoundProblem) =>
    code === 'lrp.unhealthy' && severity === 'error'
      ? [...(state.edge.routesTo.get(subject as ProcessGuid) ?? [])]
      : [];
  const routes = new Set([root, ...effects].flatMap(routesOf));
  const named = effects
    // Already described by its cause, the image rollback.
    .filter(({ code }) => code !== 'update.failed')
    .filter(({ code, subject }) => code !== 'route.errors' || !routes.has(subject))
    .sort((a, b) => rank(a) - rank(b))
    // These wait for a decision, and their hint has the command.
    .map(({ code, short, text, hint }) =>
      code === 'volume.takeover' ? `${short}: ${hint}` : code === 'update.waiting' ? text : short,
    );
  const lines = [
    ...new Set(named),
    ...[...routes].map((name) => `route ${name} has no instances`),
    ...moved.map(
      (guid) =>
        `${guid} was running there, and ${state.lrpWatch.missing(guid) === 0 ? 'is ready again' : 'is not ready yet'}`,
    ),
  ];
  if (lines.length <= affectedMax) return lines;
  return [...lines.slice(0, affectedMax - 1), `and ${lines.length - affectedMax + 1} more`];
}

function logOfProblem(state: ClusterState, one: FoundProblem): Incident['logOf'] {
  const [task, lrp] = [taskOf(one), lrpOf(one)];
  if (task !== undefined) return { task };
  if (lrp === undefined) return undefined;
  if (one.code === 'lrp.unhealthy') return { lrp };
  if (one.code === 'route.errors') return { lrp, which: 'serving' };
  if (!['update.failed', 'update.waiting', 'image.rollback'].includes(one.code)) return undefined;
  const { before, back } = state.rollouts.get(lrp)?.value.change ?? {};
  return before && back?.problem.code === 'before' ? { task: before.task } : { lrp, which: 'update' };
}
