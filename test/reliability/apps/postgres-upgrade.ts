/** Follows docs/guides/databases.md to upgrade the PostgreSQL of a migrated, mirrored Gitea, while a client writes. */
import { readFileSync } from 'node:fs';
import { loadVersions, newImage, newPath, oldImage, oldPath } from '../../kit/mirror/versions.ts';
import type { Playable } from '../definition.ts';
import { writeOn } from '../engines/migration.ts';
import { poll, waitUntilProtected } from '../failover/shop.ts';
import { buildImage, loadImage } from '../hosts/images.ts';
import { addHosts, attempt, laptop, type } from '../hosts/laptop.ts';
import { composeRig, must, rig, usualRig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { hosts, makeHosts } from '../upkeep/world.ts';
import { Application } from './application.ts';

const gitea = new Application('gitea-postgres');
const { name } = gitea;
const volume = `${name}/postgres.folder`;
const up = `cd ${name} && skep up --yes`;

export const postgresUpgrade: Playable = {
  id: 242,
  name: 'postgres-upgrade',
  fault:
    'The mirrored PostgreSQL of a migrated Gitea gets a major upgrade under writes. Its host loses power in the first attempt, and the second is rolled back',
  outcome:
    'Only the rollback loses writes. Gitea recovers by itself and the database is mirrored after each step',
  packages: ['git'],
  async play(notes) {
    await migrate(notes);
    const oldVersion = await version();

    writeProject(laptop, newImage, newPath);
    const refusal = await attempt(notes, up);
    notes.holds(
      'the new image is refused',
      refusal.code !== 0 && refusal.output.includes('--upgrade-postgres'),
    );
    const rehearsal = await type(notes, `${up} --upgrade-postgres --rehearse`);
    notes.holds('the rehearsal measures the downtime', /that\s+much\s+downtime/.test(rehearsal));

    await cutPowerDuringUpgrade(notes);
    await checkGitea(notes, 'a power cut');
    notes.holds('the old version runs after the power cut', (await version()) === oldVersion);

    await gitea.startWriting();
    const upgradedAt = Date.now();
    await type(notes, `${up} --upgrade-postgres`);
    await checkGitea(notes, 'the upgrade');
    const newVersion = await version();
    notes.holds(`it went from version ${oldVersion} to ${newVersion}`, newVersion > oldVersion);
    await type(
      notes,
      `skep volume backup-config ${volume} --to /var/backups/skep/db --yes && skep backup ${volume}`,
    );

    await type(notes, `skep rollback ${name} --data --yes`);
    await gitea.startWriting();
    await checkGitea(notes, 'the rollback', upgradedAt);
    notes.holds('the old version runs after the rollback', (await version()) === oldVersion);
  },
};

const version = async (): Promise<number> =>
  Number(await must(laptop, `skep exec ${name}_db -- psql -U gitea -Atc 'show server_version_num'`));

function writeProject(host: string, image: string, path: string): void {
  const read = (file: string) => readFileSync(`${import.meta.dirname}/projects/${name}/${file}`, 'utf8');
  const file = read('compose.yaml')
    .replace(/failover: .*/, 'failover: {maxLoss: 5m, mirror: true}')
    .replace('skep-test/postgres:1', image)
    .replace(oldPath, path);
  writeOn(host, `root/${name}/compose.yaml`, file);
  writeOn(host, `root/${name}/.env`, read('.env'));
}

/** Leaves the database on h2, so that a power cut there does not affect Gitea's files. */
async function migrate(notes: Notes): Promise<void> {
  await makeHosts(hosts.length, composeRig);
  await addHosts(notes, hosts);
  await loadImage('gitea', hosts);
  await loadVersions((archive) => usualRig.run(['load', archive, ...hosts], 600_000), buildImage);

  for (const host of ['h1', laptop]) writeProject(host, oldImage, oldPath);
  await type(notes, `cd ${name} && docker compose --progress quiet up -d --wait`, 'h1');
  await gitea.install();
  await gitea.startWriting();

  await type(notes, `${up} --take-over`);
  await waitUntilProtected();
  await type(notes, `skep volume move ${volume} h2 --yes`);
  await waitUntilProtected();
}

async function cutPowerDuringUpgrade(notes: Notes): Promise<void> {
  await must('h2', 'sync');
  const upgrading = attempt(notes, `${up} --upgrade-postgres`);
  const stallDump = 'until pid=$(pidof -s pg_dumpall) && kill -STOP $pid; do sleep 0.1; done';
  await usualRig.run(['exec', 'h2', 'sh', '-c', stallDump], 600_000);
  await rig('kill', 'h2', '--drop-writes');
  notes.holds('the upgrade fails', (await upgrading).code !== 0);

  await gitea.waitForWrites(Date.now());
  await rig('start', 'h2');
  await poll('h2 is back', () => must('h2', 'skep volumes'));
}

/** Stops the client. Writes since `revertedTo` may be missing. */
async function checkGitea(notes: Notes, step: string, revertedTo = Infinity): Promise<void> {
  await gitea.waitForWrites(Date.now());
  await gitea.stopWriting();
  const { kept, lost } = await gitea.check();
  notes.say(`Gitea has ${kept.length} writes after ${step}, and lost ${lost.length}`);
  notes.count(
    `writes lost after ${step}`,
    lost.filter(({ confirmedAt }) => confirmedAt < revertedTo).length,
    0,
  );

  const volumes = await waitUntilProtected();
  notes.holds(
    `the database is mirrored after ${step}`,
    volumes.some(({ mirror }) => mirror !== undefined),
  );
  await type(notes, `skep volume show ${volume}`);
}
