/** Why a group of volumes cannot fail over. */

import type { StandbyAnswer } from '../../api/failover/protocol.ts';
import { damageText } from '../../api/volumes/copy-checks.ts';
import { exactSpan, spanOf } from '../../base/core/words.ts';
import type { CellId } from '../../model/ids.ts';
import { majorityOf } from '../../model/quorum.ts';
import { alivePort, copyPort } from '../../model/reserved-ports.ts';
import { stormsOf } from '../../model/roster.ts';
import type { Volume } from '../../model/volume.ts';
import type { FailoverObstacle, FailoverPair } from '../../model/volume-failover.ts';
import { periodicSyncOf } from '../../model/volume-protection.ts';
import { volumeText } from '../../model/volume-use.ts';
import { rebootDelayMs } from '../../rules/failover.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { unfenceableOn } from '../mounts/fencing.ts';
import { laterStateProblem } from '../volumes/later-state.ts';
import { hasSet } from '../volumes/targets.ts';

/** The first volume has a failover setting if any does. */
export type Group = readonly [Volume, ...Volume[]];

export const serversMin = 3;
export const addServersHint =
  "add hosts with 'skep host add' until there are three, and check them with 'skep server ls'";

const showHint = (volume: Volume): string => `for details: skep volume show ${volumeText(volume)}`;

/** Returns the first obstacle that can be determined from the records alone. */
export function recordedObstacle(
  state: ClusterState,
  group: Group,
  home: CellId,
  isPairing = false,
): FailoverObstacle | undefined {
  const ofVolumes = group.flatMap(
    (volume) =>
      settingObstacle(state, volume, group[0]) ?? copyObstacle(state, volume, group[0], isPairing) ?? [],
  );
  return homeObstacle(state, home) ?? ofVolumes[0] ?? clusterObstacle(state, home);
}

export const cannotFenceObstacle = (home: CellId, volume: Volume): FailoverObstacle => ({
  text: `${home} kept running after its agent stopped, so its containers may still accept writes`,
  hint: `restart the agent on ${home}, or power the host off and run: skep volume takeover ${volumeText(volume)}`,
});

function homeObstacle(state: ClusterState, home: CellId): FailoverObstacle | undefined {
  if (state.cellSpecs.get(home)?.value.drain === undefined) return undefined;

  return {
    text: `failover is suspended while ${home} is drained or rebooting`,
    hint: `when the maintenance is finished: skep host undrain ${home}`,
  };
}

function settingObstacle(state: ClusterState, volume: Volume, lead: Volume): FailoverObstacle | undefined {
  const name = volumeText(volume);
  if (volume.failover === undefined)
    return {
      text: `it is mounted together with ${name}, which does not have failover enabled`,
      hint: `to enable it: skep volume failover ${name} ${exactSpan(lead.failover?.maxLossMs ?? 0)}`,
    };
  if (volume.hold !== undefined)
    return { text: `${name} is locked: ${volume.hold.text}`, hint: showHint(volume) };
  if (laterStateProblem(state, volume) !== undefined)
    return { text: `${name} has conflicting copies`, hint: showHint(volume) };

  const [text] = unfenceableOn(state, volume);
  return text === undefined
    ? undefined
    : { text, hint: `change that service, or disable failover: skep volume failover ${name} off` };
}

function copyObstacle(
  state: ClusterState,
  volume: Volume,
  lead: Volume,
  isPairing: boolean,
): FailoverObstacle | undefined {
  const [copy, leadCopy] = [standbyCopyOf(volume), standbyCopyOf(lead)];
  const hint = showHint(volume);
  const pending = isPairing && !periodicSyncOf(volume)?.failed && ({ isPending: true } as const);

  if (periodicSyncOf(volume)?.failed?.missesWrites)
    return { text: `the standby copy is out of date: ${volume.ended?.['copy']?.text ?? 'syncs fail'}`, hint };
  if (copy?.epoch !== volume.epoch)
    return { text: 'the standby copy has not finished syncing', hint, ...pending };
  if (!hasSet(state, copy)) return { text: `the standby copy on ${copy.cellId} is unavailable`, hint };
  if (copy.damage !== undefined) return { text: `the ${damageText(copy)}`, hint };
  if (copy.at !== leadCopy?.at || copy.cellId !== leadCopy.cellId)
    return {
      text: 'the volumes that are mounted together do not have standby copies from the same sync yet',
      hint,
    };

  const unable = [volume.home, copy.cellId].find((host) => {
    const presence = host && state.cells.get(host)?.value;
    return presence !== undefined && presence.failover === undefined;
  });
  return (
    unable && {
      text: `${unable} has not confirmed that it can fence containers`,
      hint: 'fencing requires service networking and nftables bridge support. To check both: skep doctor',
      ...pending,
    }
  );
}

export const isServerDown = (state: ClusterState, server: string): boolean =>
  state.quorum?.value.silentSince[server] !== undefined ||
  (!state.cells.has(server as CellId) && state.roster?.value.cells[server as CellId] !== undefined);

export function clusterObstacle(state: ClusterState, home: CellId): FailoverObstacle | undefined {
  if (stormsOf(state.roster?.value).some(({ lost }) => lost.includes(home)))
    return {
      text: 'rescheduling is paused because many hosts failed at once',
      hint: 'if those hosts are really down: skep brain confirm-loss',
    };
  if (!state.cells.has(home)) return undefined;

  const servers = [...state.servers.keys()];
  if (servers.length < serversMin)
    return { text: 'the cluster has fewer than three servers', hint: addServersHint };

  const survivors = servers.filter((server) => server !== home && !isServerDown(state, server));
  if (survivors.length >= majorityOf(servers.length)) return undefined;
  return {
    text: `the cluster would lose quorum if ${home} failed`,
    hint: 'bring back or replace the servers that are down. To list them: skep server ls',
  };
}

export function standbyObstacle(
  answer: StandbyAnswer,
  group: Group,
  { home: { cellId: home }, standby: { cellId: standby } }: FailoverPair,
): FailoverObstacle | undefined {
  const limitOf = ({ failover }: Volume) => failover?.maxLossMs ?? 0;
  const volume = group.reduce((strictest, one) => (limitOf(one) < limitOf(strictest) ? one : strictest));
  const limit = exactSpan(limitOf(volume));

  switch (answer) {
    case 'ready':
    case 'waiting':
      return undefined;
    case 'rebooting':
      return {
        text: `${home} was shut down cleanly, so Skep waits ${spanOf(rebootDelayMs)} for it to restart`,
        hint: `start ${home}`,
      };
    case 'consented':
    case 'unpaired':
      return {
        text: `the standby host ${standby} is not receiving heartbeats from ${home}`,
        hint: `if this persists, allow UDP port ${copyPort} between the two hosts`,
      };
    case 'unprobed':
      return {
        text: `the standby host ${standby} cannot check whether ${home} is up`,
        hint: `allow TCP port ${alivePort} between the two hosts`,
      };
    case 'unknown-age':
      return {
        text: `the standby copy needs another sync before ${standby} can verify its age`,
        hint: showHint(volume),
      };
    case 'too-old':
      return {
        text: `the standby copy is too old to keep data loss within ${limit}`,
        hint: `raise the data loss limit, or see why syncs are slow or failing: skep volume show ${volumeText(volume)}`,
      };
  }
}
