/** Finds and updates the hostnames that are recorded with volumes. */

import type { AssignedLrp } from '../../../api/cells/cell-protocol.ts';
import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import { hostnamesMax, type RecordedHostname } from '../../../model/hostname.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { isTool } from '../../../model/tool.ts';
import type { Volume } from '../../../model/volume.ts';
import { isSameVolume, volumesOf, volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { usersOf, volumeOf } from '../../../store/core/volumes.ts';

type Instance = Pick<ActualLrp, 'index' | 'cellId'>;

/** The service's name without its application, so that a rehearsal or a restore under another name finds the entry. */
const serviceOf = ({ guid, domain }: DesiredLrp): string =>
  guid.startsWith(`${domain}_`) ? guid.slice(domain.length + 1) : guid;

export const writtenVolumes = (state: ClusterState, lrp: DesiredLrp, instance: Instance): Volume[] =>
  volumesOf(lrp, instance).flatMap((use) => (use.mount.readOnly ? [] : (volumeOf(state, use) ?? [])));

const ownEntry = ({ hostnames }: Volume, lrp: DesiredLrp, index: number): RecordedHostname | undefined =>
  hostnames?.find((hostname) => hostname.service === serviceOf(lrp) && hostname.index === index);

/** The entries of removed services, and the remaining writers that have no hostname yet. */
function unmatched(volume: Volume, users: readonly DesiredLrp[], index: number) {
  const isOrphan = (hostname: RecordedHostname) =>
    hostname.index === index && !users.some((lrp) => serviceOf(lrp) === hostname.service);
  const isHeir = (lrp: DesiredLrp) =>
    lrp.hostname === undefined &&
    !isTool(lrp) &&
    ownEntry(volume, lrp, index) === undefined &&
    volumesOf(lrp, { index, cellId: volume.home }).some(
      (use) => isSameVolume(use, volume) && !use.mount.readOnly,
    );
  return { orphans: volume.hostnames?.filter(isOrphan) ?? [], heirs: users.filter(isHeir) };
}

/** The entry of a service that was renamed, if no other service could claim it. */
function inheritedEntry(state: ClusterState, volume: Volume, lrp: DesiredLrp, index: number) {
  const users = usersOf(state, volume).flatMap(({ kind, guid }) =>
    kind === 'lrp' ? (state.desired.get(guid as ProcessGuid)?.value ?? []) : [],
  );
  const { orphans, heirs } = unmatched(volume, users, index);
  return orphans.length === 1 && heirs.every(({ guid }) => guid === lrp.guid) ? orphans[0] : undefined;
}

/** Warns if a new service may be a renamed one, but Skep cannot tell whose hostname it should inherit. */
export function hostnameWarnings(
  state: ClusterState,
  changes: readonly { readonly before?: DesiredLrp | undefined; readonly next?: DesiredLrp | undefined }[],
): string[] {
  const users = changes.flatMap(({ next }) => next ?? []);
  const added = changes.flatMap(({ before, next }) => (before ? [] : (next ?? [])));
  const volumes = new Set(added.flatMap((lrp) => writtenVolumes(state, lrp, { index: 0 })));

  return [...volumes].flatMap((volume) => {
    const { orphans, heirs } = unmatched(volume, users, 0);
    if (orphans.length * heirs.length <= 1) return [];
    const settings = orphans.map(({ service, name }) => `'hostname: ${name}' for ${service}`);
    return `${heirs.map(serviceOf).join(', ')} will get a new hostname, because it is unclear which service was renamed. If a program finds its data in volume ${volumeText(volume)} by hostname, set the previous one: ${settings.join(', ')}`;
  });
}

/** Returns the hostname recorded with an instance's volumes, or undefined if it writes to none. */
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

/** Records a hostname on the volume. Returns the same object if nothing changes. */
export function withHostname(volume: Volume, lrp: DesiredLrp, index: number, name: string): Volume {
  const own = ownEntry(volume, lrp, index);
  if (own === undefined ? isFull(volume) : own.name === name) return volume;

  const others = (volume.hostnames ?? []).filter((hostname) => hostname !== own && hostname.name !== name);
  return { ...volume, hostnames: [...others, { service: serviceOf(lrp), index, name }] };
}
