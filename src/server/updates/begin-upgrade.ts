/**
 * Starts a PostgreSQL upgrade in place of an update. It stores the new definition, but the service keeps the old one
 * until the volume's job switches it together with the data.
 */

import type { RouteOutput } from '../../api/endpoints.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { definedBy, withoutDefinition } from '../../model/definition.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { upgradeText } from '../../model/postgres-upgrade.ts';
import { openRollout, watchEndOf } from '../../model/rollout.ts';
import type { Volume } from '../../model/volume.ts';
import { volumesOf, volumeText } from '../../model/volume-use.ts';
import { withJob } from '../../rules/volume-jobs.ts';
import { definitionKey, desiredKey, rolloutKey, volumeKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { ApiContext, Call } from '../context.ts';
import { livingLrp } from '../lookup.ts';
import { checkPostgresVersion, type PlannedUpgrade } from '../mounts/postgres-version.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { firstDefinition, newDefinition } from './definitions.ts';
import { goesOn, type PinnedRequest, requestedUpdate } from './update-request.ts';

/** The volumes that an upgrade of the service can involve. It has only one instance. */
export const upgradableVolumes = (state: ClusterState, lrp: DesiredLrp): Volume[] =>
  volumesOf(lrp, { index: 0 }).flatMap((use) => volumeOf(state, use) ?? []);

export function refuseDuringUpgrade(state: ClusterState, lrp: DesiredLrp): void {
  const volume = upgradableVolumes(state, lrp).find(
    ({ job }) => job?.kind === 'upgrade' && job.lrp === lrp.guid,
  );
  if (volume === undefined) return;

  const name = volumeText(volume);
  throw new SkepError('ResourceConflict', `${lrp.guid} has a PostgreSQL upgrade in progress`, {
    hint: `check its progress: skep volume show ${name}; or cancel it: skep volume cancel ${name}`,
  });
}

/** Throws if the update's image cannot run on the data. Returns the upgrade that it needs, if the request allows it. */
export async function upgradeFor(
  context: ApiContext,
  before: DesiredLrp,
  body: PinnedRequest,
  signal: AbortSignal,
): Promise<PlannedUpgrade | undefined> {
  const { state } = context.replica;
  refuseDuringUpgrade(state, before);
  if (before.mounts === undefined && !body.change?.mounts && body.to === undefined) return undefined;

  const { next } = requestedUpdate(state, before, undefined, body, context.clock.now());
  const command = body.isDeployment ? 'skep up' : `skep update ${before.guid} --image ${next.image}`;
  const { upgradePostgres, imageUpgradesData } = body;
  const change = { before, next, command, upgradePostgres, imageUpgradesData };
  const upgrade = await checkPostgresVersion(context, change, signal);
  if (upgrade === undefined || (body.before ?? body.to) === undefined) return upgrade;
  throw new SkepError(
    'InvalidRequest',
    'a PostgreSQL upgrade cannot be combined with --before or a rollback',
  );
}

export async function beginUpgrade(
  context: ApiContext,
  shown: DesiredLrp,
  body: PinnedRequest,
  { volume: seen, postgres }: PlannedUpgrade,
  call: Call,
): Promise<RouteOutput<'startUpdate'>> {
  const { state } = context.replica;
  const { guid } = shown;
  const [at, id] = [context.clock.now(), randomName(context.rng)];
  const number = requestedUpdate(state, shown, undefined, body, at).next.generation;

  const keys = [desiredKey(guid), rolloutKey(guid), volumeKey(seen), definitionKey(guid, number)];
  const { revision, result } = await write(context, call, keys, ([record, rollout, stored, taken]) => {
    const desired = livingLrp(state, guid, record);
    const volume = decodeRecord('volume', stored);
    const running = openRollout(decodeRecord('rollout', rollout));
    if (running !== undefined && watchEndOf(running) === undefined) throw goesOn(state, running);

    const { next, fields } = requestedUpdate(state, desired, undefined, body, at);
    const isAsSeen = desired.generation === shown.generation && next.generation === number;
    const isTaken = decodeRecord('definition', taken)?.epoch === desired.epoch;
    if (!isAsSeen || isTaken || volume?.id !== seen.id || volume.data !== seen.data)
      throw new SkepError('ResourceConflict', `${guid} was modified concurrently: nothing was changed`);

    const { generation: from, epoch: lrpEpoch } = desired;
    const versions = { lrp: guid, lrpEpoch, from, to: number, postgres, timeoutMs: body.timeoutMs };
    const made = newDefinition(state, next, { at, by: call.actor, message: body.message }, from);
    // Settings outside the definition, such as names and ports, apply right away as in any update.
    const withSettings = { ...withoutDefinition(next), ...definedBy(desired), generation: from };
    const message = `update to version ${number}, with an upgrade from ${upgradeText(postgres)}`;
    return {
      puts: [
        ...firstDefinition(state, desired),
        made.put,
        put(desiredKey(guid), { ...withSettings, noSnapshotFor: desired.noSnapshotFor }),
        put(
          volumeKey(volume),
          withJob(volume, { kind: 'upgrade', id, by: call.actor, since: at, ...versions }),
        ),
        putEvent(context, call, { type: 'lrp.changed', subject: guid, message }),
      ],
      // An update that is still being monitored would take the downtime for a failure.
      deletes: [...made.surplus, ...(rollout === undefined ? [] : [rollout.key])],
      result: fields,
    };
  });
  return {
    revision,
    definition: number,
    fields: result,
    upgrade: { domain: seen.domain, name: seen.name, job: id },
  };
}
