/** A plan's basis is a hash of the state it assumed. The deployment is rejected if the basis has changed. */

import { createHash } from 'node:crypto';
import type { ApplicationSpec } from '../../model/application.ts';
import type { Application } from '../../model/application-record.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { needsConsent } from '../../model/one-shot.ts';
import { routeName } from '../../model/route.ts';
import { secretOf } from '../../store/core/secrets.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Adoption } from '../../wording/applications/adoption.ts';
import type { ServiceChange } from './compare-services.ts';
import type { ScheduleChange } from './schedules.ts';

export const guidsOf = (
  application: Application | undefined,
  { services }: Pick<ApplicationSpec, 'services'>,
): Set<ProcessGuid> =>
  new Set([...(application?.services ?? []), ...services.map(({ lrp }) => lrp)].map(({ guid }) => guid));

const hashOf = (facts: unknown): string =>
  createHash('sha256').update(JSON.stringify(facts)).digest('hex').slice(0, 24);

/** Changes whenever the application is modified. Built from version numbers, never from secret values. */
export function basisOf(
  state: ClusterState,
  application: Application | undefined,
  spec: ApplicationSpec,
): string {
  const versions = spec.secrets.map((one) => secretOf(state, one)?.versions[0].number);
  return `${runningBasis(state, application, spec)}-${hashOf(versions)}`;
}

/**
 * The deployment repeats the comparison and must not do more than was planned. Otherwise a newly pushed image would
 * update a service, and a one-shot service that has since failed would rerun.
 */
export function plannedBasis(
  services: readonly ServiceChange[],
  adoptions: readonly Adoption[],
  schedules: readonly ScheduleChange[],
  switches: ReadonlyMap<string, { readonly kind: 'mirror' | 'copies' }>,
): string {
  const touched = services.map(
    ({ action, next }) => action === 'update' || (action === 'repeat' && needsConsent(next)),
  );
  return hashOf([
    touched,
    adoptions.map((one) => [one.name, one.cellId]),
    ...schedules.map(({ name }) => name),
    ...[...switches].flatMap(([name, { kind }]) => (kind === 'mirror' ? `mirror ${name}` : [])),
  ]).slice(0, 12);
}

/** The part of the basis that does not change when a deployment stores its secrets. */
export function runningBasis(
  state: ClusterState,
  application: Application | undefined,
  spec: Pick<ApplicationSpec, 'services' | 'routes'>,
): string {
  const lrps = [...guidsOf(application, spec)].sort().map((guid) => {
    const lrp = state.desired.get(guid)?.value;
    if (lrp === undefined || lrp.removedAt !== undefined) return guid;
    // Skep manages the instance count of global and autoscaled services.
    const number = lrp.everyCell ?? lrp.autoscale ?? lrp.instances;
    return [guid, lrp.epoch, lrp.generation, number, lrp.service];
  });
  const names = new Set([...(application?.routes ?? []), ...spec.routes.map(routeName)]);
  const routes = [...names].sort().map((name) => [name, state.edge.routes.get(name)?.revision]);
  return hashOf([application?.apply.id, lrps, routes]);
}
