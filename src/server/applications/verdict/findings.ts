/** What would keep an application from recovering if certain hosts were lost. */

import { convertibleBinds } from '../../../model/convertible-binds.ts';
import { dataPlaces, writtenOnCell } from '../../../model/data-places.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import { boundDirectory, isWithin } from '../../../model/host-mounts.ts';
import type { CellId } from '../../../model/ids.ts';
import { majorityOf } from '../../../model/quorum.ts';
import { routeName } from '../../../model/route.ts';
import type { Volume } from '../../../model/volume.ts';
import type { FailoverObstacle } from '../../../model/volume-failover.ts';
import { isAutomatic, protectionOf } from '../../../model/volume-protection.ts';
import { isSameVolume, volumesOf, volumeText } from '../../../model/volume-use.ts';
import { standbyCopyOf } from '../../../rules/standby.ts';
import { edgeHosts } from '../../../store/core/edge-hosts.ts';
import { failoverTarget } from '../../../store/core/failover.ts';
import { whySeparate } from '../../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import type { ApiContext } from '../../context.ts';
import { bindAdvice } from '../../failover/bind-advice.ts';
import { addServersHint, isServerDown, serversMin } from '../../failover/obstacles.ts';
import { hasLocalVolumes, type Parts, type ServicePart, type VolumePart } from './parts.ts';

export interface Finding extends FailoverObstacle {
  /** Absent for an obstacle that needs a fix. */
  readonly state?: 'pending' | 'unchecked';
  /** A volume or host already reports this as its own problem. */
  readonly isReported?: boolean;
}

export interface Cluster extends Pick<ApiContext, 'explainer'> {
  readonly state: ClusterState;
  /** A live check found that one more server failure would break quorum. The state may not show that yet. */
  readonly isQuorumAtRisk?: boolean;
}

type Lost = ReadonlySet<CellId>;

const enableHint = 'add "failover: 15m" to the top-level x-skep in the Compose file';

const quorumLoss: Finding = {
  text: 'the cluster would lose quorum',
  hint: 'check the servers: skep server ls',
  isReported: true,
};

export function findingsAfterLoss(cluster: Cluster, parts: Parts, lost: Lost): Finding[] {
  const { state } = cluster;
  const affected = parts.services.filter(
    ({ hosts }) => hosts.length === 0 || hosts.some((host) => lost.has(host)),
  );
  const stopped = affected.filter(({ hosts }) =>
    hosts.every((host) => lost.has(host) || !state.cells.has(host)),
  );
  const volumes = parts.volumes.filter(({ volume }) => volume.home === undefined || lost.has(volume.home));

  const findings = [
    ...(stopped.length + volumes.length > 0 ? quorumFindings(state, parts, lost) : []),
    ...volumes.flatMap((volume) => volumeFindings(state, parts, volume, lost)),
    ...affected.flatMap(({ lrp }) => hostDataFindings(state, parts, lrp)),
    ...routeFindings(state, parts, lost),
  ];

  // Asking the scheduler is the expensive part, and cannot change this verdict.
  if (!parts.isRequested && findings.length > 0) return findings;
  return [...findings, ...restartFindings(cluster, parts, stopped, lost)];
}

/** Losing a server can break quorum even if it runs no part of the application. */
export function findingsAfterServerLoss({ state, isQuorumAtRisk }: Cluster, parts: Parts): Finding[] {
  const up = [...state.servers.keys()].filter((server) => !isServerDown(state, server)) as CellId[];
  const findings = quorumFindings(state, parts, new Set(up.slice(0, 1)));
  return findings.length === 0 && isQuorumAtRisk ? [quorumLoss] : findings;
}

function quorumFindings(state: ClusterState, { volumes }: Parts, lost: Lost): Finding[] {
  const servers = [...state.servers.keys()];
  if (servers.length < serversMin) {
    const isReported = volumes.some(({ volume }) => volume.failover);
    return [{ text: 'the cluster has fewer than three servers', hint: addServersHint, isReported }];
  }

  const survivors = servers.filter((server) => !lost.has(server as CellId) && !isServerDown(state, server));
  return survivors.length >= majorityOf(servers.length) ? [] : [quorumLoss];
}

function volumeFindings(
  state: ClusterState,
  parts: Parts,
  { volume, isPlanned }: VolumePart,
  lost: Lost,
): Finding[] {
  const name = volumeText(volume);
  const protection = protectionOf(volume);
  if (!isAutomatic(protection)) {
    const global = parts.services.find(
      ({ lrp }) => lrp.everyCell && volumesOf(lrp).some((use) => isSameVolume(use, volume)),
    )?.lrp.guid;
    if (global !== undefined)
      return [
        {
          text: `volume ${name} cannot fail over, because ${global} runs on every host`,
          hint: `give ${global} a volume of its own`,
        },
      ];

    const text = `volume ${name} ${protection.kind === 'manual' ? 'has a standby copy, but no automatic failover' : 'does not have failover enabled'}`;
    const hint = `enable failover for it in the Compose file, or use a tmpfs if its data is disposable`;
    return [{ text, hint: parts.isRequested ? hint : enableHint }];
  }

  const showHint = `skep volume show ${name}`;
  const target = isPlanned ? undefined : failoverTarget(state, volume);
  if (target !== undefined) {
    if (lost.has(target))
      return [{ text: `volume ${name} would also lose its standby host ${target}`, hint: showHint }];

    // Until their first common sync, the volumes would recover to different instants.
    const reason = whySeparate(state, volume);
    return reason?.isPending ? [{ ...reason, state: 'pending' }] : [];
  }

  if (volume.home !== undefined && !state.cells.has(volume.home))
    return [{ text: `volume ${name} is on ${volume.home}, which is down`, hint: showHint, isReported: true }];

  const { obstacle } = protection.failover;
  if (isPlanned || obstacle === undefined || obstacle.isPending || isFirstSync(state, volume))
    return [{ text: `volume ${name} has not been synced and checked yet`, hint: showHint, state: 'pending' }];
  return [
    { text: `volume ${name} cannot fail over: ${obstacle.text}`, hint: obstacle.hint, isReported: true },
  ];
}

/** Whether the volume has not been paired yet, and nothing has gone wrong so far. */
function isFirstSync(state: ClusterState, volume: Volume): boolean {
  const protection = protectionOf(volume);
  if (!isAutomatic(protection) || protection.pairedHost !== undefined) return false;

  if (protection.kind === 'mirror')
    return protection.mirror.followers.some(
      ({ cellId, syncedUntil }) => !syncedUntil && state.cells.has(cellId),
    );
  return standbyCopyOf(volume)?.epoch !== volume.epoch && protection.standby.failed === undefined;
}

/** Data outside volumes stays on its host. A global service's data is meant to. */
function hostDataFindings(state: ClusterState, parts: Parts, lrp: DesiredLrp): Finding[] {
  if (lrp.everyCell) return [];

  const instance = state.actual.get(lrp.guid)?.get(0)?.ordinary?.value;
  const isCurrent = (instance?.definition ?? 1) === lrp.generation;
  const places = dataPlaces(lrp, { imageData: isCurrent ? instance?.imageData : undefined });
  const bound = volumesOf(lrp).flatMap((use) => {
    const directory = boundDirectory(volumeOf(state, use) ?? {});
    return directory && !directory.readOnly && !use.mount.readOnly ? directory.source : [];
  });

  return [
    ...places.flatMap(({ kind, source, isWritten }): Finding | [] => {
      if (kind === 'image')
        return {
          text: `${lrp.guid} stores ${source} in an anonymous volume`,
          hint: `mount a named volume at ${source}`,
        };
      if (kind === 'volume' || !isWritten) return [];
      return {
        text: `${lrp.guid} writes to the bind mount ${source}, which Skep does not copy`,
        hint: bindHint(state, parts, source),
      };
    }),
    ...bound.map((source) => ({
      text: `${lrp.guid} writes to the host directory ${source}, which Skep does not copy`,
      hint: 'move its data to a volume without driver_opts',
    })),
  ];
}

/** Suggests `bindsAsVolumes` only if the next plan would accept it, and it would cover this path. */
function bindHint(state: ClusterState, parts: Parts, source: string): string {
  const own = parts.services.flatMap(({ lrp }) => (lrp.domain === parts.name ? lrp : []));
  const onHostNetwork = own.find(
    (lrp) => lrp.networkMode === 'host' && dataPlaces(lrp).some((place) => place.source === source),
  );
  if (onHostNetwork !== undefined)
    return `${onHostNetwork.guid} uses host networking, so Skep cannot fence it. To protect this data, first publish its ports instead`;

  const isCovered = convertibleBinds(own).some((path) => isWithin(source, path));
  const conversion = isCovered ? (parts.bindHint ?? bindAdvice(state, own)) : undefined;
  return conversion ?? 'make the mount read-only, or use a named volume instead';
}

function routeFindings(state: ClusterState, { routes }: Parts, lost: Lost): Finding[] {
  const [route] = routes;
  if (route === undefined || edgeHosts(state).some((host) => state.cells.has(host) && !lost.has(host)))
    return [];

  return [
    {
      text: `no other edge host would serve route ${routeName(route)}`,
      hint: "choose at least two edge hosts with 'skep route edge'",
    },
  ];
}

/** For services that lose all their instances. */
function restartFindings(
  { state, explainer }: Cluster,
  parts: Parts,
  services: readonly ServicePart[],
  lost: Lost,
): Finding[] {
  const movable = services.flatMap(({ lrp }) => (lrp.everyCell ? [] : lrp));
  const refusals = movable.length > 0 ? explainer?.strandedAfterLoss(state, lost, movable) : undefined;

  return services.flatMap((service): Finding | Finding[] => {
    const { lrp, hosts } = service;
    const { guid, placement } = lrp;
    if (lrp.everyCell)
      return hosts.length === 0
        ? []
        : {
            text: `${guid} runs only on ${hosts.join(', ')}`,
            hint: 'let a second host meet its placement constraints',
          };

    // Skep pins a service to the host of its writable bind mount, which is already listed.
    if (placement.sticky && writtenOnCell(lrp, {})) return [];

    const refusal = refusals?.get(guid);
    if (refusal !== undefined) {
      const { nearest, message, change = 'add a host', cause } = refusal;
      const reason = nearest ? `${nearest.cellId} lacks ${nearest.lacks}` : message;
      const hint =
        cause?.code === 'constraints'
          ? 'change its placement constraints so that a second host matches'
          : change;
      return { text: `no other host can run ${guid}: ${reason}`, hint };
    }

    if (placement.sticky)
      return { text: `${guid} is sticky, so it waits for its host`, hint: 'remove "sticky" from its x-skep' };

    return [...externalVolumeFindings(state, lrp), ...spareHostFindings(state, parts, service, lost)];
  });
}

function externalVolumeFindings(state: ClusterState, lrp: DesiredLrp): Finding[] {
  if (lrp.instances > 1) return [];

  return volumesOf(lrp).flatMap((use) => {
    const volume = volumeOf(state, use);
    if (volume?.driver === undefined || use.mount.readOnly || boundDirectory(volume)) return [];
    return {
      text: `${lrp.guid} writes to the external volume ${volumeText(use)}, so it waits until you confirm that its host is off`,
      hint: 'use a local volume, or run two replicas if they can safely share the volume',
    };
  });
}

/** The images and mounted files of a service with volumes are checked on their standby host instead. */
function spareHostFindings(
  state: ClusterState,
  parts: Parts,
  { lrp, hosts }: ServicePart,
  lost: Lost,
): Finding[] {
  if (hasLocalVolumes(state, lrp)) return [];

  const text = `the images and mounts of ${lrp.guid} have not been checked on another host`;
  if (!parts.isRequested) return [{ text, hint: enableHint, state: 'unchecked' }];

  const spare = parts.application?.spareHosts?.find(
    (one) => one.guid === lrp.guid && one.generation === lrp.generation,
  );
  if (spare?.failure !== undefined)
    return [{ text: spare.failure, hint: 'fix that host, or exclude it with a placement constraint' }];

  // Skep prepares only one spare host, so waiting would not help.
  if (lost.size > 1 && (spare ? lost.has(spare.host) : hosts.length > 1))
    return [{ text, hint: 'make sure that the remaining hosts can pull its images', state: 'unchecked' }];

  const isReady = spare?.isChecked === true && state.cells.has(spare.host) && !lost.has(spare.host);
  return isReady ? [] : [{ text, hint: 'wait for the check to finish', state: 'pending' }];
}
