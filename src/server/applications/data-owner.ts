/** Passes an application's migrated volumes between Skep and its original containers. */

import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeMounts, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isUpgraded } from '../../store/core/version-gate.ts';
import { volumesIn } from '../../store/core/volumes.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext, Call, Handler } from '../context.ts';
import { changeVolumes } from '../volumes/change.ts';
import { isComposeOwned, isInDockerVolume } from '../volumes/ownership.ts';
import { latestState } from '../write.ts';

const attachDeadlineMs = 60_000;
/** Keeps each transaction within etcd's limit. */
const batchSize = 32;

/** Records nothing until the upgrade is complete. Hosts then go by the migration record. */
export async function setOwner(
  context: ApiContext,
  call: Call,
  volumes: readonly Volume[],
  owner: Volume['owner'],
): Promise<void> {
  if (!isUpgraded(context.replica.state)) return;
  const change = (volume: Volume): Volume => (volume.owner === owner ? volume : { ...volume, owner });
  for (let at = 0; at < volumes.length; at += batchSize)
    await changeVolumes(context, call, volumes.slice(at, at + batchSize), { change });
}

interface Deployment {
  /** Set by a migration, which has just copied the data. */
  readonly preferredHost?: string | undefined;
  readonly empty?: readonly string[] | undefined;
  readonly refill?: readonly string[] | undefined;
}

/** Returns the volumes that a deployment takes from Compose. Throws if it would start on an outdated copy. */
export function volumesToClaim(
  state: ClusterState,
  { name, services }: Pick<ApplicationSpec, 'name' | 'services'>,
  { preferredHost, empty = [], refill = [] }: Deployment,
): Volume[] {
  const mounts = services.flatMap(({ lrp }) => volumeMounts(lrp));
  const entryOf = (volume: Volume): string | undefined =>
    mounts.find((mount) =>
      mount.each ? volume.name.startsWith(`${mount.volume}.`) : volume.name === mount.volume,
    )?.volume;
  const owned = volumesIn(state, name).filter(
    (volume) => entryOf(volume) && (volume.owner ?? isComposeOwned(state, volume)),
  );
  const outdated = owned.filter(
    (volume) => !isInDockerVolume(volume) && ![...empty, ...refill].includes(entryOf(volume) ?? ''),
  );
  if (preferredHost !== undefined || outdated.length === 0) return owned;

  const keep = [...new Set(outdated.map((volume) => `--empty ${entryOf(volume)}`))].join(' ');
  throw new SkepError(
    'InvalidStateTransition',
    `${outdated.map(volumeText).join(', ')} may lack what ${name} has written under Docker Compose since it was copied`,
    {
      hint: `to migrate the current data: skep up --take-over. To use Skep's older copy instead, add ${keep}`,
    },
  );
}

export const releaseVolumes: Handler<'releaseVolumes'> = async (
  context,
  { params: { name }, body },
  call,
) => {
  const state = await latestState(context, call.signal);
  // With a record, the way back is a hand-back.
  if (!body.isRollback && state.migrations.has(name)) return {};
  if (state.applications.get(name)?.value.services.length)
    throw new SkepError('InvalidStateTransition', `${name} is still running on Skep`, {
      hint: `take it down first: skep down ${name}`,
    });

  const volumes = volumesIn(state, name).filter(({ adopted, ended }) => adopted ?? ended?.['import']);
  if (body.isRollback) await setOwner(context, call, volumes, 'compose');
  for (const { adopted } of volumes.filter(isInDockerVolume)) {
    if (!adopted?.isExclusive) continue;
    const params = { set: adopted.set, ifNeeded: !body.isRollback };
    await askCell(context, adopted.cellId, 'attachVolume', params, call.signal, attachDeadlineMs);
  }
  return {};
};
