/** Power cuts during a restore, and a standby disk that fills up. */

import { eventually } from '../../kit/wait.ts';
import { waitForProtection } from '../app-failover/cluster.ts';
import type { Application } from '../apps/application.ts';
import { poll } from '../failover/shop.ts';
import { attempt, type } from '../hosts/laptop.ts';
import { must, rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { type Mistake, pointsOf, restoreCommand, restoredAt, restoreInPlace, volumesOf } from './mistakes.ts';

const steps = ['copying', 'stopping', 'deploying'] as const;

/** Returns the step of the running restore, and the host that receives the data. */
async function progressOf(application: Application, epoch: number) {
  const [volume] = await volumesOf(application, 'h1');
  if (volume === undefined) throw new Error(`${application.name} has no volume`);
  if (volume.epoch > epoch) return { step: 2, host: volume.home ?? '' };
  if (volume.job?.kind !== 'restore') throw new Error('the restore has not started');
  return { step: volume.job.application?.instances ? 1 : 0, host: volume.job.to };
}

export async function cutPowerAtEachStep(notes: Notes, mistake: Mistake): Promise<void> {
  const { application } = mistake;
  for (const [step, name] of steps.entries()) {
    // New rows and uploads show whether only some of the volumes were restored.
    await application.startWriting();
    for (let round = 0; round < 2; round++) await application.waitForWrites(Date.now());
    await application.stopWriting();
    await waitForProtection();
    const [volume] = await volumesOf(application);
    const epoch = volume?.epoch ?? 0;
    await must(volume?.home ?? '', 'sync');

    const restoring = attempt(notes, restoreCommand(mistake));
    const seen = await eventually(`the restore is ${name}`, async () => {
      const progress = await progressOf(application, epoch);
      if (progress.step < step) throw new Error(`it is ${steps[progress.step]}`);
      return progress;
    });
    notes.say(`cutting the power of ${seen.host} while the restore is ${steps[seen.step]}`);
    await rig('kill', seen.host, '--drop-writes');
    await rig('start', seen.host);
    const { code } = await restoring;

    await poll('the restore has ended', async () => {
      const jobs = (await volumesOf(application)).filter(({ job }) => job?.kind === 'restore');
      if (jobs.length > 0) throw new Error(JSON.stringify(jobs.map(({ job }) => job)));
    });
    restoredAt.push(Date.now());
    const { kept, violations } = await application.check(restoredAt);
    notes.holds(
      `a power cut while ${name} leaves one instant`,
      violations.length === 0,
      violations.join('; '),
    );
    const isRestored = kept.every(({ confirmedAt }) => confirmedAt < mistake.at + 30_000);
    notes.holds('the command reports success only if the data was restored', isRestored || code !== 0);
  }

  await waitForProtection();
  await restoreInPlace(notes, mistake);
}

/** Fills the disk of the host that has the mistake's restore point. */
export async function fillDisk(notes: Notes, mistake: Mistake): Promise<void> {
  const { application } = mistake;
  const { host = '' } = (await pointsOf(application)).find(({ at }) => at <= mistake.at) ?? {};
  const directory = '/var/lib/skep/volumes';
  const leaveFree = (percent: number) => {
    const bytes = `df -B1 --output=size,avail ${directory} | awk 'END { printf "%.0f", $2 - $1 * ${percent / 100} }'`;
    return type(notes, `fallocate -l $(${bytes}) ${directory}/filler-${percent} && df -h ${directory}`, host);
  };

  await leaveFree(35);
  await waitForProtection();
  await restoreInPlace(notes, mistake);

  await leaveFree(20);
  await poll(`${host} has deleted its restore points`, async () => {
    const left = (await pointsOf(application)).filter((point) => point.host === host);
    if (left.length > 0) throw new Error(`${left.length} are left`);
  });
  await waitForProtection();
  const { code, output } = await attempt(notes, restoreCommand(mistake));
  notes.holds('a restore without a point fails', code !== 0 && output.includes('no restore point'), output);
  await must(host, `rm ${directory}/filler-*`);
}
