/** Fills a copy's volumes from backups, restore points, standby copies or the real volumes, with one pause per cell. */

import { z } from 'zod';
import { copiedSchema } from '../../api/volumes/backup-asks.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { repositoryOfVolume } from '../../model/backup-manifest.ts';
import type { CellId } from '../../model/ids.ts';
import type { CopiedVolume, DataSource, Rehearsal } from '../../model/rehearsal.ts';
import { switchData, type Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { discardKey, volumeKey } from '../../store/core/keys.ts';
import type { Put } from '../../store/core/records.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { recordReadFailure } from '../backups/faults.ts';
import { readManifest, storedTarget } from '../backups/target.ts';
import { relayCopy } from '../backups/volumes/relay-copy.ts';
import { storedRepository } from '../backups/volumes/repository.ts';
import type { ApiContext, Call } from '../context.ts';
import { joinedDirectories } from '../mounts/image-data.ts';
import { askAboutBackups } from '../volumes/backup-asks.ts';
import { decodeRecord, put } from '../write.ts';
import { namesOf } from './plan.ts';
import { upgradeCopies } from './postgres-upgrade.ts';
import { changeRehearsal } from './records.ts';
import { CopyReplaced, cloneStandbyCopies, copyPrimary } from './standby-data.ts';

/** Limits retries, in case this work is what crashes each leader. */
const triesMax = 3;
/** The cell may not have connected to a new leader yet. */
const linkDeadlineMs = 60_000;
const lacksSchema = z.object({ lacks: z.array(z.string()).default([]) });

type Open = CopiedVolume & { readonly from: DataSource };
/** A volume with the data set for the current attempt. */
type Filling = Open & { readonly set: string } & Pick<Volume, 'hostnames'>;

interface Work {
  readonly context: ApiContext;
  /** Its signal aborts when the rehearsal leaves the `copying` phase. */
  readonly call: Call;
  readonly rehearsal: Rehearsal;
}

/** Returns writes that make the cell delete the volume's unfinished data set. */
export const unfinishedSet = ({ id: volumeId, from, set: id }: CopiedVolume, at: number): Put[] =>
  from === undefined || id === undefined
    ? []
    : [put(discardKey(from.cellId, id), { v: 1, cellId: from.cellId, id, volumeId, isCopy: true, at })];

/** Advances the rehearsal to the `starting` phase, or throws. */
export async function fillVolumes(context: ApiContext, call: Call, seen: Rehearsal): Promise<void> {
  const rehearsal = await changeRehearsal(context, call, seen, (stored) => {
    const tries = (stored.tries ?? 0) + 1;
    if (tries > triesMax)
      throw new SkepError('Unavailable', `the leader changed ${triesMax} times during the operation`);
    return { next: { ...stored, tries } };
  });
  const work = { context, call, rehearsal };
  const open = rehearsal.volumes.filter((one): one is Open => one.from !== undefined && !one.isFilled);
  for (const one of open.filter(({ from }) => from.how === 'backup'))
    await fill(work, one.from.cellId, [one], fetchBackups);
  for (const one of open.filter(({ from }) => from.how === 'point'))
    await fill(work, one.from.cellId, [one], copyPoints);
  const standbys = open.filter(({ from }) => from.how === 'standby');
  for (const [cellId, some] of Map.groupBy(standbys, ({ from }) => from.cellId))
    await fillFromStandby(work, cellId, some);
  // As in a real failover, a mirrored database is newer than the standby copies.
  for (const one of open.filter(({ from }) => from.how === 'primary'))
    await fill(work, one.from.cellId, [one], fetchPrimaries);
  const live = open.filter(({ from }) => from.how === 'copy' || from.how === 'snapshot');
  for (const [cellId, some] of Map.groupBy(live, ({ from }) => from.cellId))
    await fill(work, cellId, some, copy);
  await upgradeCopies(context, call, rehearsal);
  await changeRehearsal(context, call, rehearsal, (stored) => ({
    next: { ...stored, phase: 'starting', since: context.clock.now() },
  }));
}

/** Each attempt records new data sets before filling them, so a deposed leader cannot write to one that is in use. */
async function fill(
  work: Work,
  cellId: CellId,
  open: readonly Open[],
  how: (work: Work, cellId: CellId, some: readonly Filling[]) => Promise<Filling[]>,
): Promise<void> {
  const { context, call, rehearsal } = work;
  const { clock, dispatcher, rng } = context;
  const giveUpAt = clock.monotonic() + linkDeadlineMs;
  while (!dispatcher.isConnected(cellId) && clock.monotonic() < giveUpAt) await clock.sleep(500, call.signal);
  const replaced = (stored: Rehearsal, some: readonly CopiedVolume[]): Rehearsal => ({
    ...stored,
    volumes: stored.volumes.map((one) => some.find(({ id }) => id === one.id) ?? one),
  });
  const begun = open.map((one) => ({ ...one, set: randomName(rng) }));
  await changeRehearsal(context, call, rehearsal, (stored) => ({
    next: replaced(stored, begun),
    puts: stored.volumes
      .filter(({ id }) => open.some((one) => one.id === id))
      .flatMap((one) => unfinishedSet(one, clock.now())),
  }));
  const filled = await how(work, cellId, begun);
  for (const one of filled) {
    const ask = { action: 'completeSet', set: setOf(rehearsal, one) } as const;
    await askAboutBackups({ context, signal: call.signal }, cellId, ask, z.unknown());
  }
  const keys = filled.map(({ name }) => volumeKey({ domain: rehearsal.name, name }));
  await changeRehearsal(
    context,
    call,
    rehearsal,
    (stored, records) => ({
      next: replaced(
        stored,
        filled.map(({ set: _set, hostnames: _hostnames, ...one }) => ({ ...one, isFilled: true })),
      ),
      puts: filled.map(({ id, name, set, hostnames }, place) => {
        const own = decodeRecord('volume', records[place]);
        if (own?.id !== id || own.isNew !== true)
          throw new SkepError(
            'ResourceConflict',
            `the test copy of volume ${name} was modified concurrently`,
          );

        const { hold: _hold, ...next } = switchData(own, { id: set, cellId, hostnames }, clock.now());
        return put(volumeKey(own), next);
      }),
    }),
    keys,
  );
}

const setOf = ({ name: domain }: Rehearsal, { id: volumeId, name, set: id }: Filling) => ({
  id,
  volumeId,
  domain,
  name,
  epoch: 1,
});

function realVolume({ context, rehearsal }: Work, { name, id }: DataSource): Volume {
  const names = { domain: rehearsal.application, name };
  const volume = volumeOf(context.replica.state, names);
  if (volume?.id === id) return volume;
  throw new SkepError(
    'ResourceNotFound',
    `volume ${volumeText(names)} was removed or renamed during the operation`,
  );
}

async function copy(work: Work, cellId: CellId, some: readonly Filling[]): Promise<Filling[]> {
  const { context, call, rehearsal } = work;
  const copies = some.map((one) => {
    const real = realVolume(work, one.from);
    if (real.home === cellId) return { volume: namesOf(real), set: setOf(rehearsal, one) };
    throw new SkepError('ResourceConflict', `volume ${volumeText(real)} was moved during the operation`);
  });
  const ask = { action: 'copyVolumes', copies, pauseLimitMs: rehearsal.pauseLimitMs } as const;
  const { pauseMs, snapshots } = await askAboutBackups(
    { context, signal: call.signal },
    cellId,
    ask,
    copiedSchema,
  );
  return some.map((one) => ({
    ...one,
    pauseMs,
    hostnames: realVolume(work, one.from).hostnames,
    from: { ...one.from, how: snapshots.includes(one.set) ? 'snapshot' : 'copy' },
  }));
}

/** Syncs never wait for a drill, so it starts over with the newest copies if they overtake it. */
async function fillFromStandby(work: Work, cellId: CellId, open: readonly Open[]): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      return await fill(work, cellId, open, cloneStandbys);
    } catch (error) {
      if (!(error instanceof CopyReplaced) || tries === triesMax) throw error;
    }
  }
}

async function cloneStandbys(work: Work, cellId: CellId, some: readonly Filling[]): Promise<Filling[]> {
  const clones = some.map((one) => ({ volume: realVolume(work, one.from), set: setOf(work.rehearsal, one) }));
  await cloneStandbyCopies(work.context, work.call, cellId, clones);
  return some.map((one) => ({ ...one, hostnames: realVolume(work, one.from).hostnames }));
}

async function fetchPrimaries(work: Work, cellId: CellId, some: readonly Filling[]): Promise<Filling[]> {
  const { context, call, rehearsal } = work;
  const fetched: Filling[] = [];
  for (const one of some) {
    const clone = { volume: realVolume(work, one.from), set: setOf(rehearsal, one) };
    const pauseMs = await copyPrimary(context, call, cellId, clone, rehearsal.pauseLimitMs);
    fetched.push({ ...one, pauseMs, hostnames: clone.volume.hostnames });
  }
  return fetched;
}

async function copyPoints(work: Work, cellId: CellId, some: readonly Filling[]): Promise<Filling[]> {
  const asker = { context: work.context, signal: work.call.signal };
  for (const one of some) {
    const { id: volumeId, point } = one.from;
    if (point === undefined) throw new SkepError('Internal', `volume ${one.name} has no restore point`);
    await relayCopy(asker, { ...point, volumeId }, cellId, setOf(work.rehearsal, one));
  }
  return some.map((one) => ({ ...one, hostnames: one.from.point?.hostnames }));
}

async function latestSource(work: Work, from: DataSource) {
  const { context, call } = work;
  const real = realVolume(work, from);
  const { last } = real.backup ?? {};
  if (last === undefined) throw new SkepError('ResourceNotFound', `volume ${volumeText(real)} has no backup`);
  const repository = await storedRepository(context, 'backup', real, call.signal);
  return {
    last: { hostnames: real.hostnames, ...last },
    repository,
    joined: joinedDirectories(context.replica.state, real),
  };
}

/** The real volume may have been deleted, so find the repository through the cluster backup. */
async function chosenSource({ context, call, rehearsal }: Work, from: DataSource) {
  const target = await storedTarget(context, call.signal);
  const entry = (await readManifest(context, target, rehearsal.key ?? '', call.signal)).volumes.find(
    ({ id }) => id === from.id,
  );
  if (entry === undefined)
    throw new SkepError('ResourceNotFound', `backup ${rehearsal.key} does not include volume ${from.name}`);
  const last = { ...entry.backup, ...from.backup, bytes: from.bytes };
  return { last, repository: repositoryOfVolume(target.target, target.login, entry), joined: [] as string[] };
}

/** The cell verifies each file's name, size and content against the backup. */
async function fetchBackups(work: Work, cellId: CellId, some: readonly Filling[]): Promise<Filling[]> {
  const { context, call, rehearsal } = work;
  const fetched: Filling[] = [];
  for (const one of some) {
    const { last, repository, joined } = await (rehearsal.purpose === 'restore'
      ? chosenSource
      : latestSource)(work, one.from);
    const ask = {
      action: 'fetchBackup',
      set: setOf(rehearsal, one),
      repository,
      backupId: last.id,
      joined,
    } as const;
    const { lacks } = await askAboutBackups({ context, signal: call.signal }, cellId, ask, lacksSchema).catch(
      async (cause: unknown) => {
        if (!(cause instanceof SkepError) || call.signal.aborted) throw cause;
        await recordReadFailure(context, call, repository, last.volume, cause);
        throw new SkepError(cause.code, `backup ${last.id} cannot be restored: ${cause.message}`, { cause });
      },
    );
    if (lacks.length > 0)
      throw new SkepError(
        'InvalidStateTransition',
        `backup ${last.id} has no data for the image VOLUME ${lacks.join(', ')}`,
      );
    fetched.push({
      ...one,
      hostnames: last.hostnames,
      from: { ...one.from, bytes: last.bytes, backup: { id: last.id, at: last.at } },
    });
  }
  return fetched;
}
