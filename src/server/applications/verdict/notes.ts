/** The limits of an application's protection that do not prevent a failover. */

import { someOf } from '../../../base/core/text.ts';
import { exactSpan } from '../../../base/core/words.ts';
import { writtenOnCell } from '../../../model/data-places.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import { protectionOf } from '../../../model/volume-protection.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { isReplicaVolume, whySeparate } from '../../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { hasLocalVolumes, type Parts, type VolumePart } from './parts.ts';

const namesOf = (parts: readonly VolumePart[]): string =>
  someOf(
    parts.map(({ volume }) => volumeText(volume)),
    3,
  );

export function verdictNotes(state: ClusterState, parts: Parts): string[] {
  const shared = parts.volumes.filter(
    ({ volume }) => volume.domain === parts.name && !isReplicaVolume(state, volume),
  );
  const { mirror = [], copies = [] } = Object.groupBy(shared, ({ volume }) => protectionOf(volume).kind);

  return [
    ...mirrorChoice(mirror, copies),
    ...copies.flatMap(fallbackNote),
    ...separateCopies(state, parts.name, [...mirror, ...copies]),
    ...parts.services.flatMap(({ lrp }) => serviceNotes(state, lrp)),
    ...addressNotes(state, parts),
  ];
}

function mirrorChoice(mirrored: readonly VolumePart[], copied: readonly VolumePart[]): string[] {
  if (mirrored.length === 0 || copied.length === 0) return [];

  const limit = exactSpan(Math.max(...copied.map(({ volume }) => volume.failover?.maxLossMs ?? 0)));
  return [
    `${namesOf(mirrored)} keeps every commit, but ${namesOf(copied)} can go back up to ${limit}, so the database may refer to lost files. To recover everything from one instant instead, losing recent commits too, set "failover: {maxLoss: ${limit}, mirror: false}"`,
  ];
}

function fallbackNote({ volume }: VolumePart): string[] {
  const protection = protectionOf(volume);
  const reason = protection.kind === 'copies' && protection.fallbackReason;
  return reason ? [`volume ${volumeText(volume)} uses periodic copies instead of a mirror: ${reason}`] : [];
}

function separateCopies(state: ClusterState, name: string, volumes: readonly VolumePart[]): string[] {
  // A plan cannot know where new volumes will be placed, only that Skep tries to keep them together.
  const existing = volumes.filter(({ volume }) => volume.isNew !== true);
  const homes = [...Map.groupBy(existing, ({ volume }) => volume.home)].map(
    ([home, on]) => `${namesOf(on)} on ${home}`,
  );
  const spread = `its volumes are on different hosts (${homes.join('; ')}), so they fail over separately. To keep them together: skep app move ${name}`;

  return [
    ...(homes.length > 1 ? [spread] : []),
    ...existing.flatMap(({ volume, isPlanned }) => {
      const reason = !isPlanned && volume.failover?.isReady ? whySeparate(state, volume) : undefined;
      return reason
        ? `volume ${volumeText(volume)} recovers to its own point in time, because ${reason.text}; ${reason.hint}`
        : [];
    }),
  ];
}

function serviceNotes(state: ClusterState, lrp: DesiredLrp): string[] {
  const { guid, everyCell, networkMode, fixedPorts } = lrp;
  if (everyCell)
    return hasLocalVolumes(state, lrp) || writtenOnCell(lrp, {})
      ? [`${guid} has separate data on each host, which does not fail over`]
      : [];

  const usesHostPorts = networkMode === 'host' || fixedPorts.length > 0;
  return usesHostPorts ? [`${guid} listens on its host's own address, which changes in a failover`] : [];
}

function addressNotes({ edge }: ClusterState, { routes }: Parts): string[] {
  if (routes.length === 0 || edge.addresses?.value.all.length || edge.settings?.value.proxyFrom?.length)
    return [];
  return [
    'there is no floating IP, so your DNS records or load balancer must send visitors to a working edge host',
  ];
}
