/**
 * Scenario 81: runs the commands in docs/start/getting-started.md against three bare hosts, from a laptop with the npm
 * package.
 */

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { checkout, otherCheckout } from '../../kit/install/install.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { laptop } from '../hosts/laptop.ts';
import { fileOn, bareRig as rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { commands } from './page.ts';
import { authorise, checkCluster, loadImages, makeWorld, type, usePebble } from './world.ts';

export const gettingStartedRow: Playable = {
  id: 81,
  name: 'getting-started',
  fault: 'The commands in [Getting started](../start/getting-started.md)',
  outcome: 'Every host serves HTTPS, and a restore over SFTP recovers a dropped table',
  packages: ['pebble'],
  play: playGettingStarted,
};

async function playGettingStarted(notes: Notes): Promise<void> {
  await makeWorld();
  await installPackage();
  for (const { place, command } of commands) if (place === 'laptop') await follow(notes, command);
  await checkCluster(notes);
  await checkRestore(notes);
}

/** The laptop cannot reach a registry, so npm installs the dependencies from this checkout. */
export async function installPackage(): Promise<void> {
  const [copy, folder] = [otherCheckout(), fileOn(laptop, 'root/npm')];
  try {
    mkdirSync(folder);
    execFileSync('npm', ['pack', '--offline', '--pack-destination', folder], { cwd: copy, stdio: 'pipe' });
  } finally {
    rmSync(copy, { recursive: true });
  }
  const own = [`node-linux-${process.arch}`, `@lydell/node-pty-linux-${process.arch}`];
  const packages = [
    `./${readdirSync(folder)[0]}`,
    ...own.map((name) => join(checkout, 'node_modules', name)),
  ];
  const install = `npm install --offline --no-audit --install-links ${packages.join(' ')}`;
  await rig.must(
    laptop,
    `cd npm; PATH=${process.env['PATH']} ${install} && ln -sf $PWD/node_modules/.bin/skep /usr/local/bin/`,
  );
}

/** Runs the command in a terminal and answers its prompts. Also authorises the new key on nas, as a user would. */
async function backUpTo(notes: Notes, command: string): Promise<void> {
  const shows = (text: string) =>
    eventually(text, async () => {
      const screen = readFileSync(fileOn(laptop, 'root/shop/screen'), 'utf8');
      if (!screen.includes(text)) throw new Error(screen);
      return screen;
    });
  const answer = async (question: string, line: string): Promise<void> => {
    await shows(question);
    await rig.must(laptop, `printf '${line}\\r' > shop/keys`);
  };
  const talk = async (): Promise<void> => {
    await answer('Do the fingerprints match?', 'y');
    await authorise(/restrict ssh-ed25519 \S+/.exec(await shows('Press Enter'))?.[0] ?? '');
    await answer('Press Enter', '');
    await answer('Back up the cluster', 'y');
    for (const question of ['New passphrase', 'Confirm passphrase'])
      await answer(question, 'five or more random words');
  };
  const [said] = await Promise.all([
    type(notes, `mkfifo keys; script -qefc '${command}' screen <>keys`),
    talk(),
  ]);
  notes.holds(
    'the first backup holds the store and the volume',
    said.includes('contains the cluster state, 1 volume'),
    said,
  );
}

async function follow(notes: Notes, command: string): Promise<unknown> {
  if (command.startsWith('skep backup to')) return backUpTo(notes, command);
  if (command.startsWith('skep up')) {
    await loadImages();
    await type(notes, usePebble);
  }
  // A user would also have to wait for the certificate.
  if (command.startsWith('curl ')) return eventually(command, () => type(notes, command));
  return type(notes, command);
}

async function checkRestore(notes: Notes): Promise<void> {
  const sql = (text: string) => type(notes, `skep exec shop_db -- psql -U postgres -Atc '${text}'`);
  await sql('CREATE TABLE orders AS SELECT 81 AS id');
  await type(notes, 'skep backup now');
  await sql('DROP TABLE orders');
  await type(notes, 'skep volume restore shop/data --yes');
  const found = await eventually('db answers', () => sql('SELECT id FROM orders'));
  notes.holds('a restore from nas brings a dropped table back', found.trim() === '81', found);
}
