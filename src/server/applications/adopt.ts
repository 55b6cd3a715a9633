/** Finds and adopts the Docker volumes that match an application's new volumes. */

import { SkepError } from '../../base/core/errors.ts';
import { withParts } from '../../base/core/with-parts.ts';
import type { Revision } from '../../model/application-record.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import { volumeKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import {
  type Adoptable,
  type Adoption,
  adoptionsOf,
  type Choices,
} from '../../wording/applications/adoption.ts';
import type { ApiContext } from '../context.ts';
import { recordOf } from '../volumes/adopt.ts';
import { surveyCells } from '../volumes/survey.ts';
import { isForEach, recordsOf } from './volumes.ts';

/** Lists the file's volume entries that can adopt a Docker volume, because one of their volumes has no data yet. */
function adoptablesOf(state: ClusterState, target: Revision): Adoptable[] {
  return target.volumes.flatMap(({ name, adopt: pattern, driver }): Adoptable[] => {
    const users = target.services
      .map(({ lrp }) => lrp)
      .filter((lrp) => volumeMounts(lrp).some(({ volume }) => volume === name));
    if (pattern === undefined || driver !== undefined || users.length === 0) return [];

    const used = recordsOf(state, target, name)
      .filter(({ isNew, startsEmpty }) => isNew !== true || startsEmpty === true)
      .map((one) => one.name);
    const each = isForEach(target, name) ? countVolumes(users) : undefined;
    const hasUnused =
      each === 'cell'
        ? [...state.cells.keys()].some((cellId) => !used.includes(`${name}.${cellId}`))
        : used.length < (each ?? 1);
    return hasUnused ? [{ domain: target.name, name, pattern, each, used }] : [];
  });
}

/** How many volumes the LRPs need if each instance has its own. `cell`: one on every cell. */
const countVolumes = (lrps: readonly DesiredLrpSpec[]): number | 'cell' =>
  lrps.some(({ everyCell }) => everyCell) ? 'cell' : Math.max(1, ...lrps.map(({ instances }) => instances));

/**
 * Finds the Docker volumes that match an application's new volumes. Queries no cells if every volume already has data.
 */
export async function findAdoptions(
  context: ApiContext,
  target: Revision,
  choices: Choices,
  signal: AbortSignal,
): Promise<Adoption[]> {
  const { state } = context.replica;
  const adoptables = adoptablesOf(state, target);
  const volumes = adoptables.map(({ pattern }) => pattern);
  // A migration deploys during its downtime, and its plan has already shown the sizes.
  const isMeasured = !('basis' in choices && 'preferredHost' in choices);
  const survey =
    volumes.length === 0 ? undefined : await surveyCells(context, { volumes, isMeasured }, signal);
  const adoptions = survey ? adoptables.flatMap((entry) => adoptionsOf(entry, survey, choices)) : [];

  // An interrupted command may be rerun, so accept a choice that has already been applied.
  for (const [name, cell] of Object.entries(choices.adopt ?? {})) {
    const known = state.volumes.all.get(volumeKey({ domain: target.name, name }))?.value.adopted;
    if ((adoptions.find((one) => one.name === name) ?? known)?.cellId === cell) continue;
    throw new SkepError(
      'InvalidRequest',
      `--adopt: host ${cell} has no Docker volume that matches a new volume ${name}`,
      {
        field: 'adopt',
        hint: 'preview the plan without --adopt',
      },
    );
  }
  return adoptions;
}

/** The volume records as they will be after adoption, so that the plan places each instance with its data. */
export function withAdopted(
  volumes: ClusterState['volumes'],
  domain: string,
  adoptions: readonly Adoption[],
): ClusterState['volumes'] {
  if (adoptions.length === 0) return volumes;
  const all = new Map(volumes.all);
  for (const adoption of adoptions) {
    const value = recordOf(adoption, domain, { id: 'planned', volumeId: 'planned' }, 0);
    all.set(volumeKey(value), { key: volumeKey(value), revision: 0, value });
  }
  return withParts(volumes, { all });
}
