/** Finds and updates the hostnames that are recorded with volumes. */

import type { AssignedLrp } from '../../../api/cells/cell-protocol.ts';
import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import { hostnamesMax, type RecordedHostname } from '../../../model/hostname.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumesOf } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { usersOf, volumeOf } from '../../../store/core/volumes.ts';

type Instance = Pick<ActualLrp, 'index' | 'cellId'>;

/** Omits the application, so that a rehearsal or a restore under another name finds the entry. */
const serviceOf = ({ guid, domain }: DesiredLrp): string =>
  guid.startsWith(`${domain}_`) ? guid.slice(domain.length + 1) : guid;

export const writtenVolumes = (state: ClusterState, lrp: DesiredLrp, instance: Instance): Volume[] =>
  volumesOf(lrp, instance).flatMap((use) => (use.mount.readOnly ? [] : (volumeOf(state, use) ?? [])));

const ownEntry = ({ hostnames }: Volume, lrp: DesiredLrp, index: number): RecordedHostname | undefined =>
  hostnames?.find((one) => one.service === serviceOf(lrp) && one.index === index);

/** The entry of a service that was renamed, if no other service could claim it. */
function inheritedEntry(state: ClusterState, volume: Volume, lrp: DesiredLrp, index: number) {
  const [only, second] = volume.hostnames?.filter((one) => one.index === index) ?? [];
  if (only === undefined || second !== undefined) return undefined;
  return usersOf(state, volume).every((one) => one.guid === lrp.guid) ? only : undefined;
}

/** Returns undefined if the instance writes to no volume. */
export function hostnameFor(
  state: ClusterState,
  lrp: DesiredLrp,
  instance: Instance,
): AssignedLrp['hostname'] {
  const { index } = instance;
  // A restore raises the epoch, so the restored name wins if the volumes disagree.
  const volumes = writtenVolumes(state, lrp, instance).sort((a, b) => b.epoch - a.epoch);
  if (volumes.length === 0) return undefined;

  const [own] = volumes.flatMap((volume) => ownEntry(volume, lrp, index) ?? []);
  const entry = own ?? volumes.flatMap((volume) => inheritedEntry(state, volume, lrp, index) ?? [])[0];
  if (entry === undefined) return { isRecorded: volumes.every(isFull) };

  const { name } = entry;
  return { name, isRecorded: volumes.every((volume) => withHostname(volume, lrp, index, name) === volume) };
}

const isFull = ({ hostnames = [] }: Volume): boolean => hostnames.length >= hostnamesMax;

/** Returns the same object if nothing changes. */
export function withHostname(volume: Volume, lrp: DesiredLrp, index: number, name: string): Volume {
  const own = ownEntry(volume, lrp, index);
  if (own === undefined ? isFull(volume) : own.name === name) return volume;

  const others = (volume.hostnames ?? []).filter((one) => one !== own && one.name !== name);
  return { ...volume, hostnames: [...others, { service: serviceOf(lrp), index, name }] };
}
