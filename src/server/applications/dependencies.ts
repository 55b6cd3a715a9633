/** Tells a host whether an instance's dependencies are up. */

import type { CellRequestParams, CellRequestResult } from '../../api/cells/cell-protocol.ts';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { ApplicationService } from '../../model/application.ts';
import type { Application } from '../../model/application-record.ts';
import { defaults } from '../../model/defaults.ts';
import { type DesiredLrp, wantedInstances } from '../../model/desired-lrp.ts';
import { isReady } from '../../model/instance-problem.ts';
import type { Volume } from '../../model/volume.ts';
import { isAutomatic, protectionOf } from '../../model/volume-protection.ts';
import { volumeIdOf } from '../../model/volume-use.ts';
import { blockedPairOf } from '../../store/core/failover.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf, volumesKept } from '../../store/core/volumes.ts';
import { askCells } from '../ask-cell.ts';
import type { CellContext } from '../cell-report.ts';
import { guidOf, isApplying, ownLrp, readRevision } from '../records/applications.ts';
import { instancesOf } from '../routes/ports.ts';

type Dependency = ApplicationService['dependsOn'][number];

export const conditionTexts = {
  started: 'has started',
  healthy: 'is healthy',
  completed: 'has completed',
} as const;

const revisionDeadlineMs = 1_000;
const askedInstancesMax = 3;

/** The length of the service's longest `depends_on` chain. */
export function dependencyDepthOf(state: ClusterState, { domain, guid }: DesiredLrp): number {
  const services = state.applications.get(domain)?.value.services;
  if (services === undefined) return 0;

  // Services are stored in dependency order.
  const depths = new Map<string, number>();
  for (const service of services) {
    const depth = Math.max(0, ...service.needs.map((name) => 1 + (depths.get(name) ?? 0)));
    if (service.guid === guid) return depth;
    depths.set(service.name, depth);
  }
  return 0;
}

export async function unmetDependency(
  context: CellContext,
  { guid, index, onlyStarting }: CellRequestParams<'unmetDependency'>,
): Promise<CellRequestResult<'unmetDependency'>> {
  const { state } = context.replica;
  const actual = state.actual.get(guid)?.get(index)?.ordinary?.value;
  const application = actual && state.applications.get(actual.domain)?.value;
  if (application === undefined || actual?.cellId !== context.cellId) return {};

  // Deployments, updates and restarts order their own starts.
  const isFirstStart = actual.state === 'CLAIMED' && actual.crashCount === 0;
  if (isFirstStart && (isApplying(application) || actual.rollout !== undefined)) return {};

  const { needs = [] } = application.services.find((one) => one.guid === guid) ?? {};
  const awaited = needs.filter((service) => !onlyStarting || isStarting(context, application, service));
  if (awaited.length === 0) return {};

  for (const dependency of await readDependencies(context, application, guid)) {
    if (awaited.includes(dependency.service) && !(await isMet(context, application, dependency)))
      return { reason: `waiting until ${dependency.service} ${conditionTexts[dependency.condition]}` };
  }
  return {};
}

/** Whether the service has just started or is about to. One that has crashed or is stranded must not delay others. */
function isStarting(
  { replica: { state }, clock }: CellContext,
  application: Application,
  service: string,
): boolean {
  const guid = guidOf(application, service);
  const lrp = guid && ownLrp(state, application.name, guid);
  if (!lrp) return false;
  if (volumesKept(state, lrp.guid).some((volume) => isFailingOver(state, volume))) return true;

  return instancesOf(state, lrp.guid).some((one) => {
    if (one.presence === 'SUSPECT') return false;
    if (one.state === 'CLAIMED' || one.state === 'RUNNING')
      return clock.now() - one.since < defaults.dependencyWaitMs;
    if (one.state !== 'UNCLAIMED') return false;
    return one.placementError === undefined || isOutdatedRefusal(state, one.placementError);
  });
}

/** The volume has just left the host that the refusal names, and the scheduler has yet to place the instance. */
function isOutdatedRefusal(
  state: ClusterState,
  { cause }: NonNullable<ActualLrp['placementError']>,
): boolean {
  const name = cause?.wanted?.[0];
  if (name === undefined || (cause?.code !== 'volume-home' && cause?.code !== 'volume-in-use')) return false;

  const home = volumeOf(state, volumeIdOf(name))?.home;
  return home !== undefined && home !== cause.cellId && state.cells.has(home);
}

function isFailingOver({ cells }: ClusterState, volume: Volume): boolean {
  if (blockedPairOf(volume) !== undefined) return true;

  const protection = protectionOf(volume);
  if (volume.home === undefined || cells.has(volume.home) || !isAutomatic(protection)) return false;
  return protection.pairedHost !== undefined && protection.failover.obstacle === undefined;
}

/** The conditions are in the revision, which needs a quorum. Without one, every dependency must be healthy. */
async function readDependencies(
  context: CellContext,
  application: Application,
  guid: string,
): Promise<Dependency[]> {
  const late = () => new SkepError('Timeout', 'timed out reading the revision');
  try {
    const { services } = await withDeadline(
      context.clock,
      revisionDeadlineMs,
      context.signal,
      late,
      (signal) => readRevision(context, application, application.history[0].number, signal),
    );
    return services.find(({ lrp }) => lrp.guid === guid)?.dependsOn ?? [];
  } catch {
    const needs = application.services.find((one) => one.guid === guid)?.needs ?? [];
    return needs.map((service) => ({ service, condition: 'healthy' }));
  }
}

async function isMet(
  context: CellContext,
  application: Application,
  { service, condition }: Dependency,
): Promise<boolean> {
  const { state } = context.replica;
  const guid = guidOf(application, service);
  const lrp = guid && ownLrp(state, application.name, guid);
  // Waiting is pointless if the dependency is stopped or will not run again.
  if (!lrp || wantedInstances(lrp) === 0) return true;
  const instances = instancesOf(state, lrp.guid);
  if (instances.some((one) => one.state === 'COMPLETED' || one.isFinal === true)) return true;
  if (condition === 'completed') return false;

  // A record may still say RUNNING from before the reboot, so ask the instance's host.
  const isRouted = ({ updatedAt }: (typeof instances)[number]) =>
    Math.abs(context.clock.now() - updatedAt) >= defaults.routingMs;
  const questions = instances
    .filter(({ presence }) => presence !== 'SUSPECT')
    .filter((one) => condition === 'started' || (isReady(one) && isRouted(one)))
    .flatMap(({ cellId, instanceGuid }) =>
      cellId === undefined ? [] : { cellId, params: { instanceGuid } },
    );
  const { answers } = await askCells(context, 'doing', questions.slice(0, askedInstancesMax), context.signal);
  const phases = condition === 'started' ? ['checking', 'running'] : ['running'];
  return answers.some(({ answer }) => !('phase' in answer) || phases.includes(answer.phase));
}
