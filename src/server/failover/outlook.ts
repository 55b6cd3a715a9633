/** Plan notes and validation for enabling failover. */

import { SkepError } from '../../base/core/errors.ts';
import { spanOf } from '../../base/core/words.ts';
import { type DataUser, dataPlaces } from '../../model/data-places.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import type { Volume } from '../../model/volume.ts';
import type { FailoverSetting } from '../../model/volume-failover.ts';
import { type StandbySetting, standbySettingSchema } from '../../model/volume-standby.ts';
import { permitMs, syncIntervalMs } from '../../rules/failover.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import type { Workload } from '../mounts/fencing.ts';
import { whyUnfenceable } from '../mounts/fencing.ts';
import { addServersHint, serversMin } from './obstacles.ts';

export function refuseUnfitCluster(state: ClusterState): void {
  if (state.servers.size >= serversMin) return;

  throw new SkepError(
    'InvalidStateTransition',
    `automatic failover requires at least three servers, but this cluster has ${state.servers.size}`,
    {
      hint: `${addServersHint}. With two hosts, use a manual standby copy instead: skep volume standby VOLUME`,
    },
  );
}

export function refuseUnfenceable(state: Pick<ClusterState, 'volumes'>, users: readonly Workload[]): void {
  const [reason] = users.flatMap((work) => whyUnfenceable(state, work) ?? []);
  if (reason === undefined) return;

  throw new SkepError('InvalidRequest', `automatic failover is not possible: ${reason}`, {
    hint: "change that service, or turn failover off for the service's volumes",
  });
}

export function costText(
  { maxLossMs }: FailoverSetting,
  standby: StandbySetting | false | undefined,
  volumes: readonly Volume[],
): string {
  const everyMs = Math.min(syncIntervalMs(maxLossMs), (standby || standbySettingSchema.parse({})).everyMs);
  const bytes = volumes.reduce((sum, volume) => sum + (volume.bytes ?? 0), 0);
  const space = bytes === 0 ? '' : `, about ${sizeText(2 * bytes)}`;
  return `The standby copy syncs about every ${spanOf(everyMs)}. The standby host needs disk space for two copies${space}.`;
}

export const fencingWarning = `if a host can reach neither a quorum of servers nor its standby host for ${spanOf(permitMs)}, it blocks all traffic for services with failover until it reconnects. To override this, run 'skep unfence' on that host`;

type Service = Workload & DataUser & Pick<DesiredLrpSpec, 'placement'>;

export const bindMountWarnings = (users: readonly Service[]): string[] =>
  users.flatMap((work) =>
    dataPlaces(work)
      .filter(({ kind }) => kind === 'host')
      .map(({ source, isWritten }) =>
        work.placement.sticky && isWritten
          ? `${work.guid} cannot fail over, because it must stay on the host that has its bind mount ${source}. Use a named volume instead, or make the mount read-only`
          : `failover does not copy the bind mount ${source}. After a failover, ${work.guid} uses whatever the standby host has at that path`,
      ),
  );
