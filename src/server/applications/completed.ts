/** A service that has completed, such as an import, must not run again only because Skep was upgraded. */

import type { Revision } from '../../model/application-record.ts';
import {
  asksDockerDefaults,
  dockerDefaultFields,
  withoutDockerDefaults,
} from '../../model/docker-defaults.ts';
import { changedFields } from '../../model/same-meaning.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ServiceChange } from './compare-services.ts';

export const hasCompleted = (state: ClusterState, guid: ServiceChange['guid']): boolean =>
  [...(state.actual.get(guid)?.values() ?? [])].some((one) => one.ordinary?.value.state === 'COMPLETED');

/** Services that completed under an older release and would now get Docker's defaults. */
const rerun = (state: ClusterState, services: readonly ServiceChange[]): ServiceChange[] =>
  services.filter(
    ({ guid, before, next, update }) =>
      update !== undefined &&
      !asksDockerDefaults(before) &&
      asksDockerDefaults(next) &&
      hasCompleted(state, guid),
  );

/**
 * Returns a revision that leaves completed services unchanged if only the defaults differ, or undefined if there are
 * none.
 */
export function sparingCompleted(
  state: ClusterState,
  target: Revision,
  services: readonly ServiceChange[],
): Revision | undefined {
  const spared = rerun(state, services).filter(
    ({ before, next }) =>
      before &&
      next &&
      changedFields(before, next).every((one) => dockerDefaultFields.some((name) => name === one)),
  );
  if (spared.length === 0) return undefined;
  return withoutDockerDefaults(target, (guid) => !spared.some((one) => one.guid === guid));
}

export const rerunWarnings = (state: ClusterState, services: readonly ServiceChange[]): string[] =>
  rerun(state, services).map(
    ({ name }) =>
      `${name} has already completed, but will RUN AGAIN even if you have not changed it, because this Skep version applies different container defaults than the version that ran it. If it must not run twice, remove it from the file, or deploy only other services: skep up SERVICE`,
  );

/** Warnings for a plan with no changes, where `docker compose up SERVICE` would rerun the named services. */
export const idleWarnings = (
  state: ClusterState,
  services: readonly ServiceChange[],
  only: readonly string[] = [],
): string[] =>
  services
    .filter(({ name, guid }) => only.includes(name) && hasCompleted(state, guid))
    .map(
      ({ name, guid }) =>
        `${name} has already completed and will not run again. To run it: skep restart ${guid}`,
    );
