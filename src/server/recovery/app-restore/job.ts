/** The leader restores an application's volumes and deploys it in one job, so the CLI can disconnect at any time. */

import { messageOf } from '../../../base/core/errors.ts';
import type { Volume } from '../../../model/volume.ts';
import { jobEnded } from '../../../rules/volume-jobs.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { fetchVolumes, prepareSwitch, restoreJob } from '../../backups/volumes/restore-job.ts';
import { stopServices } from '../../backups/volumes/stop-services.ts';
import type { JobKind } from '../../volumes/jobs.ts';
import type { RunningJob } from '../../volumes/running-job.ts';
import { updateLrp } from '../../workloads/lrps.ts';
import { latestState } from '../../write.ts';
import { deployDefinition } from './deploy.ts';
import { findSavedApplication, restoredDefinition } from './saved-application.ts';

type Job = RunningJob<'restore'>;

export const restoreKind: JobKind<'restore'> = {
  ...restoreJob,
  run(running) {
    const { application } = running.job;
    return application ? restoreApplication(running, application.backup) : restoreJob.run(running);
  },
  rollBack: restartServices,
};

async function restoreApplication(running: Job, backup: string): Promise<void> {
  const {
    context,
    call,
    signal,
    job,
    volumes: [{ domain, data }],
  } = running;
  const readDefinition = async () =>
    await restoredDefinition(
      context,
      await findSavedApplication(context, domain, { backup }, signal),
      signal,
    );

  // The previous leader may have switched the data. If not, read everything before stopping any service.
  const definition = data === job.set ? undefined : await readDefinition();
  const results = definition && (await replaceData(running, backup));

  let warning = '';
  try {
    await deployDefinition(
      context,
      { ...call, actor: job.by ?? call.actor },
      definition ?? (await readDefinition()),
      backup,
    );
  } catch (error) {
    call.signal.throwIfAborted();
    warning = `. Warning: the restored configuration was not deployed, so services may be stopped: ${messageOf(error)}`;
  }

  const textOf = ({ id }: Volume) => `${results?.get(id) ?? 'the restored data is now active'}${warning}`;
  await running.save(
    (volume) => jobEnded(volume, { at: context.clock.now(), outcome: 'done', text: textOf(volume) }),
    (volume) => ({ type: 'volume.restored', message: textOf(volume) }),
  );
}

/** Returns a result message for each volume, by ID. */
async function replaceData(running: Job, backup: string): Promise<Map<string, string>> {
  await fetchVolumes(running);

  const { stops = [], application } = running.job;
  const services = stops.flatMap((guid) => running.context.replica.state.desired.get(guid)?.value ?? []);
  const replicated = services.filter(({ everyCell }) => !everyCell);
  const instances =
    application?.instances ?? Object.fromEntries(replicated.map((one) => [one.guid, one.instances]));
  await running.save((volume) =>
    volume.job?.kind === 'restore'
      ? { ...volume, job: { ...volume.job, application: { backup, instances } } }
      : volume,
  );

  const { switched, textOf } = await prepareSwitch(running, () =>
    stopServices(
      running,
      replicated.map(({ guid }) => guid),
    ),
  );
  // Global services must be removed, which cannot be rolled back, so they stop last.
  await stopServices(
    running,
    services.flatMap(({ guid, everyCell }) => (everyCell ? guid : [])),
  );

  const results = new Map(running.volumes.map((volume) => [volume.id, textOf(volume)]));
  await running.save((volume) => ({ ...switched(volume), hold: undefined }));
  return results;
}

/** Restarts the stopped services, unless the data was replaced: their newer versions must not run on it. */
async function restartServices({ context, call, job, volumes: [volume] }: Job): Promise<void> {
  const counts = job.application?.instances;
  if (counts === undefined) return;
  const state = await latestState(context, call.signal);
  if (volumeOf(state, volume)?.data === job.set) return;

  for (const guid of job.stops ?? []) {
    const instances = counts[guid];
    if (!instances || state.desired.get(guid)?.value.instances !== 0) continue;
    await updateLrp(context, { params: { guid }, query: {}, body: { instances } }, call).catch(
      (error: unknown) => {
        call.signal.throwIfAborted();
        context.log.warn('restore.not_restarted', { guid, reason: messageOf(error) });
      },
    );
  }
}
