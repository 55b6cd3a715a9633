/** Finds the Docker volumes that an application's new volumes stand for, and makes them its own. */

import {
  type Adoptable,
  type Adoption,
  adoptionsOf,
  type Choices,
  foundText,
} from '../../api/applications/adoption.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { Revision } from '../../model/application-record.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeMounts, volumeText } from '../../model/volume-use.ts';
import { discardKey, volumeKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext, Call } from '../context.ts';
import { surveyCells } from '../volumes/survey.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { withParts } from './refusals.ts';
import { isForEach, recordsOf } from './volumes.ts';

const adoptDeadlineMs = 30_000;

/** Lists the entries of the file that may adopt a Docker volume, because a volume of theirs holds nothing yet. */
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

/** Finds the Docker volumes that the new volumes of an application stand for. It asks no cell when all hold data. */
export async function findAdoptions(
  context: ApiContext,
  target: Revision,
  choices: Choices,
  signal: AbortSignal,
): Promise<Adoption[]> {
  const { state } = context.replica;
  const adoptables = adoptablesOf(state, target);
  const volumes = adoptables.map(({ pattern }) => pattern);
  const survey =
    volumes.length === 0 ? undefined : await surveyCells(context, { volumes, isMeasured: true }, signal);
  const adoptions = survey ? adoptables.flatMap((entry) => adoptionsOf(entry, survey, choices)) : [];

  // The same command may run again after it was interrupted, so a choice that is already true is fine.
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

function recordOf(
  { name, cellId, volume }: Adoption,
  domain: string,
  set: { readonly id: string; readonly volumeId: string },
  now: number,
): Volume {
  const adopted = { name: volume.name, cellId, set: set.id };
  const place = { home: cellId, epoch: 1, data: set.id, sets: [], bytes: volume.bytes, adopted };
  return { v: 1, domain, name, id: set.volumeId, ...place, createdAt: now };
}

/** The records as they will be after the adoptions, so that the plan puts each instance where its data lies. */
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

/**
 * Adopts Docker volumes: the cell makes a set of each, and then the record is written. If the server dies in between,
 * the next try finds that set.
 */
export async function adoptVolumes(
  context: ApiContext,
  call: Call,
  domain: string,
  adoptions: readonly Adoption[],
): Promise<void> {
  const draw = (): string => randomName(context.rng);
  for (const adoption of adoptions) {
    const { name, cellId, volume } = adoption;
    const requested = { id: draw(), volumeId: draw(), domain, name };
    const params = { volume: volume.name, set: requested };
    const set = await askCell(context, cellId, 'adoptVolume', params, call.signal, adoptDeadlineMs);

    const key = volumeKey(requested);
    const subject = volumeText(requested);
    await write(context, call, [key, discardKey(cellId, set.id)], ([record, discard]) => {
      const before = decodeRecord('volume', record);
      if (before?.data === set.id) return { result: undefined };
      if (discard !== undefined || volumeText(set) !== subject || (before && before.isNew !== true))
        throw new SkepError(
          'ResourceConflict',
          `volume ${subject} was modified concurrently, so it was not adopted`,
          {
            hint: 'run the command again',
          },
        );

      const { standby, backup } = before ?? {};
      const next = { ...recordOf(adoption, domain, set, context.clock.now()), standby, backup };
      const message = `adopted Docker volume ${foundText(adoption)}`;
      const line = putEvent(context, call, { type: 'volume.created', subject, message, cellId });
      return { puts: [put(key, next), line], result: undefined };
    });
  }
}
