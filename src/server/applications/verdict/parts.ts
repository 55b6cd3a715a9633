/** The parts of an application that its failover verdict covers. */

import type { Plan } from '../../../api/status/plan-shapes.ts';
import { firstFew } from '../../../api/status/problem.ts';
import type { Application } from '../../../model/application-record.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { CellId } from '../../../model/ids.ts';
import { type RouteSpec } from '../../../model/route.ts';
import { newVolume, type Volume } from '../../../model/volume.ts';
import { volumeMounts, volumesOf, volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { ownLrp } from '../../records/applications.ts';
import { isStopped } from '../service-change.ts';

export interface ServicePart {
  readonly lrp: DesiredLrp;
  /** Where its instances run. Empty if none has been scheduled. */
  readonly hosts: readonly CellId[];
}

export interface VolumePart {
  readonly volume: Volume;
  /** The plan creates it or changes its protection, so nothing has been checked yet. */
  readonly isPlanned: boolean;
}

export interface Parts {
  readonly name: string;
  readonly application: Application | undefined;
  readonly isRequested: boolean;
  /** It describes a deployment that has not happened yet. */
  readonly isPlan?: boolean;
  /** Includes the forward auth services of its routes. Excludes one-shot and stopped services. */
  readonly services: readonly ServicePart[];
  /** The local volumes of those services. */
  readonly volumes: readonly VolumePart[];
  readonly routes: readonly RouteSpec[];
  /** A plan has asked the hosts which bind mounts have data, so its advice is more exact. */
  readonly bindHint?: string | undefined;
}

export function currentParts(state: ClusterState, application: Application): Parts {
  const { name } = application;
  const routes = routesOf(state, application);
  const own = application.services.flatMap(({ guid }) => ownLrp(state, name, guid) ?? []);

  const services = neededServices(state, own, routes).map((lrp) => ({ lrp, hosts: hostsOf(state, lrp) }));
  const volumes = localVolumes(state, services).map(({ volume }) => ({ volume, isPlanned: false }));
  return { name, application, isRequested: usesFailover(state, application), services, volumes, routes };
}

/** Cheap enough to ask of every application, since it does not read their instances. */
export function usesFailover(state: ClusterState, { name, services, hasFailover }: Application): boolean {
  const volumes = services.flatMap(({ guid }) =>
    volumesOf(ownLrp(state, name, guid) ?? { domain: name }, { index: 0 }),
  );
  return hasFailover === true || volumes.some((id) => volumeOf(state, id)?.failover !== undefined);
}

export const hasLocalVolumes = (state: ClusterState, lrp: DesiredLrp): boolean =>
  volumesOf(lrp, { index: 0 }).some((id) => volumeOf(state, id)?.driver === undefined);

/** Includes routes that were added with `skep route add`. */
export function routesOf({ edge }: ClusterState, { services }: Application): RouteSpec[] {
  const names = new Set(services.flatMap(({ guid }) => [...(edge.routesTo.get(guid) ?? [])]));
  return [...names].flatMap((name) => edge.routes.get(name)?.value ?? []);
}

export function neededServices(
  state: ClusterState,
  own: readonly DesiredLrp[],
  routes: readonly RouteSpec[],
): DesiredLrp[] {
  const logins = routes
    .flatMap(({ forwardAuth }) => (forwardAuth && state.desired.get(forwardAuth.guid)?.value) ?? [])
    .filter((login) => !own.some(({ guid }) => guid === login.guid));

  const isFinished = (lrp: DesiredLrp): boolean =>
    lrp.completes === 'must' ||
    (lrp.instances === 1 && state.actual.get(lrp.guid)?.get(0)?.ordinary?.value.state === 'COMPLETED');
  return [...own, ...new Set(logins)].filter((lrp) => !isFinished(lrp) && (lrp.everyCell || !isStopped(lrp)));
}

export function hostsOf(
  state: ClusterState,
  { guid }: DesiredLrp,
  played?: Pick<Plan, 'moves' | 'stops'>,
): CellId[] {
  const hosts = new Map<number, CellId | undefined>();
  for (const [index, { ordinary, suspect }] of firstFew(state.actual.get(guid) ?? []))
    hosts.set(index, ordinary?.value.cellId ?? suspect?.value.cellId ?? ordinary?.value.home);

  for (const stop of played?.stops ?? []) if (stop.guid === guid) hosts.delete(stop.index);
  for (const move of played?.moves ?? []) if (move.guid === guid) hosts.set(move.index, move.to);
  return [...new Set(hosts.values())].filter((host) => host !== undefined).sort();
}

/** `entry` is the name in the Compose file. A volume that does not exist yet gets the host of its service. */
export function localVolumes(
  state: ClusterState,
  services: readonly ServicePart[],
): { volume: Volume; entry: string }[] {
  const volumes = new Map<string, { volume: Volume; entry: string }>();
  for (const { lrp, hosts } of services) {
    if (lrp.everyCell) continue;

    const count = volumeMounts(lrp).some(({ each }) => each) ? Math.max(1, lrp.instances) : 1;
    for (let index = 0; index < count; index++)
      for (const use of volumesOf(lrp, { index })) {
        const volume = volumeOf(state, use) ?? newVolume(use, 0, () => volumeText(use));
        const placed = volume.home ? volume : { ...volume, home: hosts[index % hosts.length] };
        if (volume.driver === undefined)
          volumes.set(volumeText(use), { volume: placed, entry: use.mount.volume });
      }
  }
  return [...volumes.values()];
}
