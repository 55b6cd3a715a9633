/**
 * Upgrades a PostgreSQL database: stops it, has its host dump it into a new copy, and switches the data and the
 * service's definition in one transaction, so that no version ever runs on the other's data.
 */

import { z } from 'zod';
import { upgradedPostgresSchema } from '../../api/volumes/postgres-answers.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { spanOf } from '../../base/core/words.ts';
import { definedBy } from '../../model/definition.ts';
import {
  type DesiredLrp,
  redefineLrp,
  wantedInstances,
  withSnapshotWaiver,
} from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { upgradeText } from '../../model/postgres-upgrade.ts';
import { switchData, type Volume } from '../../model/volume.ts';
import type { JobOf } from '../../model/volume-job.ts';
import { volumeText } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import { jobEnded } from '../../rules/volume-jobs.ts';
import type { Put } from '../../store/bbs.ts';
import { lrpAt } from '../../store/core/definitions.ts';
import { definitionKey, desiredKey, discardKey } from '../../store/core/keys.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { livingLrp } from '../lookup.ts';
import { isReachableWhileUnhealthy } from '../mounts/core/postgres-version.ts';
import { findPostgresData } from '../mounts/postgres-version.ts';
import { prepareCell } from '../updates/prepare-cell.ts';
import { decodeRecord, latestState, put, putEvent, write } from '../write.ts';
import { askAboutBackups } from './backup-asks.ts';
import type { Alongside } from './change.ts';
import type { JobKind } from './jobs.ts';
import { takeLease, until } from './lease.ts';
import type { RunningJob } from './running-job.ts';

type Job = RunningJob<'upgrade'>;
type Switched = NonNullable<JobOf<'upgrade'>['switched']>;

const pollMs = 500;
/** The host may not have connected to a new leader yet. */
const linkDeadlineMs = 60_000;

export const upgradeKind: JobKind<'upgrade'> = {
  atOnce: 4,
  async run(upgrade) {
    await awaitHost(upgrade);
    const switched = upgrade.job.switched ?? (await upgradeData(upgrade));
    const failure = await awaitStart(upgrade, switched);
    if (failure !== undefined) return await goBack(upgrade, switched, failure);

    const { lrp, postgres } = upgrade.job;
    const downtime = spanOf(upgrade.context.clock.now() - switched.awaySince);
    const text = `upgraded from ${upgradeText(postgres)} with ${downtime} of downtime. The row counts match (tables: ${switched.tables}, rows: ${switched.rows}). To go back: skep rollback ${lrp} --data`;
    await upgrade.finish((volume) => volume, text, 'volume.switched');
  },
  async rollBack(upgrade) {
    const { context, call } = upgrade;
    const volume = volumeOf(await latestState(context, call.signal), upgrade.volumes[0]);
    if (volume?.job?.kind === 'upgrade' && volume.job.switched !== undefined) return;

    const reason = 'its PostgreSQL upgrade did not finish';
    await write(context, call, [], () => ({
      puts: [...discardUnused(upgrade), ...markFailed(upgrade, reason, true)],
      result: undefined,
    }));
  },
};

function homeOf({ volumes: [volume] }: Job): CellId {
  if (volume.home !== undefined) return volume.home;
  throw new SkepError('ResourceNotFound', `volume ${volumeText(volume)} has no data`);
}

async function awaitHost(upgrade: Job): Promise<void> {
  const { clock, dispatcher } = upgrade.context;
  const giveUpAt = clock.monotonic() + linkDeadlineMs;
  while (!dispatcher.isConnected(homeOf(upgrade)) && clock.monotonic() < giveUpAt)
    await clock.sleep(pollMs, upgrade.signal);
}

/** The service with another of its definitions. Throws if it was replaced or updated in the meantime. */
function serviceAt(
  { context, job }: Job,
  desired: DesiredLrp | undefined,
  from: number,
  to: number,
): DesiredLrp {
  const next = desired && lrpAt(context.replica.state, desired, to);
  if (
    next &&
    desired.epoch === job.lrpEpoch &&
    desired.generation === from &&
    desired.removedAt === undefined
  )
    return next;
  throw new SkepError('ResourceConflict', `${job.lrp} was changed or removed during the upgrade`);
}

async function upgradeData(upgrade: Job): Promise<Switched> {
  const { context, signal } = upgrade;
  const { lrp, from, to, postgres } = upgrade.job;
  const home = homeOf(upgrade);
  const [{ id: volumeId, data, domain, name, epoch }] = upgrade.volumes;
  const ask = {
    action: 'upgradePostgres',
    volume: { id: volumeId, data, domain, name, epoch },
    upgrade: postgres,
  } as const;

  const next = serviceAt(upgrade, context.replica.state.desired.get(lrp)?.value, from, to);
  await askAboutBackups(upgrade, home, ask, z.unknown());
  const failure = await prepareCell(context, home, next, signal);
  if (failure !== undefined) throw new SkepError('InvalidStateTransition', `${lrp} cannot start: ${failure}`);

  // Each attempt fills its own copy, so a host that still works for a former leader cannot write to the active one.
  const id = randomName(context.rng);
  const puts = discardUnused(upgrade);
  await upgrade.save((volume) => withProgress(volume, { set: id }), undefined, {
    keys: [],
    decide: () => ({ puts, deletes: [] }),
  });

  const text = `it is being upgraded from ${upgradeText(postgres)}`;
  const leasedAt = await takeLease(upgrade, { text, cells: [home] });
  const awaySince = upgrade.volumes[0].hold?.since ?? leasedAt;
  const set = { id, volumeId, domain, name, epoch };
  const result = await askAboutBackups(upgrade, home, { ...ask, set }, upgradedPostgresSchema);

  const switched = { ...result, at: context.clock.now(), awaySince, oldSet: data };
  await upgrade.save(
    (volume) =>
      withProgress(withUpgradedData(volume, upgrade.job, { id, cellId: home }, switched.at), { switched }),
    undefined,
    switchService(upgrade, from, to),
  );
  return switched;
}

const withProgress = (volume: Volume, fields: Pick<JobOf<'upgrade'>, 'set' | 'switched'>): Volume =>
  volume.job?.kind === 'upgrade' ? { ...volume, job: { ...volume.job, ...fields } } : volume;

const withWriter = ({ writers }: Volume, lrp: string, definition: number): Volume['writers'] =>
  writers?.map((writer) => (writer.lrp === lrp ? { ...writer, definition, update: undefined } : writer));

/** The old copy serves as the update's snapshot, on any file system. */
function withUpgradedData(
  volume: Volume,
  { lrp, lrpEpoch, from, to }: JobOf<'upgrade'>,
  set: { readonly id: string; readonly cellId: CellId },
  now: number,
): Volume {
  const { hold: _lifted, ...next } = switchData(volume, set, now);
  const sets = next.sets.map((old) =>
    old.id === volume.data ? { ...old, bytes: volume.bytes, before: { lrp, lrpEpoch, from, to } } : old,
  );
  return { ...next, sets, writers: withWriter(volume, lrp, to) };
}

/** Also clears the service's crashes, so that it starts without a backoff. */
function switchService(upgrade: Job, from: number, to: number, more: readonly Put[] = []): Alongside {
  const { context, job, call } = upgrade;
  const { state } = context.replica;
  const crashed = [...(state.actual.get(job.lrp)?.values() ?? [])].flatMap(({ ordinary }) =>
    ordinary?.value.state === 'CRASHED' ? ordinary : [],
  );
  return {
    keys: [desiredKey(job.lrp), ...crashed.map(({ key }) => key)],
    decide([record, ...instances]) {
      const desired = livingLrp(state, job.lrp, record);
      const defined = definedBy(serviceAt(upgrade, decodeRecord('desired', record), from, to));
      const next = withSnapshotWaiver(redefineLrp(desired, defined, to, context.clock.now()), false);
      const message = `switched to version ${to}, including data`;
      const event = putEvent(context, call, { type: 'lrp.changed', subject: job.lrp, message });
      return {
        puts: [put(desiredKey(job.lrp), next), event, ...more],
        deletes: crashed
          .filter(({ revision }, at) => instances[at]?.revision === revision)
          .map(({ key }) => key),
      };
    },
  };
}

/** Whether a server has started on the new copy. Undefined if the host does not respond. */
async function hasServerStarted(upgrade: Job, { changedAt }: Switched): Promise<boolean | undefined> {
  const { context, volumes, job, signal } = upgrade;
  const { subpath } = job.postgres.to;
  const found = await findPostgresData(context, volumes[0], [subpath], signal).catch(() => undefined);
  return found?.some((data) => data.subpath === subpath && data.changedAt !== changedAt);
}

interface StartFailure {
  readonly text: string;
  /** Whether clients could have connected, had the server been running. */
  readonly wasReachable: boolean;
}

/** Returns undefined once the new version is serving the new copy, or if the service is stopped. */
async function awaitStart(upgrade: Job, switched: Switched): Promise<StartFailure | undefined> {
  const { replica, clock } = upgrade.context;
  const { lrp, to, timeoutMs, tries = 1 } = upgrade.job;
  upgrade.progress(`starting PostgreSQL ${upgrade.job.postgres.to.major}`);
  await until(upgrade, timeoutMs, (state) => state.desired.get(lrp)?.value.generation === to);

  // An earlier leader may have seen it ready.
  let wasReachable = tries > 1;
  for (const giveUpAt = clock.monotonic() + timeoutMs; ; await clock.sleep(pollMs, upgrade.signal)) {
    const desired = replica.state.desired.get(lrp)?.value;
    if (desired === undefined || desired.removedAt !== undefined || wantedInstances(desired) === 0)
      return undefined;

    const instance = replica.state.actual.get(lrp)?.get(0)?.ordinary?.value;
    const isReady = instance?.state === 'RUNNING' && instance.routable && instance.definition === to;
    if (isReady && (await hasServerStarted(upgrade, switched))) return undefined;
    wasReachable ||= isReady || isReachableWhileUnhealthy(desired);

    if ((instance?.crashes?.at(-1)?.at ?? 0) > switched.at)
      return { text: `it crashed: ${instance?.crashReason}`, wasReachable };
    if (clock.monotonic() >= giveUpAt)
      return { text: `it did not become healthy within ${spanOf(timeoutMs)}`, wasReachable };
  }
}

/** Returns to the old version and its data, unless a client may have written to the new copy. */
async function goBack(upgrade: Job, switched: Switched, failure: StartFailure): Promise<void> {
  const { lrp, from, to, postgres } = upgrade.job;
  const reason = `PostgreSQL ${postgres.to.major} did not start, because ${failure.text}`;
  await takeLease(upgrade, { text: `it is going back to PostgreSQL ${postgres.from.major}` });

  if (failure.wasReachable && (await hasServerStarted(upgrade, switched)) !== false)
    throw new SkepError('InvalidStateTransition', `${lrp} has the upgraded data, but ${failure.text}`, {
      hint: `it may have accepted writes. To go back without them: skep rollback ${lrp} --data`,
    });

  const at = upgrade.context.clock.now();
  const back = (volume: Volume): Volume => ({
    ...switchData(volume, { id: switched.oldSet, cellId: homeOf(upgrade), at }, at),
    writers: withWriter(volume, lrp, from),
  });
  await upgrade.save(
    (volume) => jobEnded(back(volume), { at, outcome: 'failed', text: reason }),
    { type: 'volume.failed', message: `the PostgreSQL upgrade was undone: ${reason}` },
    switchService(upgrade, to, from, markFailed(upgrade, reason, false)),
  );
}

/** Tells the host to delete the copy of an attempt that never became active. */
function discardUnused(upgrade: Job): Put[] {
  const { set: id } = upgrade.job;
  const [{ id: volumeId, home: cellId }] = upgrade.volumes;
  if (id === undefined || cellId === undefined) return [];
  return [
    put(discardKey(cellId, id), {
      v: 1,
      cellId,
      id,
      volumeId,
      isCopy: true,
      at: upgrade.context.clock.now(),
    }),
  ];
}

/** Keeps a later rollback from choosing the new definition. */
function markFailed({ context, job }: Job, reason: string, neverRan: boolean): Put[] {
  const definition = context.replica.state.definitions.get(job.lrp)?.get(job.to)?.value;
  if (definition?.epoch !== job.lrpEpoch) return [];
  const failed = { at: context.clock.now(), text: clipReason(reason), ...(neverRan && { neverRan }) };
  return [put(definitionKey(job.lrp, job.to), { ...definition, failed })];
}
