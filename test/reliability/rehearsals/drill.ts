/** Scenario 109: PostgreSQL backup drills with real restic. One passes, and two fail. */

import type { Volume } from '../../../src/model/volume.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { type Fixture, homes, isClean, makeHosts, query, up } from './hosts.ts';

export const drillRow: Playable = {
  id: 109,
  name: 'drill',
  fault: 'A backup contains a database that cannot start, then its repository is corrupted',
  outcome:
    'Both drills fail, and the first triggers an alert. Manual and scheduled drills pass on a good backup',
  // The last step damages the repository.
  expectedNoise: /reports volume\.drill/,
  play: async (notes) => play(await makeHosts(notes)),
};

const [home, application] = [homes.ext4, `shop-${homes.ext4}`];
const backup = `skep volume backup ${application}/data`;
const drill = `skep volume drill ${application}/data`;
const repository = '/var/backups/skep/data';

const volumeOf = async ({ rig }: Fixture): Promise<Volume> =>
  JSON.parse(await rig.must('h1', `skep volume show ${application}/data -o json`)) as Volume;

const until = (what: string, isSo: () => Promise<boolean>) =>
  eventually(what, async () => {
    if (!(await isSo())) throw new Error('not yet');
  }).then(
    () => true,
    () => false,
  );

/** Backs up a corrupted PG_VERSION, which the running server does not notice. */
async function cannotStart(fixture: Fixture): Promise<void> {
  const { notes, types, must } = fixture;
  const version = (text: string) => must(`skep exec ${application}_db -- sh -c 'cd $PGDATA; ${text}'`);
  await version('cp PG_VERSION /tmp/version; echo 9 >PG_VERSION');
  await must(backup);
  await version('cat /tmp/version >PG_VERSION');
  const { code, said } = await types(`${drill} --yes`);
  notes.holds(
    'a drill fails when the database does not start on the backup, and shows its log',
    code === 1 && /db +FAILED/.test(said) && said.includes('database files are incompatible'),
  );
  notes.holds(
    'the failed drill is an alert',
    await until('the alert', async () => /drill for volume \S+ failed/.test(await fixture.alerts())),
  );
}

async function scheduled(fixture: Fixture): Promise<void> {
  const { notes, types, must } = fixture;
  await must(backup);
  const before = JSON.stringify((await volumeOf(fixture)).backup);
  await must(`${drill} --schedule 'every 1m'`);
  const hasPassed = await until(
    'a drill passes',
    async () => (await volumeOf(fixture)).lastDrill?.hasPassed === true,
  );
  notes.holds('a drill begins on its schedule, and passes on a good backup', hasPassed);
  await must(`${drill} --schedule never; skep rehearsal ls; skep volume show ${application}/data`);
  notes.holds(
    'drills change no setting of the backups',
    JSON.stringify((await volumeOf(fixture)).backup) === before,
  );
  notes.holds('the problem ends with it', !(await types('skep status')).said.includes('restore drill'));
}

async function damaged({ notes, types, must }: Fixture): Promise<void> {
  await must(
    `pack=$(ls -S ${repository}/data/*/* | head -n 1); dd if=/dev/zero of=$pack bs=64k seek=1 count=8 conv=notrunc`,
  );
  const { code, said } = await types(`${drill} --yes`);
  notes.holds(
    'a drill fails when the repository is damaged',
    code === 1 && /backup \w+ cannot be restored/.test(said),
  );
}

async function play(fixture: Fixture): Promise<void> {
  const { notes, types, must } = fixture;
  await must(up(home));
  await query(
    fixture,
    application,
    "INSERT INTO people (mail) SELECT 'p' || n FROM generate_series(1, 50000) n",
  );
  await must(
    `skep volume backup-config ${application}/data --to ${repository} --schedule never --pause-limit 1m`,
  );
  const { code, said } = await types(`${drill} --yes`);
  notes.holds(
    'a drill passes without a pause: the files match, and the database is healthy',
    code === 0 &&
      said.includes('No containers will be paused.') &&
      /files match backup \w+; db became healthy/.test(said),
  );
  await cannotStart(fixture);
  await scheduled(fixture);
  await damaged(fixture);
  notes.holds(
    'the real database has its rows',
    (await query(fixture, application, 'SELECT count(*) FROM people')) === '50000',
  );
  await isClean(fixture, 'after the drills');
  notes.holds(
    'no alert is about a service of a copy',
    !/-rehearsal-\w+_db (is|keeps)/.test(await fixture.alerts()),
  );
}
