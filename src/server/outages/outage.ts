/** The sentence that every screen and alert leads with while a host or its Docker is down and its applications fail over. */

import type { Outage } from '../../api/failover/outage.ts';
import type { FoundProblem } from '../../api/status/problem.ts';
import { advice } from '../../base/core/advice.ts';
import { someOf } from '../../base/core/text.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellId, Millis, ProcessGuid } from '../../model/ids.ts';
import { cellWithData } from '../../model/image-data.ts';
import { lostCellsOf } from '../../model/roster.ts';
import type { Volume } from '../../model/volume.ts';
import { isAutomatic, isMirrored, protectionOf } from '../../model/volume-protection.ts';
import { volumeIdOf, volumesOf, volumeText } from '../../model/volume-use.ts';
import { edgeHosts } from '../../store/core/edge-hosts.ts';
import { isEngineDown } from '../../store/core/failover.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { lrpsMounting, usersOf, volumeOf, volumesOn } from '../../store/core/volumes.ts';
import type { ApiContext } from '../context.ts';
import { failoverProgress, handoverProgress, type Progress, phases } from './progress.ts';

type Context = Pick<ApiContext, 'replica' | 'monitor' | 'clock'>;

interface Recovery {
  /** The application, or a volume that does not belong to one. */
  readonly name: string;
  /** Of the volume that is furthest behind. */
  readonly progress: Progress;
  readonly services: readonly ProcessGuid[];
  readonly hasFence: boolean;
  readonly isServing: boolean;
  /** Why a service is not starting on the new host. */
  readonly failure: string | undefined;
}

const namedMax = 3;

/** Undefined if nothing on the host has failover, or if this server cannot tell what is happening. */
function outageOf(context: Context, state: ClusterState, host: CellId, now: Millis): Outage | undefined {
  const isRebooting = state.cellSpecs.get(host)?.value.drain?.upkeep?.orderedAt !== undefined;
  if (context.replica.staleReason || state.leader === undefined || isRebooting) return undefined;

  const recoveries = recoveriesFrom(context, state, host, now);
  if (recoveries.length === 0) return undefined;

  const isHandover = isEngineDown(state, host);
  const isStuck = recoveries.some(({ progress, failure }) => progress.phase === 'blocked' || failure);
  const stranded = isStuck ? undefined : strandedText(state, host, recoveries);
  const isUnderWay =
    recoveries.some(({ isServing }) => !isServing) &&
    recoveries.every(({ progress }) => progress.phase !== 'probing' && progress.phase !== 'awaitingDocker');
  const ending = stranded ? `, but ${stranded}` : isUnderWay && !isStuck ? '; no action is needed' : '';

  const clauses = [...Map.groupBy(recoveries, (one) => predicateOf(one, false)).values()].flatMap((alike) => {
    const names = alike.map(({ name }) => name);
    return alike[0] ? `${someOf(names, namedMax)} ${predicateOf(alike[0], names.length > 1)}` : [];
  });
  return {
    headline: `${isHandover ? `Docker is down on ${host}` : `${host} is down`}. ${someOf(clauses, namedMax, ';')}${ending}`,
    needsAction: isStuck || stranded !== undefined,
    steps: recoveries.slice(0, namedMax).flatMap((one) => stepsOf(one, host, isHandover)),
  };
}

/** The headline of the outage that the application is still recovering from. */
export function outageHeadline(
  context: Context,
  state: ClusterState,
  domain: string | undefined,
): string | undefined {
  const now = context.clock.now();
  const hosts = [
    ...lostCellsOf(state.roster?.value).map(({ cellId }) => cellId),
    ...[...state.cells.keys()].filter((cellId) => isEngineDown(state, cellId)),
  ];
  const host = hosts.find((cellId) =>
    recoveriesFrom(context, state, cellId, now, (volume) => volume.domain === domain).some(
      (one) => !one.isServing,
    ),
  );
  return host && outageOf(context, state, host, now)?.headline;
}

/** Adds the outage to the problem of a lost host or engine, and advises waiting while that is enough. */
export function withOutage(
  context: Context,
  state: ClusterState,
  lost: FoundProblem,
  now: Millis,
): FoundProblem {
  const outage = outageOf(context, state, lost.subject as CellId, now);
  if (outage === undefined) return lost;
  if (outage.needsAction || outage.steps.every((step) => step.state === 'done')) return { ...lost, outage };

  const ways = [
    { text: 'wait for the failover to finish', onlyReads: true },
    { text: lost.code === 'engine.down' ? lost.hint : `power on ${lost.subject}, or check its network` },
  ];
  return { ...lost, outage, ...advice(...ways) };
}

/** The furthest behind comes first. */
function recoveriesFrom(
  { monitor }: Context,
  state: ClusterState,
  host: CellId,
  now: Millis,
  isIncluded: (volume: Volume) => boolean = () => true,
): Recovery[] {
  const progressOf = isEngineDown(state, host) ? handoverProgress : failoverProgress;
  const affected = volumesOn(state, host)
    .filter(isIncluded)
    .flatMap((volume) => {
      const progress = progressOf(state, volume, host, now);
      return progress && usersOf(state, volume).length > 0 ? { volume, progress } : [];
    })
    .sort((a, b) => phases.indexOf(a.progress.phase) - phases.indexOf(b.progress.phase));
  const byName = Map.groupBy(affected, ({ volume }) =>
    state.applications.has(volume.domain) ? volume.domain : `volume ${volumeText(volume)}`,
  );

  return [...byName].flatMap(([name, members]) => {
    const progress = members[0]?.progress;
    if (progress === undefined) return [];

    const volumes = members.map(({ volume }) => volume);
    const services = (state.applications.get(name)?.value.services ?? lrpsMounting(state, volumes)).map(
      ({ guid }) => guid,
    );
    const isReachable = (guid: ProcessGuid): boolean =>
      [...(state.edge.routesTo.get(guid) ?? [])].every((route) => !monitor.whyUnreachable(state, route));
    const unready = services.flatMap((guid) => unreadyInstances(state, guid));

    const isSwitched = progress.phase === 'switched';
    const crashed = isSwitched ? unready.find((one) => one.state === 'CRASHED') : undefined;
    return {
      name,
      progress,
      services,
      hasFence: !volumes.every(isMirrored),
      isServing: isSwitched && unready.length === 0 && services.every(isReachable),
      failure: crashed && `${crashed.guid} has crashed`,
    };
  });
}

/** The instances of a service that has no ready one. */
function unreadyInstances(state: ClusterState, guid: ProcessGuid): ActualLrp[] {
  const instances = [...(state.actual.get(guid)?.values() ?? [])].flatMap(
    ({ ordinary }) => ordinary?.value ?? [],
  );
  const isReady = (one: ActualLrp) =>
    one.state === 'COMPLETED' ||
    (one.state === 'RUNNING' && one.routable && !isEngineDown(state, one.cellId));
  return instances.some(isReady) ? [] : instances;
}

/** What the failovers will not bring back. */
function strandedText(
  state: ClusterState,
  host: CellId,
  recoveries: readonly Recovery[],
): string | undefined {
  if (state.edge.routes.size > 0 && !edgeHosts(state).some((edge) => state.cells.has(edge)))
    return 'no edge host is left to serve routes';

  const failsOver = (name = '') => isAutomatic(protectionOf(volumeOf(state, volumeIdOf(name)) ?? {}));
  const recovering = new Set(recoveries.flatMap(({ services }) => services));
  const isStranded = (instance: ActualLrp): boolean => {
    const lrp = state.desired.get(instance.guid)?.value;
    if (lrp === undefined || lrp.everyCell || lrp.rehearsal) return false;

    // Without Docker, an instance is replaced only along with its application's volumes.
    if (instance.cellId === host && isEngineDown(state, host))
      return (
        !recovering.has(lrp.guid) ||
        (instance.home ?? cellWithData(instance)) !== undefined ||
        !volumesOf(lrp, instance).every((use) => failsOver(volumeText(use)))
      );

    const { cause } = instance.placementError ?? {};
    const isFailingOver = cause?.code.startsWith('volume-') === true && failsOver(cause.wanted?.[0]);
    return instance.state === 'CRASHED' || (cause !== undefined && !isFailingOver);
  };

  // A handover removes the old instances' claims.
  const candidates = new Set(isEngineDown(state, host) ? recovering : []);
  for (const { guid } of state.claimsByCell.get(host)?.values() ?? []) candidates.add(guid);
  const down = [...candidates].filter((guid) => unreadyInstances(state, guid).some(isStranded)).sort();
  return down.length === 0 ? undefined : `${someOf(down, namedMax)} cannot run without ${host}`;
}

const countdown = (leftMs: number): string => `in about ${Math.max(1, Math.ceil(leftMs / 10_000)) * 10} s`;

function predicateOf({ progress, isServing, failure }: Recovery, isPlural: boolean): string {
  const [fails, is] = isPlural ? ['fail', 'are'] : ['fails', 'is'];
  switch (progress.phase) {
    case 'blocked':
      return `cannot fail over: ${progress.reason}`;
    case 'probing':
      return `${fails} over to ${progress.to} once the failure is confirmed`;
    case 'fencing':
      return `${fails} over to ${progress.to} ${countdown(progress.leftMs)}`;
    case 'awaitingDocker':
      return `${fails} over to ${progress.to} ${countdown(progress.leftMs)} if no containers are left running`;
    case 'activating':
      return `${is} failing over to ${progress.to}`;
    case 'switched':
      if (failure !== undefined) return `failed over to ${progress.to}, but ${failure}`;
      return isServing ? `failed over to ${progress.to}` : `${is} starting on ${progress.to}`;
  }
}

function stepsOf(
  { name, progress, hasFence, isServing, failure }: Recovery,
  host: CellId,
  isHandover: boolean,
): Outage['steps'] {
  if (progress.phase === 'blocked') return [{ application: name, text: 'fail over', state: 'blocked' }];

  const ofHandover = [
    ['awaitingDocker', `wait for Docker, then confirm that the containers on ${host} have stopped`],
    ['activating', `move the data to ${progress.to}`],
  ];
  const ofFailover = [
    ['probing', `confirm that ${host} is unreachable`],
    ...(hasFence ? [['fencing', `wait until ${host} can no longer accept writes`]] : []),
    ['activating', `check and activate the data on ${progress.to}`],
  ];
  const steps = [
    ...(isHandover ? ofHandover : ofFailover),
    ['switched', 'start the services, and wait until they accept connections'],
  ];
  const current = isServing ? steps.length : steps.findIndex(([phase]) => phase === progress.phase);
  return steps.map(([, text = ''], at) => ({
    application: name,
    text,
    state: at < current ? 'done' : at > current ? 'waiting' : failure ? 'blocked' : 'running',
  }));
}
