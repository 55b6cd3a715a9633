/** Rejects a plan in which a volume would start empty although its data exists elsewhere. */

import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { Revision } from '../../model/application-record.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { newVolume } from '../../model/volume.ts';
import { isSameVolume, type VolumeId, volumeMounts, volumeText } from '../../model/volume-use.ts';
import { volumeKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { Adoption, Choices } from '../../wording/applications/adoption.ts';
import type { ApiContext, Call } from '../context.ts';
import { startingEmpty } from '../mounts/admit.ts';
import { entryOf } from '../mounts/docker-names.ts';
import { knownData, newVolumesOf } from '../mounts/known.ts';
import { type KnownDataMatch, knownRefusal } from '../mounts/known-text.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { findAdoptions } from './adopt.ts';

/**
 * Finds the Docker volumes to adopt. If that fails and existing data is known, throws the more helpful error about that
 * data.
 */
export async function adoptionsFor(
  context: ApiContext,
  asked: Revision,
  choices: Choices,
  signal: AbortSignal,
): Promise<Adoption[]> {
  const names = asked.volumes.map(({ name }) => name);
  const unknown = choices.empty?.find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new SkepError('InvalidRequest', `--empty: ${asked.name} has no volume ${unknown}`, {
      field: 'empty',
      hint: `available volumes: ${names.join(', ') || 'none'}`,
    });

  try {
    return await findAdoptions(context, asked, choices, signal);
  } catch (error) {
    await admitVolumesOf(context, asked, choices, [], signal);
    throw error;
  }
}

/**
 * Throws if a new volume has existing data that is neither adopted nor skipped with `--empty`. Returns the volumes that
 * `--empty` starts despite existing data under the same name.
 */
export async function admitVolumesOf(
  context: ApiContext,
  { name: domain, services, volumes }: Revision,
  { adopt = {}, empty = [] }: Choices,
  adoptions: readonly Adoption[],
  signal: AbortSignal,
): Promise<VolumeId[]> {
  const { state } = context.replica;
  const lrps = services.map(({ lrp }) => lrp);
  const ids = newVolumesOf(state, domain, lrps).filter(({ name }) => !entryOf(volumes, name)?.driver);

  // Either the Docker volume holds that same data, or the operator chose it explicitly.
  const isAdopted = ({ wanted, data }: KnownDataMatch): boolean =>
    adoptions.some(
      ({ name, volume: { set } }) =>
        name === wanted.name && (set === undefined ? Object.hasOwn(adopt, name) : set.id === data.id),
    );
  const isEmpty = ({ wanted }: KnownDataMatch): boolean =>
    empty.includes(entryOf(volumes, wanted.name)?.name ?? '');

  const known = (await knownData(context, ids, signal, volumes)).filter((one) => !isAdopted(one));
  const undecided = known.filter((one) => !isEmpty(one));
  if (undecided.length > 0)
    throw knownRefusal(state, [
      ...undecided,
      ...undecided.flatMap((one) => mountedInside(state, one, lrps, ids, volumes)),
    ]);

  return known.flatMap(({ wanted, data }) => (isSameVolume(wanted, data) ? wanted : []));
}

/**
 * Finds existing data for anonymous volumes nested in a matched volume. They have no Docker name to match on, and often
 * hold the database itself.
 */
function mountedInside(
  state: ClusterState,
  { wanted, data: { domain } }: KnownDataMatch,
  lrps: readonly Revision['services'][number]['lrp'][],
  ids: readonly VolumeId[],
  entries: Revision['volumes'],
): KnownDataMatch[] {
  const inner = lrps.flatMap((lrp) => {
    const mounts = volumeMounts(lrp);
    const outer = mounts.filter(({ volume }) => volume === wanted.name);
    return mounts.filter(
      ({ volume, path }) =>
        entryOf(entries, volume)?.adopt === undefined &&
        outer.some((one) => one.path !== path && isWithin(path, one.path)),
    );
  });

  return ids.flatMap((id) => {
    const data = volumeOf(state, { domain, name: id.name });
    const isInner = inner.some(({ volume }) => id.name.startsWith(`${volume}.`));
    return isInner && data !== undefined && data.isNew !== true ? { wanted: id, data } : [];
  });
}

/**
 * Records that these volumes should start empty, because the servers and the home cell check again before the first
 * start.
 */
export async function noteEmptied(context: ApiContext, call: Call, ids: readonly VolumeId[]): Promise<void> {
  for (const id of ids) {
    const key = volumeKey(id);
    await write(context, call, [key], ([record]) => {
      const volume =
        decodeRecord('volume', record) ?? newVolume(id, context.clock.now(), () => randomName(context.rng));
      if (volume.isNew !== true) return { result: undefined };
      const line = { type: 'volume.created', subject: volumeText(id), message: 'will start empty' } as const;
      return { puts: [put(key, startingEmpty(volume)), putEvent(context, call, line)], result: undefined };
    });
  }
}
