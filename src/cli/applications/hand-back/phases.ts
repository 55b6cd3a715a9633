/** Carries out a hand-back. The cluster records each phase, so the command can resume from any machine. */

import { copiedSources, refusal } from '../../../compose/hand-back/sources.ts';
import type { HandBackPhase, Migration } from '../../../model/migration.ts';
import { serviceOf } from '../../../model/schedule.ts';
import { exitCodes } from '../../core/exit-codes.ts';
import { applicationIfAny } from '../../names/find-application.ts';
import type { Cli } from '../../session/cli.ts';
import { followApply } from '../follow.ts';
import { applyTimeoutMs } from '../follow-flags.ts';
import type { OriginalHost } from './original-host.ts';
import { listVolumes, planData } from './plan.ts';

async function enterPhase(cli: Cli, { name, handBack }: Migration, phase: HandBackPhase): Promise<void> {
  await cli.client.call('advanceHandBack', { params: { name }, body: { phase, id: handBack?.id } }, cli);
}

/** Disables everything that could start a writer, and takes the application down. */
export async function stopApplication(cli: Cli, name: string): Promise<void> {
  const { client } = cli;
  const application = await applicationIfAny(cli, name);

  for (const schedule of (await client.call('listSchedules', {}, cli)).rows) {
    const { job } = schedule;
    const isRelated =
      job.kind === 'image'
        ? job.task.domain === name
        : application?.services.some(({ guid }) => guid === serviceOf(job));
    if (!isRelated || schedule.paused) continue;
    await client.call('pauseSchedule', { params: { name: schedule.name } }, cli);
    cli.note(`Paused schedule ${schedule.name}`);
  }

  for (const volume of (await listVolumes(cli, name)).filter(({ failover }) => failover)) {
    await client.call('removeFailover', { params: { domain: name, name: volume.name } }, cli);
    cli.note(`Disabled failover for ${volume.text}`);
  }

  if (application === undefined) return;
  // The same write pauses Git deployments.
  const { id } = await client.call('removeApplication', { params: { name }, query: {} }, cli);
  if (id === undefined) return;
  const aside: Cli = { ...cli, format: 'table', print: cli.note };
  if (
    (await followApply(aside, name, id, { detach: false, timeout: applyTimeoutMs, isDown: true })) !==
    exitCodes.done
  )
    throw refusal(`${name} has not stopped`, `for details: skep app show ${name}`);
}

/** Stages a copy of each volume, then commits to the hand-back. Returns the updated record. */
export async function copyData(cli: Cli, host: OriginalHost, recorded: Migration): Promise<Migration> {
  // Plan again, because a volume may have moved before the application stopped.
  const plan = await planData(cli, host, recorded);
  if (plan.blocked.length > 0)
    throw refusal(`container ${plan.blocked[0]} has just been removed`, 'run the command again');
  const volumes = plan.volumes.map(({ name, data }) => ({
    name,
    data,
    isCopied: plan.copied.includes(name),
  }));
  const body = { phase: 'copying', volumes } as const;
  const { id } = await cli.client.call('advanceHandBack', { params: { name: recorded.name }, body }, cli);
  const migration: Migration = { ...recorded, handBack: { ...body, id } };

  try {
    for (const mount of copiedSources(migration)) {
      // Staging deletes other attempts' copies, so check that this is still the latest.
      await enterPhase(cli, migration, 'copying');
      cli.note(`Copying volume ${mount.volume} to ${migration.host}`);
      await host.stage(migration, mount);
    }
  } catch (error) {
    // If this fails too, the next attempt deletes the copies.
    await host.run(migration, { action: 'discard' }).catch(() => undefined);
    throw error;
  }

  await enterPhase(cli, migration, 'swapping');
  return { ...migration, handBack: { id, phase: 'swapping', volumes } };
}

/** Swaps the staged copies in, unless that has been done, and starts the original containers. */
export async function startCompose(cli: Cli, host: OriginalHost, migration: Migration): Promise<void> {
  if (migration.handBack?.phase === 'swapping') {
    const { kept = [], replacedCopies = [] } = await host.run(migration, { action: 'swap' });
    for (const path of kept) cli.note(`Kept the previous data in ${path}`);
    await forgetCopies(cli, migration.name, replacedCopies);
    await enterPhase(cli, migration, 'starting');
  }

  await host.run(migration, { action: 'start' });
  await enterPhase(cli, migration, 'done');
}

/** Removes old copies whose Docker volume now holds Compose's data. Skep never deletes a Docker volume's files. */
async function forgetCopies(cli: Cli, domain: string, ids: readonly string[]): Promise<void> {
  for (const { name, text, sets } of await listVolumes(cli, domain)) {
    for (const { id, epoch } of sets.filter((set) => ids.includes(set.id))) {
      // A running backup blocks this, which must not prolong the downtime.
      await cli.client
        .call('removeVolume', { params: { domain, name }, query: { set: id } }, cli)
        .catch(() => {
          cli.signal.throwIfAborted();
          cli.warn(
            `Warning: old copy ${text}@${epoch} now holds Compose's data. To release it: skep volume rm ${text}@${epoch}`,
          );
        });
    }
  }
}
