/** Row 81: the commands of docs/getting-started.md, typed on three bare hosts. The caller makes the release file. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { messageOf } from '../../../src/base/core/errors.ts';
import { eventually } from '../../kit/e2e-cluster.ts';
import { Notes } from '../notes.ts';
import type { Played } from '../session.ts';
import { commands, composeFile } from './page.ts';
import { authorise, fileOn, hostOf, makeWorld, rig, rootFile, usePebble } from './world.ts';

export const gettingStartedRow = {
  id: 81,
  fault: 'none: the commands of "Getting started" on three bare hosts',
};

export async function playGettingStarted(release: string): Promise<Played> {
  process.stderr.write(`\nrow ${gettingStartedRow.id}: ${gettingStartedRow.fault}\n`);
  const notes = new Notes();
  let failure: string | undefined;
  const interrupt = (): void => void rig.attempt(['down']);
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  try {
    await rig.run(['down']);
    await makeWorld(release);
    writeFileSync(fileOn('h1', 'root/compose.yaml'), composeFile);
    for (const { place, command } of commands)
      if (place !== 'checkout') await follow(notes, hostOf(place), command);
    await checkCluster(notes);
    await checkRestore(notes);
  } catch (error) {
    failure = messageOf(error);
    notes.say(`BROKE OFF ${failure}`);
  } finally {
    await rig.run(['down']);
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  }
  const seconds = Math.round((Date.now() - notes.startedAt) / 1_000);
  return { ...gettingStartedRow, seconds, figures: notes.figures, verdict: undefined, failure };
}

async function type(notes: Notes, host: string, command: string): Promise<string> {
  const line = `exec 2>&1; export CURL_CA_BUNDLE=${rootFile}; ${command}`;
  const { code, stdout } = await rig.shell(host, line, 600_000);
  notes.say(`${host}# ${command}\n${stdout.trimEnd()}`);
  if (code !== 0) throw new Error(`${command}: status ${code}: ${stdout.slice(-1_000)}`);
  return stdout;
}

/** The row itself does the work of scp and ssh-copy-id, which would ask for passwords. */
async function follow(notes: Notes, host: string, command: string): Promise<unknown> {
  const [, file, to] = /^scp (\S+) (host-.):$/.exec(command) ?? [];
  if (to !== undefined) return cpSync(fileOn(host, `root/${file}`), fileOn(hostOf(to), `root/${file}`));
  const [, key] = /^ssh-copy-id -i (\S+) bak@nas$/.exec(command) ?? [];
  if (key !== undefined) return authorise(readFileSync(fileOn(host, `root/${key}.pub`), 'utf8').trim());
  if (command.startsWith('skep up')) await type(notes, host, usePebble);
  // The reader waits for the certificate too.
  if (command.startsWith('curl ')) return eventually(command, 120_000, () => type(notes, host, command));
  return type(notes, host, command);
}

async function checkCluster(notes: Notes): Promise<void> {
  for (const host of ['h1', 'h2', 'h3']) {
    const ask = `curl -sS --resolve shop.example.com:443:${rig.addressOf(host)} https://shop.example.com`;
    const answer = await eventually(ask, 30_000, () => type(notes, 'h1', ask));
    notes.holds(`${host} serves web with the certificate of the CA`, answer === 'nginx', answer);
  }
  const dialled = await rig.shell('h1', `skep exec shop_web/0 -- sh -c 'nc -w 5 db 5432 </dev/null'`);
  notes.holds('web reaches db:5432', dialled.code === 0, dialled.stderr);
  const { servers, problems } = JSON.parse(await rig.must('h1', 'skep status -o json')) as {
    servers: { health: string }[];
    problems: string[];
  };
  const voters = servers.filter(({ health }) => health === 'leader' || health === 'follower');
  notes.count('servers that vote', voters.length, 3, true);
  notes.holds('skep status has no problems', problems.length === 0, problems.join('; '));
}

async function checkRestore(notes: Notes): Promise<void> {
  const sql = (text: string) => type(notes, 'h1', `skep exec shop_db -- psql -U postgres -Atc '${text}'`);
  await sql('CREATE TABLE orders AS SELECT 81 AS id');
  await type(notes, 'h1', 'skep volume backup shop/data');
  await sql('DROP TABLE orders');
  await type(notes, 'h1', 'skep volume restore shop/data --yes');
  const found = await eventually('db answers', 60_000, () => sql('SELECT id FROM orders'));
  notes.holds('a restore from nas brings a dropped table back', found.trim() === '81', found);
}
