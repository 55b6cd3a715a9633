/** The leader's part of a backup: it asks the home, notes the result, and has the repository tidied. */

import { z } from 'zod';
import { LostStream, madeSchema } from '../../../api/volumes/backup-asks.ts';
import { sizeText } from '../../../api/volumes/volume-text.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import type { Volume } from '../../../model/volume.ts';
import type { BackupSettings, VolumeBackup } from '../../../model/volume-backup.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { containersMounting, mountersOf, usersOf } from '../../../store/core/volumes.ts';
import { sidecarService } from '../../lookup.ts';
import type { JobKind } from '../jobs.ts';
import type { RunningJob } from '../running-job.ts';
import { askAboutBackups, homeWithData, storedRepository, writersOf } from './repository.ts';
import { backupDueAt } from './schedule.ts';

const verifyEveryMs = 7 * 86_400_000;
const verifiedPercent = 10;
const restartDeadlineMs = 120_000;

export const backupJob: JobKind<'backup'> = {
  atOnce: 4,
  due(_state, volume) {
    const at = backupDueAt(volume);
    return at === undefined ? undefined : { at, job: { kind: 'backup' } };
  },
  run,
};

/** The LRP in which the commands run, and the sidecar if `runIn` names one. Throws when that is not clear. */
export function commandsLrp(
  state: ClusterState,
  volume: Volume,
  { runIn }: BackupSettings,
): { readonly service: string | undefined; readonly sidecar?: string } {
  const named = runIn === undefined || state.desired.has(runIn) ? undefined : sidecarService(state, runIn);
  const owner = named && state.desired.get(named.service)?.value;
  if (named && owner && containersMounting(owner, volume).some(({ sidecar }) => sidecar === named.sidecar))
    return named;
  const users = usersOf(state, volume).filter(({ kind }) => kind === 'lrp');
  const names = users.filter(({ guid, readOnly }) => (runIn === undefined ? !readOnly : guid === runIn));
  if (names.length === 1 || (names.length === 0 && runIn === undefined)) return { service: names[0]?.guid };
  const message =
    runIn === undefined ? 'several LRPs write to the volume' : `${runIn} does not mount the volume`;
  throw new SkepError('InvalidRequest', `${message}, so it is not clear where the commands run`, {
    field: 'runIn',
    hint: `name one of ${users.map(({ guid }) => guid).join(', ') || 'its LRPs'}: skep volume backup ${volumeText(volume)} --in LRP`,
  });
}

function runningInstances(state: ClusterState, volume: Volume) {
  return mountersOf(state, volume).flatMap(({ guid, cellId, instance }) => {
    const actual =
      instance && state.actual.get(guid as ProcessGuid)?.get(instance.index)?.[instance.slot]?.value;
    const lrp = actual?.state === 'RUNNING' && cellId === volume.home ? lrpOf(state, actual) : undefined;
    return lrp && instance ? [{ lrp, instanceGuid: instance.guid }] : [];
  });
}

/** During an update an instance may still run the old definition, and that one wrote the data. */
function whoRuns(state: ClusterState, volume: Volume, settings: BackupSettings) {
  const running = runningInstances(state, volume);
  const writers = writersOf(
    state,
    volume,
    running.map(({ lrp }) => lrp),
  );
  const { before, after } = settings;
  if (!before && !after) return { writers, note: '' };
  const named = commandsLrp(state, volume, settings);
  const { instanceGuid, lrp } = running.find((one) => one.lrp.guid === named.service) ?? {};
  if (instanceGuid === undefined || lrp === undefined)
    return { writers, note: '; no instance ran, so the commands were left out' };
  const sidecar = named.sidecar ?? containersMounting(lrp, volume)[0]?.sidecar;
  return { writers, commands: { instanceGuid, sidecar, before, after }, note: '' };
}

/** When the agent ends in the middle, the next one makes the backup again. */
async function overRestart<T>(
  { context, signal }: RunningJob<'backup'>,
  home: CellId,
  work: () => Promise<T>,
): Promise<T> {
  const { dispatcher, clock } = context;
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof LostStream)) throw error;
    const giveUpAt = clock.monotonic() + restartDeadlineMs;
    do {
      await clock.sleep(1_000, signal);
      if (clock.monotonic() > giveUpAt) throw error;
    } while (!dispatcher.isConnected(home));
    return await work();
  }
}

async function run(job: RunningJob<'backup'>): Promise<void> {
  const { context, signal } = job;
  const [volume] = job.volumes;
  const { backup: settings } = volume;
  if (settings === undefined) throw new SkepError('InvalidRequest', 'it has no target');
  const home = homeWithData(context.replica.state, volume);
  const repository = await storedRepository(context, 'backup', volume, signal);
  const { note, ...who } = whoRuns(context.replica.state, volume, settings);
  const { id, data, epoch } = volume;
  // The rule of retention counts the backups of one name, so they keep theirs after a rename.
  const { domain, name } = volume.backedUpAs ?? volume;
  const common = { volume: { id, data, domain, name, epoch }, repository };
  const { pauseLimitMs, keep, verifiedAt } = settings;
  const ask = {
    action: 'backUp',
    ...common,
    ...who,
    pauseLimitMs,
    mayCreate: settings.isNew === true,
  } as const;
  const {
    backup: last,
    isLocal,
    afterFailure,
  } = await overRestart(job, home, () => askAboutBackups(job, home, ask, madeSchema));

  const now = context.clock.now();
  const isDue = verifiedAt === undefined || now - verifiedAt >= verifyEveryMs;
  const noting = (change: Partial<VolumeBackup>) => (one: Volume) => ({
    ...one,
    backup: one.backup && { ...one.backup, ...change },
  });
  // So a verification that fails is followed by one that reads everything.
  await job.save(
    noting({
      last,
      isNew: undefined,
      localTo: isLocal ? home : undefined,
      ...(isDue && { verifiedAt: undefined }),
    }),
  );
  const verifyPercent = verifiedAt === undefined ? 100 : verifiedPercent;
  const tidy = { action: 'tidyBackups', ...common, keep, ...(isDue && { verifyPercent }) } as const;
  const tidyFailure = await askAboutBackups(job, home, tidy, z.unknown()).then(
    () => undefined,
    (error: unknown) => `${isDue ? 'the verification' : 'removing old backups'} failed: ${messageOf(error)}`,
  );
  if (isDue && tidyFailure === undefined) await job.save(noting({ verifiedAt: now }));
  const failure = [tidyFailure, afterFailure].filter(Boolean).join(', and ');
  if (failure !== '') throw new SkepError('Unavailable', `backup ${last.id} was made, but ${failure}`);
  const pause = last.pauseMs === 0 ? 'no pause' : `a pause of ${(last.pauseMs / 1_000).toFixed(1)} s`;
  const verified = isDue ? `; verified ${verifyPercent} % of the repository` : '';
  const text = `made backup ${last.id} of ${sizeText(last.bytes)} (${sizeText(last.addedBytes)} new) with ${pause}`;
  await job.finish((one) => one, `${text}${verified}${note}`, 'volume.backup');
}
