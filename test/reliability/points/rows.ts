/** Goes back to before a mistake with restore points, on real applications under writes. */

import { deploy, waitForProtection, withMirror } from '../app-failover/cluster.ts';
import type { Application } from '../apps/application.ts';
import type { Playable } from '../definition.ts';
import { addHosts, laptop, type } from '../hosts/laptop.ts';
import { must, poolRig, rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { hosts, makeHosts } from '../upkeep/world.ts';
import { cutPowerAtEachStep, fillStandbyDisk } from './faults.ts';
import { type Mistake, makeMistake, restoreInPlace, undoMistake, volumesOf } from './mistakes.ts';
import { useStagingCopy } from './staging.ts';

const noticedAfterMs = 10 * 60_000;

const faults =
  'are deleted, and restored ten minutes later. This is repeated after a full standby disk and a failover, and with a power cut at each step';
const outcome =
  'In place and as a copy, the data is from a single instant, at most one stated interval before the mistake';

export const pointsOnExt4: Playable = {
  id: 239,
  name: 'points-ext4',
  fault: `On ext4, rows and uploads of WordPress and of Gitea with SQLite ${faults}`,
  outcome,
  headline: /before the mistake/,
  packages: ['git'],
  async play(notes) {
    await makeHosts(hosts.length);
    await addHosts(notes, hosts);
    await goBack(notes, await deploy(notes, 'wordpress'), await deploy(notes, 'gitea-sqlite'));
  },
};

export const pointsInPools: Playable = {
  id: 240,
  name: 'points-pool',
  fault: `In storage pools, rows and uploads of WordPress and of Gitea with mirrored PostgreSQL ${faults}`,
  outcome,
  headline: /before the mistake/,
  packages: ['git'],
  async play(notes) {
    await makeHosts(hosts.length, poolRig);
    await addHosts(notes, hosts);
    for (const host of hosts) await type(notes, `skep host storage ${host} --size 4G --yes`);
    await goBack(notes, await deploy(notes, 'wordpress'), await deploy(notes, 'gitea-postgres', withMirror));
  },
};

async function goBack(notes: Notes, blog: Application, gitea: Application): Promise<void> {
  const mistakes = await makeMistakes(notes, [blog, gitea]);
  await noticeLater(mistakes);
  for (const mistake of mistakes) await undoMistake(notes, mistake);
  await useStagingCopy(notes);

  await fillStandbyDisk(notes, blog);
  await blog.stopWriting();

  const later = await makeMistakes(notes, [blog, gitea]);
  await failOver(notes, [blog, gitea]);
  await noticeLater(later);
  for (const mistake of later) await restoreInPlace(notes, mistake);

  for (const mistake of later) await cutPowerAtEachStep(notes, mistake);
  await waitForProtection();
}

async function makeMistakes(notes: Notes, applications: readonly Application[]): Promise<Mistake[]> {
  for (const application of applications) await application.startWriting();
  await waitForProtection();
  return await Promise.all(applications.map((application) => makeMistake(notes, application)));
}

/** The clients keep writing until then, so that syncs overwrite the standby copies. */
async function noticeLater(mistakes: readonly Mistake[]): Promise<void> {
  const until = Math.max(...mistakes.map(({ at }) => at)) + noticedAfterMs;
  while (Date.now() < until) await must(laptop, 'sleep 10');
  for (const { application } of mistakes) await application.stopWriting();
}

async function failOver(notes: Notes, applications: readonly Application[]): Promise<void> {
  const homeOf = async (application: Application) => (await volumesOf(application))[0]?.home ?? '';
  const homes = await Promise.all(applications.map(homeOf));

  for (const [place, application] of applications.entries()) {
    const home = await homeOf(application);
    if (home !== homes[place]) continue;

    notes.say(`cutting the power of ${home}`);
    await rig('kill', home, '--drop-writes');
    await application.waitForWrites(Date.now());
    notes.holds(`${application.name} has failed over`, (await homeOf(application)) !== home);
    await rig('start', home);
    await waitForProtection();
  }
}
