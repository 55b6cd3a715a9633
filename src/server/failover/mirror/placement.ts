/** Decides which host has a volume's mirror. */

import type { CellId } from '../../../model/ids.ts';
import type { Volume } from '../../../model/volume.ts';
import { type Mirror, pairedFollower } from '../../../model/volume-mirror.ts';
import { rebootDelayMs } from '../../../rules/failover.ts';
import { rankCells } from '../../../rules/standby.ts';
import { companionHosts } from '../../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { ApiContext } from '../../context.ts';
import { absenceMs } from '../../volumes/standby.ts';
import { whyNoTarget, withEarlierStandbys } from '../../volumes/targets.ts';

/** Limited because checking whether a host could run the service takes an auction. */
const askedHostsMax = 8;

/** Why a host cannot hold a follower of the volume, as in "host b is down". */
export function whyNoFollower(state: ClusterState, volume: Volume, host: CellId): string | undefined {
  const [home, presence] = [volume.home, host].map((id) => id && state.cells.get(id)?.value);
  if (host === volume.home) return 'is the primary';
  if (presence === undefined) return 'is down';
  return presence.arch === home?.arch ? whyNoTarget(state, host) : 'has a different CPU architecture';
}

/** A host that is restarting keeps its follower for a while, since catching up is cheaper than a clone. */
export function isExpectedBack(
  { cells, cellSpecs, roster }: ClusterState,
  host: CellId,
  now: number,
): boolean {
  const isRebooting = cellSpecs.get(host)?.value.drain?.upkeep?.kind === 'reboot';
  if (cells.has(host)) return isRebooting;

  const member = roster?.value.cells[host];
  return (
    member !== undefined && Math.abs(now - (member.lostAt ?? now)) < (isRebooting ? rebootDelayMs : absenceMs)
  );
}

/**
 * The host for a new follower. Undefined if the newest one can stay, or if no host is better.
 * @param hasFailed the newest follower is not going to recover
 * @param isStarting the agent on that follower's host has just started, and may not be ready yet
 */
export function chooseFollowerHost(
  { replica: { state }, explainer, clock }: ApiContext,
  volume: Volume,
  { hasFailed, isStarting }: { readonly hasFailed: boolean; readonly isStarting: boolean },
): CellId | undefined {
  const current = volume.mirror?.followers.at(-1)?.cellId;
  const { cell: requested } = volume.standby || {};
  const isFit = (host: CellId): boolean =>
    (whyNoFollower(state, volume, host) ??
      explainer?.obstacleOn(state, withEarlierStandbys(state, [volume], host), host)) === undefined;

  if (current !== undefined && isExpectedBack(state, current, clock.now())) return undefined;
  if (requested !== undefined && isFit(requested))
    return requested === current && !hasFailed ? undefined : requested;
  if (current !== undefined && !hasFailed && (isStarting || isFit(current))) return undefined;

  const hosts = [...state.cells.values()]
    .filter(
      ({ value }) => value.cellId !== current && whyNoFollower(state, volume, value.cellId) === undefined,
    )
    .map(({ value: { cellId, zone, volumeDisk } }) => ({ cellId, zone, freeMb: volumeDisk?.freeMb ?? 0 }));
  const ranked = rankCells(
    volume,
    (volume.home && state.cells.get(volume.home)?.value.zone) ?? '',
    hosts,
    companionHosts(state, volume),
  );

  // Without a host that could take over, a follower still protects the data, and the status says what its host lacks.
  return current === undefined
    ? (ranked.slice(0, askedHostsMax).find(isFit) ?? ranked[0])
    : [...ranked.slice(0, askedHostsMax), current].find(isFit);
}

/** Adds a follower, and keeps the last one that was in sync until the new one is. */
export function withFollowerOn(mirror: Mirror, cellId: CellId, id: string): Mirror {
  const paired = pairedFollower(mirror);
  if (paired?.cellId === cellId) return { ...mirror, followers: [paired] };

  const kept = paired ?? mirror.followers.findLast(({ syncedUntil }) => syncedUntil !== undefined);
  return { ...mirror, followers: [...(kept ? [kept] : []), { id, cellId }] };
}
