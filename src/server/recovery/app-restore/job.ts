/** The leader restores an application's volumes and deploys it in one job, so the CLI can disconnect at any time. */

import { messageOf } from '../../../base/core/errors.ts';
import type { Volume } from '../../../model/volume.ts';
import { hasSwitched } from '../../../model/volume-job.ts';
import { jobEnded } from '../../../rules/volume-jobs.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { fetchVolumes, prepareSwitch, restoreJob } from '../../backups/volumes/restore-job.ts';
import { stopServices } from '../../backups/volumes/stop-services.ts';
import type { JobKind } from '../../volumes/jobs.ts';
import type { RunningJob } from '../../volumes/running-job.ts';
import { prepareOldCopies, switchKind } from '../../volumes/undo.ts';
import { updateLrp } from '../../workloads/lrps.ts';
import { latestState } from '../../write.ts';
import { deployDefinition } from './deploy.ts';
import { readDefinition } from './source.ts';
import { recordReplaced } from './undo.ts';

type Job = RunningJob<'restore'> | RunningJob<'switch'>;

/** Gets the new data ready, calls `stop`, and returns the change that activates the data. */
type Prepare = (stop: () => Promise<void>) => ReturnType<typeof prepareSwitch>;

export const restoreKind: JobKind<'restore'> = {
  ...restoreJob,
  run(running) {
    const { application } = running.job;
    if (application === undefined) return restoreJob.run(running);
    return restoreApplication(running, application.backup, async (stop) => {
      await fetchVolumes(running);
      return await prepareSwitch(running, stop);
    });
  },
  rollBack: restartServices,
};

/** With `application`, a switch undoes a restore. */
export const switchOrUndoKind: JobKind<'switch'> = {
  ...switchKind,
  run(running) {
    const { application } = running.job;
    if (application === undefined) return switchKind.run(running);
    return restoreApplication(running, application.backup, (stop) => prepareOldCopies(running, stop));
  },
  rollBack: restartServices,
};

async function restoreApplication(running: Job, backup: string, prepare: Prepare): Promise<void> {
  const { context, call, signal, job } = running;
  const [first] = running.volumes;
  const read = () => readDefinition(context, first.domain, backup, signal);

  // The previous leader may have switched the data. If not, read everything before stopping any service.
  const definition = hasSwitched(first) ? undefined : await read();
  const results = definition && (await replaceData(running, backup, prepare));

  let warning = '';
  try {
    await deployDefinition(
      context,
      { ...call, actor: job.by ?? call.actor },
      definition ?? (await read()),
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
async function replaceData(running: Job, backup: string, prepare: Prepare): Promise<Map<string, string>> {
  const { context, call, job } = running;
  const services = () =>
    (job.stops ?? []).flatMap((guid) => context.replica.state.desired.get(guid)?.value ?? []);

  const { switched, textOf } = await prepare(async () => {
    const replicated = services().filter(({ everyCell }) => !everyCell);
    const instances =
      job.application?.instances ?? Object.fromEntries(replicated.map((one) => [one.guid, one.instances]));
    await running.save((volume) =>
      volume.job?.kind === 'restore' || volume.job?.kind === 'switch'
        ? { ...volume, job: { ...volume.job, application: { backup, instances } } }
        : volume,
    );
    await stopServices(
      running,
      replicated.map(({ guid }) => guid),
    );
  });

  const { volumes } = running;
  const counts = running.job.application?.instances ?? {};
  const restorer = { ...call, actor: job.by ?? call.actor };
  const replaced = await recordReplaced(context, restorer, { jobId: job.id, volumes, counts });
  // Global services must be removed, which cannot be rolled back, so they stop last.
  await stopServices(
    running,
    services().flatMap(({ guid, everyCell }) => (everyCell ? guid : [])),
  );

  const results = new Map(volumes.map((volume) => [volume.id, textOf(volume)]));
  await running.save((volume) => ({ ...switched(volume), hold: undefined }), undefined, replaced);
  return results;
}

/** Restarts the stopped services, unless the data was replaced: their newer versions must not run on it. */
async function restartServices({ context, call, job, volumes: [volume] }: Job): Promise<void> {
  const counts = job.application?.instances;
  if (counts === undefined) return;
  const state = await latestState(context, call.signal);
  const stored = volumeOf(state, volume);
  if (stored !== undefined && hasSwitched({ job, data: stored.data })) return;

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
