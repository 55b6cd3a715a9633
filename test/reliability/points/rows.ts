/** Goes back to before a mistake with restore points, on real applications under writes. */

import { deploy, waitForProtection, withMirror } from '../app-failover/cluster.ts';
import type { Application } from '../apps/application.ts';
import type { Playable } from '../definition.ts';
import { listVolumes } from '../failover/shop.ts';
import { addHosts, laptop, type } from '../hosts/laptop.ts';
import { must, poolRig, rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { hosts, makeHosts } from '../upkeep/world.ts';
import { cutPowerAtEachStep, fillDisk } from './faults.ts';
import { makeMistake, restoreInPlace, undoMistake, volumesOf } from './mistakes.ts';
import { useStagingCopy } from './staging.ts';

const noticedAfterMs = 10 * 60_000;

const faults =
  'are deleted, and restored ten minutes later. This is repeated after a failover, with a power cut at each step, and with a filling disk';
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
    const blog = await deploy(notes, 'wordpress');
    await goBack(notes, blog, await deploy(notes, 'gitea-sqlite'), blog);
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
    const gitea = await deploy(notes, 'gitea-postgres', withMirror);
    await goBack(notes, await deploy(notes, 'wordpress'), gitea, gitea);
  },
};

/** @param toCut the application whose restores lose power */
async function goBack(
  notes: Notes,
  blog: Application,
  gitea: Application,
  toCut: Application,
): Promise<void> {
  const applications = [blog, gitea];
  // On a busy machine, a sync that reaches the default limit would stall the scenario.
  for (const { text, mirror } of await listVolumes())
    if (mirror === undefined) await type(notes, `skep volume standby ${text} --pause-limit 30s --yes`);

  for (const application of applications) await application.startWriting();
  await waitForProtection();
  const mistakes = await Promise.all(applications.map((application) => makeMistake(notes, application)));

  // The clients keep writing, so that syncs overwrite the standby copies.
  const noticedAt = Math.max(...mistakes.map(({ at }) => at)) + noticedAfterMs;
  await useStagingCopy(notes);
  while (Date.now() < noticedAt) await must(laptop, 'sleep 10');
  for (const application of applications) await application.stopWriting();
  for (const mistake of mistakes) await undoMistake(notes, mistake);

  for (const application of applications) await application.startWriting();
  await waitForProtection();
  await failOver(notes, applications);
  for (const application of applications) await application.stopWriting();
  for (const mistake of mistakes) await restoreInPlace(notes, mistake);

  for (const mistake of mistakes) if (mistake.application === toCut) await cutPowerAtEachStep(notes, mistake);
  for (const mistake of mistakes) if (mistake.application === blog) await fillDisk(notes, mistake);
  await waitForProtection();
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
