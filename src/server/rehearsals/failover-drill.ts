/** A failover drill runs an application on its standby hosts. Real syncs and failovers take priority. */

import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationService } from '../../model/application.ts';
import type { CellId } from '../../model/ids.ts';
import type { DataSource, Rehearsal } from '../../model/rehearsal.ts';
import { type DataSet, standbyHostOf, type Volume, wasActive } from '../../model/volume.ts';
import { isMirrored, periodicSyncOf, protectionOf } from '../../model/volume-protection.ts';
import { volumeMounts, volumeText } from '../../model/volume-use.ts';
import { secondsText, standbyCopyOf } from '../../rules/standby.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { lrpsMounting, volumesIn } from '../../store/core/volumes.ts';
import { type ApiContext, currentState } from '../context.ts';
import { existingApplication } from '../records/applications.ts';
import { runningSubject, type Subject } from './subjects.ts';

/** Ends a drill without a result. */
export class DrillInterrupted extends SkepError {
  constructor(reason: string) {
    super('Cancelled', reason);
  }
}

export async function failoverSubject(
  context: ApiContext,
  name: string,
  signal: AbortSignal,
): Promise<Subject> {
  const state = await currentState(context, signal);
  existingApplication(state, name);

  const used = volumesIn(state, name).filter(
    (one) => one.home !== undefined && one.isNew !== true && lrpsMounting(state, [one]).length > 0,
  );
  const { covered = [], uncovered = [] } = Object.groupBy(used, (one) =>
    protectionOf(one).kind === 'none' ? 'uncovered' : 'covered',
  );
  if (covered.length === 0)
    throw new SkepError('InvalidStateTransition', `application ${name} has no standby copies or mirrors`, {
      hint: "add 'x-skep: {failover: 15m}' to its Compose file, then run: skep up",
    });

  const standbyHosts = new Map(covered.map((one) => [one.id, requireStandbyHost(state, one)]));
  const urgent = urgentWorkOn(state, [...standbyHosts.values()], Infinity);
  if (urgent !== undefined)
    throw new SkepError('Busy', `cannot start a drill, because ${urgent}`, { hint: 'try again later' });

  const subject = await runningSubject(context, name, signal);
  const [home, ...otherHomes] = new Set(covered.map((one) => one.home));
  return {
    ...subject,
    services: subject.services.map((one) => (home && otherHomes.length === 0 ? awayFrom(home, one) : one)),
    standbyHosts,
    notes: [
      ...covered
        .filter(isMirrored)
        .map(
          (one) =>
            `volume ${one.name} is copied from its primary on ${one.home}, so its mirror is neither touched nor tested`,
        ),
      ...uncovered.map(
        (one) => `volume ${one.name} has no standby copy, so the drill copies its live data on ${one.home}`,
      ),
    ],
  };
}

/** A service with volumes follows them. Any other must be able to run without the failed host too. */
function awayFrom(home: CellId, service: ApplicationService): ApplicationService {
  const { lrp } = service;
  if (volumeMounts(lrp).length > 0 || lrp.everyCell) return service;

  const constraints = [...(lrp.placement.constraints ?? []), `node.id != ${home}`];
  return { ...service, lrp: { ...lrp, placement: { ...lrp.placement, constraints } } };
}

const notReady = (volume: Volume, why: string) =>
  new SkepError('InvalidStateTransition', `volume ${volumeText(volume)} ${why}`, {
    hint: `for details: skep volume show ${volumeText(volume)}`,
  });

export function requireStandbyCopy(volume: Volume): DataSet {
  const copy = standbyCopyOf(volume);
  if (copy?.epoch === volume.epoch) return copy;
  throw notReady(volume, 'has no current standby copy yet');
}

function requireStandbyHost({ cells }: ClusterState, volume: Volume): CellId {
  const protection = protectionOf(volume);
  const host = protection.kind === 'mirror' ? protection.pairedHost : requireStandbyCopy(volume).cellId;
  if (host === undefined) throw notReady(volume, 'has no mirror that is in sync');
  if (!cells.has(host)) throw notReady(volume, `would fail over to ${host}, which is down`);
  return host;
}

/** Work for any application that needs these hosts' capacity or disks. Syncs count if they failed after `since`. */
function urgentWorkOn(
  { volumes, cells }: ClusterState,
  hosts: readonly CellId[],
  since: number,
): string | undefined {
  for (const { value: volume } of volumes.all.values()) {
    const { job, home, failover, ended, sets } = volume;
    const name = `volume ${volumeText(volume)}`;
    if (job?.kind === 'move' && hosts.includes(job.to)) return `${name} is moving to ${job.to}`;
    if (home === undefined) continue;

    const hasArrived = sets.some((set) => wasActive(set) && set.cellId !== home && set.at > since);
    if (hasArrived && hosts.includes(home)) return `${name} has switched to ${home}`;

    const host = standbyHostOf(volume);
    if (host === undefined || !hosts.includes(host)) continue;
    if (failover !== undefined && cells.get(home)?.value.engine.ok !== true)
      return `${name} may have to fail over to ${host}`;
    if (periodicSyncOf(volume)?.failed?.cellId === host && (ended?.['copy']?.at ?? 0) > since)
      return `${name} could not sync to ${host}`;
  }
  return undefined;
}

const isOnStandby = ({ how }: DataSource): boolean => how === 'standby' || how === 'primary';

const standbyHostsOf = ({ volumes }: Rehearsal): CellId[] => [
  ...new Set(volumes.flatMap(({ from }) => (from && isOnStandby(from) ? from.cellId : []))),
];

/** Why a running drill must be cancelled. */
export const whyGiveWay = (state: ClusterState, rehearsal: Rehearsal): string | undefined =>
  rehearsal.purpose === 'failover' ? urgentWorkOn(state, standbyHostsOf(rehearsal), rehearsal.at) : undefined;

/** The time leaves out the cloning, which a real failover does not need. */
export function drillPassedText(rehearsal: Rehearsal, services: Rehearsal['services']): string {
  const startedAt = Math.min(...services.flatMap(({ since }) => since ?? []));
  const sources = rehearsal.volumes.flatMap(({ from }) => from ?? []);
  const clause = (label: string, named: readonly { readonly name: string }[]) =>
    named.length === 0 ? [] : [`${label}: ${named.map(({ name }) => name).join(', ')}`];

  return [
    `became healthy on ${standbyHostsOf(rehearsal).join(', ')} in ${secondsText(rehearsal.since - startedAt)}`,
    ...clause(
      'no standby copy',
      sources.filter((one) => !isOnStandby(one)),
    ),
    ...clause(
      'copied from the primary',
      sources.filter(({ how }) => how === 'primary'),
    ),
    ...clause(
      'no health check defined',
      services.filter(({ goal }) => goal === 'running'),
    ),
  ].join('; ');
}
