/** Scenario 173: every recipe of the database and recovery guides, on a migrated application with failover. */
import { readFileSync } from 'node:fs';
import { waitForProtection } from '../app-failover/cluster.ts';
import type { Playable } from '../definition.ts';
import { poll } from '../failover/shop.ts';
import { blocksOf } from '../getting-started/page.ts';
import { imageOf } from '../hosts/images.ts';
import { attempt, laptop, type } from '../hosts/laptop.ts';
import { must, rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { addFailover, checkShop, migrate, placeOrder, startUnderCompose, visit } from './migrated-shop.ts';
import { commandsOf, follow, readWithoutSkep } from './rows.ts';
import { loseLaptop } from './shop.ts';

export const guideRecipes: Playable = {
  id: 173,
  name: 'guide-recipes',
  fault:
    'Every recipe for [databases](../guides/databases.md) and [disaster recovery](../guides/disaster-recovery.md), on a migrated application with failover',
  outcome: 'After each recipe, the application has its rows and uploads',
  packages: ['jq'],
  // The last recipe restores the cluster onto two hosts.
  expectedNoise: /volume\.unprotected: .* fewer than three servers/,
  async play(notes) {
    await startUnderCompose(notes);
    await migrate(notes);
    await addFailover(notes);

    await followDatabaseGuide(notes);
    await restoreParts(notes);
    await drill(notes);
    await loseHost(notes);
    await restoreState(notes);
    await loseQuorum(notes);
    await loseCluster(notes);
  },
};

const readGuide = (name: string): string =>
  readFileSync(new URL(`../../../docs/guides/${name}.md`, import.meta.url), 'utf8');

const psql = (service: string, text: string): Promise<string> =>
  must(laptop, `skep exec ${service} -- psql -U postgres -Atc '${text}'`);

/** Debian has one major version of PostgreSQL, so the upgrade goes to the same one, labelled as a later version. */
async function followDatabaseGuide(notes: Notes): Promise<void> {
  const [dump = '', staging = '', upgrade = '', back = ''] = blocksOf('sh', readGuide('databases'));
  const run = async (block: string): Promise<void> => {
    for (const command of block.trim().split('\n')) await type(notes, command);
  };

  await run(dump);
  notes.holds('the dump has the tables', (await must(laptop, 'cat dump.sql')).includes('public.orders'));
  await run(staging);
  notes.holds('staging has the order', (await psql('staging_db', 'TABLE orders')) === '1\n');
  await type(notes, 'skep down staging --yes');

  const image = 'skep-test/postgres:next';
  const container = `$(docker create ${imageOf('postgres')})`;
  await must('h1', `docker commit -c 'ENV PG_MAJOR=99' ${container} ${image} && skep image push ${image}`);
  await type(notes, `sed -i.old '/^  db:/,$s|${imageOf('postgres')}|${image}|' compose.yaml`);
  const { code, output } = await attempt(notes, 'skep up --yes');
  notes.holds('changing only the image is refused', code === 4 && output.includes('--upgrade-postgres'));
  await run(upgrade);
  await checkShop(notes, 'h1', 'after the upgrade', 1);
  await waitForProtection();

  await run(back);
  await type(notes, 'mv compose.yaml.old compose.yaml');
  await checkShop(notes, 'h1', 'after going back', 1);
  await waitForProtection();
}

async function restoreParts(notes: Notes): Promise<void> {
  await type(notes, 'skep backup');
  const beforeMistakes = new Date().toISOString();
  await type(notes, 'skep exec shop_web -- rm /srv/uploads/2026/a.pdf');
  await psql('shop_db', 'DELETE FROM coupons WHERE id > 1');
  await placeOrder('h1');
  await follow(notes, 'Restore a file');
  await follow(notes, 'Restore a table', beforeMistakes);
  await checkShop(notes, 'h1', 'after restoring a file and a table', 2);

  await type(notes, 'skep down wiki --forget --yes && skep volume rm wiki/pages.folder --yes');
  await follow(notes, 'Restore an application', beforeMistakes);
  notes.holds('the wiki is back', (await visit('h1', 8081, '/')) === 'welcome');
  await waitForProtection();
  await type(notes, 'skep backup now');
}

async function drill(notes: Notes): Promise<void> {
  const outputs: string[] = [];
  for (const { command } of commandsOf('Test a full restore')) outputs.push(await type(notes, command));
  notes.holds('the drill has the orders', outputs[1]?.trim() === '2', outputs[1]);
}

/** The volumes fail over by themselves, so the guide's restore would only discard the latest order. */
async function loseHost(notes: Notes): Promise<void> {
  await placeOrder('h1');
  await type(notes, 'skep volume standby shop/uploads --now');
  await waitForProtection();
  await rig('kill', 'h1');
  await checkShop(notes, 'h2', 'after the failover', 3);

  const [restore, ...others] = commandsOf('Replace a failed host').map(({ command }) => command);
  const { code, output } = await attempt(notes, restore ?? '');
  notes.holds('the restore is refused', code === 4 && output.includes('has already been recovered'));
  for (const command of others) await type(notes, command);
  await checkShop(notes, 'h2', 'after replacing a host', 3);
  await waitForProtection('h2');
}

async function restoreState(notes: Notes): Promise<void> {
  await must('h2', 'skep backup save state.skep-backup');
  await placeOrder('h2');

  const block = blocksOf('sh', readGuide('disaster-recovery')).find((text) => text.includes('restore FILE'));
  let output = '';
  for (const line of block?.trim().split('\n') ?? [])
    for (const host of line.includes('every server') ? ['h2', 'h3', 'h4'] : ['h2'])
      output += await type(notes, line.replace('FILE', 'state.skep-backup --yes'), host);

  // The printed commands include a comment that says how to edit the configuration.
  const printed = /one host at a time:\n((?: {2}.*\n)+)/.exec(output)?.[1] ?? 'false';
  const rejoin = printed.replace(/# in (\S+): +(join: .*)/, "sed -i 's/^join: .*/$2/' $1");
  for (const host of ['h3', 'h4']) {
    await type(notes, `set -e\n${rejoin}`, host);
    await poll(`${host} is a server`, () =>
      must('h2', `skep status | grep -E '^ +${host} +(leader|follower)'`),
    );
  }
  await checkShop(notes, 'h2', 'after restoring the cluster state', 4);
  await waitForProtection('h2');
}

async function loseQuorum(notes: Notes): Promise<void> {
  await type(notes, 'skep app move shop h2 --yes && skep app move wiki h3 --yes && skep backup now');
  await Promise.all([rig('kill', 'h3'), rig('kill', 'h4')]);

  for (const { host, command } of commandsOf('Recover from loss of quorum')) {
    await type(notes, command, host);
    if (command !== 'systemctl start skep') continue;
    await poll('h2 is ready', () => must(host, "skep hosts | grep -E '^h2 +ready'"));
    await type(notes, 'skep volume restore wiki/pages.folder --host h2 --yes');
  }
  await placeOrder('h2');
  await checkShop(notes, 'h2', 'after the loss of quorum', 5);
  await type(notes, 'skep backup now');
}

async function loseCluster(notes: Notes): Promise<void> {
  await rig('kill', 'h2');
  await loseLaptop(['passphrase', 'backup-key']);
  await follow(notes, 'Restore the whole cluster');
  await checkShop(notes, 'h5', 'on new hosts', 5);
  notes.holds('the wiki runs on new hosts', (await visit('h5', 8081, '/')) === 'welcome');
  await readWithoutSkep(notes);
}
