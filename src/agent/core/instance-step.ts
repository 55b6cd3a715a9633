/**
 * Decides the next step for one instance on this cell, and what to report to the servers. The worker of the instance
 * reads the container, asks for a step, carries it out, and asks again until there is none.
 */

import type { AssignedLrp, CellRequestParams } from '../../api/cells/cell-protocol.ts';
import type { ActualLrp, NetInfo } from '../../model/actual-lrp.ts';
import type { CrashCause } from '../../model/crash-cause.ts';
import { defaults } from '../../model/defaults.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ImageDirectories } from '../../model/image-data.ts';
import { crashBackoffMs } from '../../model/restart-policy.ts';
import type { Container } from './container.ts';
import { exitReason } from './exit-reason.ts';
import { lastOutput } from './health.ts';
import { unrecordedHostname } from './hostname.ts';
import { restartedText, wasRestarted } from './restarted.ts';
import type { Parts } from './sidecars.ts';

/** An instance that exited or failed to start, before the servers have recorded it. */
export interface Crash {
  readonly reason: string;
  /** The machine-readable reason. */
  readonly cause?: CrashCause | undefined;
  /** When the crash happened, on the monotonic clock. */
  readonly at: number;
  /** The crash count under Diego's rules, for local restarts while no server is reachable. */
  readonly count: number;
  /** Set for a one-shot instance, which the cell does not restart. */
  readonly isLast?: boolean;
  /** Skep stopped the container itself, so the exit is reported as a stop. */
  readonly isPlanned?: boolean;
}

/** The cell's view of one instance. */
export interface InstanceView extends Parts {
  readonly instanceGuid: string;
  readonly guid: string;
  readonly index: number;
  /** Undefined if the instance is not, or no longer, assigned to this cell. */
  readonly assigned: AssignedLrp | undefined;
  /** The last known definition. Undefined for a container discovered without an assignment. */
  readonly desired: DesiredLrp | undefined;
  /** Whether the engine's containers have been listed since the cell learned of this instance. */
  readonly looked: boolean;
  /** Set while this agent runs the container's steps. Health checks start once the steps are ready. */
  readonly steps?:
    | { readonly containerId: string; readonly startedAt?: number | undefined; readonly isReady: boolean }
    | undefined;
  readonly crash: Crash | undefined;
  /** Restarts that the cell performed on its own while no server was reachable. */
  readonly localRestart: Pick<Crash, 'count' | 'reason' | 'cause'> | undefined;
  /** Set if the engine killed the container because it had not exited this long after SIGTERM. */
  readonly killedAfterMs?: number | undefined;
  /** Why the servers permanently rejected this instance. */
  readonly refused: string | undefined;
  /** A quorum confirmed that the instance does not belong to this cell. */
  readonly foreign: boolean;
  /** The servers have recorded the exit. Nothing is started or reported for this instance guid again. */
  readonly ended: boolean;
  /** The last acknowledged `started` report, as JSON. */
  readonly reported: string | undefined;
}

export type InstanceStep =
  | { readonly kind: 'discover' }
  | { readonly kind: 'launch' }
  | { readonly kind: 'start'; readonly containerId: string }
  | { readonly kind: 'watch'; readonly container: Container }
  | { readonly kind: 'crash'; readonly container: Container | undefined; readonly reason: string }
  | {
      readonly kind: 'stop';
      readonly containerId: string;
      readonly graceMs: number;
      readonly because: string;
    }
  /** The container has ended. `keep` is set if it exited on its own, so that its log stays available. */
  | { readonly kind: 'remove'; readonly container: Container; readonly keep: boolean }
  /** The container is unassigned. Leave it alone until the servers confirm that. */
  | { readonly kind: 'confirm' }
  | { readonly kind: 'forget' }
  | { readonly kind: 'none'; readonly waitMs?: number | undefined };

const none: InstanceStep = { kind: 'none' };

/** @param now the current monotonic time */
export function nextInstanceStep(seen: InstanceView, now: number): InstanceStep {
  if (seen.ended) return cleanUp(seen, 'its exit has been recorded');
  const unwanted = whyUnwanted(seen);
  if (unwanted !== undefined) return cleanUp(seen, unwanted);
  if (seen.assigned === undefined) return nextUnassigned(seen);
  if (seen.crash !== undefined) return nextCrashed(seen, seen.crash, now);
  return nextWanted(seen, seen.assigned.actual);
}

/** Returns why the container must be removed, or undefined if it may stay. */
export function whyUnwanted(seen: InstanceView): string | undefined {
  if (seen.refused !== undefined) return seen.refused;
  if (seen.assigned?.actual.retire !== undefined) return seen.assigned.actual.retire.reason;
  return seen.foreign && seen.assigned === undefined ? 'no longer assigned to this host' : undefined;
}

function cleanUp(seen: InstanceView, because: string): InstanceStep {
  if (seen.container?.state === 'running') return stop(seen, seen.container, because);
  if (seen.container !== undefined) return remove(seen.container, seen.crash !== undefined);
  if (!seen.looked) return { kind: 'discover' };
  return seen.assigned === undefined ? { kind: 'forget' } : none;
}

/**
 * An exited container can be removed right away. One that is running or may start needs confirmation from the servers.
 */
function nextUnassigned(seen: InstanceView): InstanceStep {
  if (seen.container === undefined) return { kind: 'forget' };
  return seen.container.state === 'exited' ? remove(seen.container, true) : { kind: 'confirm' };
}

function remove(container: Container, keep: boolean): InstanceStep {
  return { kind: 'remove', container, keep: keep && container.state === 'exited' };
}

function nextCrashed(seen: InstanceView, crash: Crash, now: number): InstanceStep {
  if (seen.container?.state === 'running') return stop(seen, seen.container, crash.reason);
  const dueAt = localRestartAt(seen, crash);
  if (dueAt === undefined) return none;
  if (now < dueAt) return { kind: 'none', waitMs: dueAt - now };
  return seen.container === undefined ? { kind: 'launch' } : remove(seen.container, false);
}

/** When the cell restarts the instance itself if no server responds, or undefined for never. */
export function localRestartAt({ desired }: Pick<InstanceView, 'desired'>, crash: Crash): number | undefined {
  const waitMs = crash.isLast === true ? undefined : crashBackoffMs(crash.count, desired?.restart);
  return waitMs === undefined ? undefined : crash.at + Math.max(defaults.localRestartAfterMs, waitMs);
}

function nextWanted(seen: InstanceView, actual: ActualLrp): InstanceStep {
  const { container, health } = seen;
  if (container === undefined) {
    if (!seen.looked) return { kind: 'discover' };
    const isNew = actual.state !== 'RUNNING' || seen.localRestart !== undefined;
    if (!seen.hadContainer && isNew) return { kind: 'launch' };
    return { kind: 'crash', container: undefined, reason: 'container vanished' };
  }
  switch (container.state) {
    case 'created':
      // Only a running container holds its devices, so another may have taken them.
      if (container.deviceIds !== undefined) return remove(container, false);
      // Its mounts were validated only for the original start attempt.
      if ((seen.desired?.mounts ?? []).length > 0) return remove(container, false);
      return { kind: 'start', containerId: container.id };
    case 'exited':
      return { kind: 'crash', container, reason: health?.verdict ?? exitReason(container) };
    case 'running':
      if (seen.steps?.containerId === container.id) {
        if (wasRestarted(seen.steps, container)) return stop(seen, container, restartedText);
        if (!seen.steps.isReady) return none;
      }
      if (health === undefined) return { kind: 'watch', container };
      return health.verdict === undefined ? none : stop(seen, container, health.verdict);
  }
}

function stop(seen: InstanceView, container: Container, because: string): InstanceStep {
  return { kind: 'stop', containerId: container.id, graceMs: graceOf(seen), because };
}

/** The stop grace period. Falls back to the container's label if there is no definition. */
export function graceOf({ desired, container }: Pick<InstanceView, 'desired' | 'container'>): number {
  const defined = container?.identity.sidecar === undefined ? desired : undefined;
  return defined?.stopGraceMs ?? container?.identity.stopGraceMs ?? defaults.stopGraceMs;
}

export type InstanceReport =
  | { readonly method: 'started'; readonly params: CellRequestParams<'started'> }
  | { readonly method: 'crashed'; readonly params: CellRequestParams<'crashed'> }
  | { readonly method: 'stopped'; readonly params: CellRequestParams<'stopped'> };

/**
 * The next report, if one is due. It compares the record with the facts, so a lost report is repeated.
 *
 * @param exposed the ports of this host through which other hosts reach the container
 */
export function dueInstanceReport(
  seen: InstanceView,
  host: HostAddresses,
  exposed: Exposed = [],
  imageFolders?: ImageDirectories,
  endedSidecars: string[] = [],
): InstanceReport | undefined {
  const actual = seen.assigned?.actual;
  if (actual?.instanceGuid === undefined || seen.ended || seen.refused !== undefined) return undefined;
  const ref = { guid: actual.guid, index: actual.index, instanceGuid: actual.instanceGuid };
  if (actual.retire !== undefined) {
    const gone = seen.container === undefined && seen.looked;
    if (!gone) return undefined;
    const { killedAfterMs } = seen;
    return {
      method: 'stopped',
      params: { ...ref, ...(killedAfterMs === undefined ? {} : { killedAfterMs }) },
    };
  }
  if (seen.crash?.isPlanned && seen.container?.state !== 'running') return { method: 'stopped', params: ref };
  if (seen.crash !== undefined) {
    const { reason, cause: crashCause } = seen.crash;
    return { method: 'crashed', params: { ...ref, reason, crashCause } };
  }
  const { container, health } = seen;
  if (container?.state !== 'running' || health?.phase !== 'healthy') return undefined;
  const params: CellRequestParams<'started'> = {
    ...ref,
    netInfo: netInfoOf(container, host, exposed),
    containerId: container.id,
    hostname: unrecordedHostname(seen.assigned, container),
    routable: health.routable && container.isPaused !== true,
    checkOutput: container.isPaused === true ? pausedText : health.routable ? undefined : lastOutput(health),
    crashCount: seen.localRestart?.count,
    crashReason: seen.localRestart?.reason,
    crashCause: seen.localRestart?.cause,
    ...(imageFolders && { imageFolders }),
    ...(endedSidecars.length > 0 && { endedSidecars }),
  };
  if (seen.reported === JSON.stringify(params) || saysSo(actual, params)) return undefined;
  return { method: 'started', params };
}

/** The cell never reports its own short pauses, so this pause is external. The cell does not undo it. */
const pausedText =
  "its container is paused. To resume it, run 'docker unpause' or 'podman unpause' on its host";

export type HostAddresses = Pick<NetInfo, 'address' | 'outerAddress'>;
type Exposed = Readonly<NonNullable<NetInfo['exposed']>>;

function netInfoOf(
  container: Container,
  { address, outerAddress }: HostAddresses,
  exposed: Exposed,
): NetInfo {
  // Only TCP ports go here. Fixed UDP ports are reported with the exposed ports.
  const ports = container.ports.flatMap(({ containerPort, hostPort, protocol }) =>
    protocol === 'udp' ? [] : [{ containerPort, hostPort }],
  );
  const closed = exposed.length === 0 ? {} : { exposed: [...exposed] };
  return {
    address,
    ...(outerAddress && { outerAddress }),
    instanceAddress: container.ipAddress,
    ports,
    ...closed,
  };
}

/** Whether the record already matches the report. */
function saysSo(actual: ActualLrp, params: CellRequestParams<'started'>): boolean {
  return (
    actual.state === 'RUNNING' &&
    params.hostname === undefined &&
    actual.containerId === params.containerId &&
    actual.routable === params.routable &&
    actual.checkOutput === params.checkOutput &&
    actual.endedSidecars?.join() === params.endedSidecars?.join() &&
    (params.crashCount === undefined || actual.crashCount === params.crashCount) &&
    JSON.stringify(actual.imageData?.folders) === JSON.stringify(params.imageFolders) &&
    sameNetInfo(actual.netInfo, params.netInfo)
  );
}

function sameNetInfo(a: NetInfo | undefined, b: NetInfo): boolean {
  if (a?.address !== b.address || a.instanceAddress !== b.instanceAddress) return false;
  if (a.outerAddress !== b.outerAddress) return false;
  const listed = ({ ports, exposed = [] }: NetInfo): string =>
    [
      ...ports,
      ...exposed.map((port) => ({ ...port, containerPort: `${port.containerPort}/${port.protocol}` })),
    ]
      .map((port) => `${port.containerPort}:${port.hostPort}`)
      .sort()
      .join();
  return listed(a) === listed(b);
}
