/** Application views, which combine the record with the running state. */

import type {
  ApplicationRow,
  ApplicationServiceView,
  ApplicationView,
} from '../../api/applications/application-shapes.ts';
import type { RouteView } from '../../api/routes/edge-routes.ts';
import { firstFew } from '../../api/status/problem.ts';
import { spanOf } from '../../base/core/words.ts';
import { withPort } from '../../model/address.ts';
import type { Application, Revision, Step } from '../../model/application-record.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { openPreparations, phaseOf, watchEndOf } from '../../model/rollout.ts';
import { isTool } from '../../model/tool.ts';
import { volumeMounts, type WithMounts } from '../../model/volume-use.ts';
import { volumesToRestore } from '../../store/core/changed-data.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import { activeRollout, rolloutCounts } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumesIn } from '../../store/core/volumes.ts';
import { routeProblemText } from '../../wording/routes/route-text.ts';
import { preparingText } from '../../wording/updates/rollout-text.ts';
import { placesOnCells } from '../mounts/data-places.ts';
import {
  type Applying,
  guidOf,
  isApplying,
  mustBeHealthy,
  mustComplete,
  ownLrp,
} from '../records/applications.ts';
import { failureOf, isOver } from './after-steps.ts';
import { originalProblemsOf } from './original-problems.ts';
import { isStopped } from './service-change.ts';
import { type ServiceHealth, serviceHealth } from './service-health.ts';
import { obstacleOf } from './steps.ts';
import { updateOf, watchedUntil } from './watched.ts';

export interface ViewContext {
  readonly state: ClusterState;
  readonly now: number;
  failoverOf(name: string): ApplicationRow['failover'];
  outageOf(name: string): string | undefined;
  followOf(name: string): ApplicationRow['follow'];
  /** Returns undefined if the route does not exist. */
  routeOf(name: string): RouteView | undefined;
}

const instancesMax = 100;
const severities = ['bad', 'warn', 'ok', 'idle'] as const;

function stateOf(application: Application): ApplicationRow['state'] {
  const { kind, steps } = application.apply;
  if (isApplying(application)) return kind === 'down' ? 'stopping' : 'changing';
  return failureOf(steps) !== undefined ? 'failed' : kind === 'down' ? 'down' : 'up';
}

function healthOf(
  { state, now }: ViewContext,
  application: Application,
  lrp: DesiredLrp | undefined,
): ServiceHealth {
  if (lrp !== undefined) return serviceHealth(state, lrp, now);
  const none = { wanted: 0, ready: 0, completed: 0 };
  return isApplying(application)
    ? { ...none, health: 'idle', why: '' }
    : { ...none, health: 'bad', why: 'does not exist' };
}

export function applicationRow(viewContext: ViewContext, application: Application): ApplicationRow {
  const { name, apply, history, middlewares } = application;
  const lrps = application.services.map((one) => ({
    service: one.name,
    guid: one.guid,
    lrp: ownLrp(viewContext.state, name, one.guid),
  }));
  const healths = lrps.map(({ service, lrp }) => ({ service, ...healthOf(viewContext, application, lrp) }));
  const routes = application.routes.flatMap((route) => viewContext.routeOf(route) ?? []);
  const sum = <T>(all: readonly T[], of: (one: T) => number): number =>
    all.reduce((total, one) => total + of(one), 0);
  const counted = routes.flatMap(({ traffic }) => traffic ?? []);
  const hasStopped = lrps.some(({ lrp }) => lrp && !lrp.everyCell && isStopped(lrp) && !isTool(lrp));
  const published = lrps.flatMap(({ lrp }) => lrp?.service?.publish ?? []);
  const outage = viewContext.outageOf(name);
  return {
    name,
    ...overallHealth(viewContext.state, application, healths, routes),
    ...(outage && { outage, why: outage }),
    failover: viewContext.failoverOf(name),
    wanted: sum(healths, (one) => one.wanted),
    ready: sum(healths, (one) => one.ready),
    completed: sum(healths, (one) => one.completed),
    state: stateOf(application),
    ...(hasStopped && healths.every(({ wanted, completed }) => wanted <= completed) && { isStopped: true }),
    revision: history[0].number,
    at: apply.at,
    by: apply.by,
    versions: lrps.flatMap(({ service, lrp }) => (lrp === undefined ? [] : [{ service, image: lrp.image }])),
    members: lrps.map(({ service, guid, lrp }) => ({
      service,
      guid,
      cells: lrp ? cellsOf(viewContext.state, lrp) : [],
      sidecars: lrp?.sidecars?.map((one) => one.name) ?? [],
    })),
    addresses: [
      ...routes.map((route) => route.name),
      ...published.map(
        ({ hostPort, protocol, hostOnly }) =>
          `${withPort(hostOnly ? '127.0.0.1' : '*', hostPort)}${protocol === 'udp' ? '/udp' : ''}`,
      ),
    ],
    ...(counted.length > 0 && {
      traffic: { rate: sum(counted, (one) => one.rate), errorRate: sum(counted, (one) => one.errorRate) },
    }),
    middlewares,
    copyOf: application.staging?.of,
    follow: viewContext.followOf(name),
  };
}

function cellsOf({ actual }: ClusterState, { guid }: DesiredLrp): string[] {
  const records = firstFew(actual.get(guid)?.values() ?? []).flatMap((slots) => recordsOf(slots));
  return [...new Set(records.flatMap(({ cellId }) => cellId ?? []))].sort();
}

function progressText(state: ClusterState, application: Application): string {
  const { steps } = application.apply;
  const open = steps.filter((step) => !isOver(step));
  const isWatched = (step: Step): boolean =>
    step.state === 'going' && watchEndOf(updateOf({ state, application }, step)) !== undefined;
  return open.every(isWatched)
    ? 'deployed; monitoring the new instances'
    : `${steps.length - open.length} of ${steps.length} steps completed`;
}

/** Current problems take priority over earlier failures. */
function overallHealth(
  state: ClusterState,
  application: Application,
  services: readonly (ServiceHealth & { readonly service: string })[],
  routes: readonly RouteView[],
): Pick<ApplicationRow, 'health' | 'why'> {
  const { steps } = application.apply;
  const failure = failureOf(steps);
  const said: Pick<ApplicationRow, 'health' | 'why'>[] = [
    ...originalProblemsOf(state, application.name).map(({ text }) => ({ health: 'bad' as const, why: text })),
    ...services.flatMap(({ service, health, why }) =>
      health === 'bad' || health === 'warn' ? [{ health, why: `${service}: ${why}` }] : [],
    ),
    ...(failure === undefined ? [] : [{ health: 'warn' as const, why: failure }]),
    ...(isApplying(application) ? [{ health: 'ok' as const, why: progressText(state, application) }] : []),
    ...routes.flatMap((route) => {
      const problem = isApplying(application) ? undefined : routeProblemText(route);
      const health: ApplicationRow['health'] = route.isDown ? 'bad' : 'warn';
      return problem === undefined ? [] : [{ health, why: `${route.name}: ${problem}` }];
    }),
    { health: services.some(({ health }) => health === 'ok') ? 'ok' : 'idle', why: '' },
  ];
  return said.reduce((worst, one) =>
    severities.indexOf(one.health) < severities.indexOf(worst.health) ? one : worst,
  );
}

export function applicationView(
  viewContext: ViewContext,
  application: Application,
  revision: Revision,
): ApplicationView {
  const { state, now } = viewContext;
  const { name, apply, history } = application;
  const services = application.services.map((one) => serviceView(viewContext, application, one));
  const serviceOf = (guid: string): string => services.find((one) => one.guid === guid)?.name ?? guid;
  const present = revision.services.filter((one) => services.some((other) => other.name === one.name));
  const applying = { state, application, revision, now };
  return {
    ...applicationRow(viewContext, application),
    services,
    volumes: volumesIn(state, name).map((volume) => ({ name: volume.name, home: volume.home })),
    connections: [
      ...application.routes.flatMap((from) =>
        (viewContext.routeOf(from)?.targets ?? []).map(({ guid, port }) => ({
          kind: 'route' as const,
          from,
          to: serviceOf(guid),
          port,
        })),
      ),
      ...present.flatMap(({ name: own, dependsOn, dialled }) => [
        ...dependsOn.map(({ service, restart }) => ({
          kind: 'depends' as const,
          from: own,
          to: service,
          restart,
        })),
        ...dialled.map(({ by, port }) => ({ kind: 'dials' as const, from: by, to: own, port })),
      ]),
    ],
    apply: {
      ...apply,
      steps: apply.steps.map((step) => stepView(applying, step)),
    },
    watchedUntil: watchedUntil(applying),
    history,
  };
}

function serviceView(
  viewContext: ViewContext,
  application: Application,
  { name, guid }: Application['services'][number],
): ApplicationServiceView {
  const lrp = ownLrp(viewContext.state, application.name, guid);
  const slots =
    lrp === undefined
      ? []
      : [...(viewContext.state.actual.get(guid) ?? [])].sort(([a], [b]) => a - b).slice(0, instancesMax);
  return {
    name,
    guid,
    ...healthOf(viewContext, application, lrp),
    image: lrp?.image,
    definition: lrp?.generation,
    instances: slots
      .flatMap(([, one]) => recordsOf(one))
      .map(({ index, state, presence, cellId, routable }) => ({ index, state, presence, cellId, routable })),
    volumes: volumeNames(lrp ?? {}),
    sidecars: lrp?.sidecars?.map((one) => ({
      name: one.name,
      image: one.image,
      volumes: volumeNames(one),
      ended: [...(viewContext.state.actual.get(guid)?.values() ?? [])].filter(({ ordinary }) =>
        one.completes === 'must'
          ? ordinary?.value.state === 'RUNNING'
          : ordinary?.value.endedSidecars?.includes(one.name),
      ).length,
    })),
  };
}

const volumeNames = (work: WithMounts): string[] => [
  ...new Set(volumeMounts(work).map(({ volume }) => volume)),
];

/**
 * The leader records a one-shot service's completion with a short delay. Do not show it as `starting` in the meantime.
 */
function stepView(applying: Applying, step: Step): Step {
  const { state, application, now } = applying;
  const text = step.text ?? doingOf(applying, step);
  const guid = step.kind === 'service' && step.state === 'going' ? guidOf(application, step.name) : undefined;
  const lrp = guid && ownLrp(state, application.name, guid);
  if (!lrp || lrp.generation !== step.definition || activeRollout(state, lrp.guid)) return { ...step, text };
  const { wanted, completed } = serviceHealth(state, lrp, now);
  const isDone = wanted > 0 && completed === wanted && !mustBeHealthy(applying.revision, step);
  return { ...step, text, ...(isDone && { state: 'done' }) };
}

/** A cell does not start a second writer on a bind mount or `VOLUME` that a stray container uses. */
const waitsForStray = (state: ClusterState, lrp: DesiredLrp): boolean =>
  state.strays.size > 0 &&
  placesOnCells(state, lrp).some(({ cellId, index }) => {
    const strays = state.strays.get(cellId as CellId)?.value.instances ?? [];
    return strays.some((one) => one.guid === lrp.guid && one.index === index);
  });

/**
 * Describes what a step is doing or waiting for. Contains no elapsed time, so a client can print it whenever it
 * changes.
 */
function doingOf(applying: Applying, step: Step): string | undefined {
  const { state, application, now } = applying;
  if (step.state === 'waiting') return obstacleOf(applying, application.apply.steps, step)?.text;
  const guid = step.kind === 'service' ? guidOf(application, step.name) : undefined;
  const lrp = guid && ownLrp(state, application.name, guid);
  if (!lrp) return step.state === 'going' ? 'stopping' : undefined;
  const { wanted, ready, completed, why } = serviceHealth(state, lrp, now);
  const counted =
    wanted === 0
      ? why
      : completed === wanted
        ? 'completed'
        : lrp.completes === 'must'
          ? `${completed} of ${wanted} completed`
          : `${ready + completed} of ${wanted} ready`;
  if (step.state !== 'going') return counted;
  const rollout = activeRollout(state, lrp.guid);
  if (rollout === undefined) {
    if (ready < wanted && waitsForStray(state, lrp))
      return `${counted}; its data is still in use by a container that is missing from the restored cluster state: skep why ${guid}`;
    const isUp = step.action !== 'keep' && wanted > completed && ready + completed === wanted;
    const next = mustComplete(applying.revision, step, lrp) ? 'to complete' : 'to stabilize';
    const doing = isUp && lrp.completes !== 'must' ? `running, waiting for it ${next}` : counted;
    return why === '' || why === counted ? doing : `${doing}; ${why}`;
  }
  const preparing = openPreparations(rollout);
  if (preparing.length > 0) return preparingText(preparing);
  const { done, of } = rolloutCounts(state, rollout);
  const progress = `${done} of ${of} instances replaced`;
  const steer = `skep resume ${guid}, or skep cancel ${guid}`;
  if (volumesToRestore(state, rollout) !== undefined)
    return 'rolling back to the previous version and its data';
  switch (phaseOf(rollout)) {
    case 'returning':
      return `rolling back to the previous version: ${rollout.change?.back?.problem.text}`;
    case 'watching':
      return `all instances replaced; monitoring for ${spanOf(rollout.change?.watchMs ?? 0)}`;
    case 'canary':
    case 'paused':
      return `${progress}; waiting for you to run ${steer}`;
    default:
      return why === '' ? progress : `${progress}; ${why}`;
  }
}
