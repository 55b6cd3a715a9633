/** Scenarios 171 and 172: the first sections of the recovery guide, and the database guide. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { testImage } from '../../kit/e2e-cluster.ts';
import { checkout } from '../../kit/install/install.ts';
import type { Playable } from '../definition.ts';
import { addHosts, attempt, laptop, type, useCheckout } from '../hosts/laptop.ts';
import { addressOf, must } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { enableFirewall } from '../rented/hosts.ts';
import { useRelease } from '../upkeep/last-release.ts';
import { makeHosts } from '../upkeep/world.ts';
import { backUpOverSftp, commandsOf } from './rows.ts';
import { giveNames } from './shop.ts';
import { deployShopAndWiki, sql, whileTakingOrders } from './small-shop.ts';

const nas = 'h2';

export const smallRestores: Playable = {
  id: 171,
  name: 'small-restores',
  fault:
    'An upload, a table and an application are deleted while a shop takes orders. The SFTP target limits connections',
  outcome:
    'They return with one, four and one commands, and no order fails. The commands in the [database guide](../guides/databases.md) work',
  headline: /orders, failed/,
  async play(notes) {
    await makeHosts(3);
    await install(notes);
    await enableFirewall(nas, 'ufw');
    await backUpOverSftp(notes, nas);

    await whileTakingOrders(notes, async () => {
      await restoreAll(notes);
      await restoreInPlace(notes);
    });
    await followDatabaseGuide(notes);
    await restoreBesideLiveCluster(notes);
  },
};

export const smallRestoresFromRelease: Playable = {
  id: 172,
  name: 'small-restores-from-release',
  fault:
    'An upload, a table and an application are deleted after three upgrades, and the only backup is from 0.3.0',
  outcome: 'They return with one, four and one commands, and no order fails',
  headline: /orders, failed/,
  packages: ['git'],
  async play(notes) {
    await makeHosts(2);
    await useRelease('03816a2f');
    await install(notes);
    await backUpOverSftp(notes, nas);

    await useCheckout();
    const { output } = await attempt(notes, 'skep upgrade --yes');
    notes.holds('the upgrade refuses to skip releases', output.includes('cannot skip a release'), output);
    for (const commit of ['748b24ae', 'e526043b1']) {
      await useRelease(commit);
      await type(notes, 'skep upgrade --yes');
    }

    await useCheckout();
    await type(notes, 'skep upgrade --yes');
    await whileTakingOrders(notes, () => restoreAll(notes));
  },
};

async function install(notes: Notes): Promise<void> {
  giveNames([laptop, 'h1'], { nas });
  await addHosts(notes, ['h1']);
  await deployShopAndWiki(notes);
}

async function followSection(notes: Notes, heading: string, commandsMax: number): Promise<void> {
  const commands = commandsOf(heading);
  notes.count(`commands in "${heading}"`, commands.length, commandsMax);
  for (const { command } of commands) {
    if (command.includes('skep down')) await checkIsolation(notes);
    const output = await type(notes, command);
    if (command.includes('skep restore'))
      notes.holds('no image is reported missing', !output.includes('no reachable host'));
  }
}

async function checkIsolation(notes: Notes): Promise<void> {
  const greeting = async (service: string) =>
    (await attempt(notes, `skep exec ${service} -- sh -c 'echo | timeout 5 nc ${addressOf(nas)} 22'`, 'h1'))
      .output;
  notes.holds(
    'only the live service has outbound access',
    (await greeting('shop_web')).includes('SSH-') && !(await greeting('rescue_web')).includes('SSH-'),
  );
}

const readWiki = () => must('h1', 'skep exec wiki_web -- cat /pages/log /run/secrets/word');

async function restoreAll(notes: Notes): Promise<void> {
  await must('h1', 'skep exec shop_web -- rm /srv/uploads/2026/a.pdf');
  await followSection(notes, 'Restore a file', 1);
  const upload = await must(
    'h1',
    "skep exec shop_web -- sh -c 'cd /srv/uploads/2026; cat a.pdf; stat -c %u a.pdf'",
  );
  notes.holds('the upload is back with its owner', upload === 'invoice\n33\n', upload);

  await sql('DELETE FROM coupons WHERE id > 1');
  await followSection(notes, 'Restore a table', 4);
  notes.holds('the table is back', (await sql('SELECT count(*) FROM coupons')) === '100');

  const before = await readWiki();
  await type(notes, 'skep down wiki --forget --yes && skep volume rm wiki/pages --yes', 'h1');
  const plan = await attempt(notes, 'cd wiki && skep up --plan');
  notes.holds(
    'skep up warns that the volume has a backup',
    plan.output.includes('skep volume restore wiki/pages'),
  );
  await must('h1', `docker rmi -f $(docker images -q ${testImage.split(':')[0]} | sort -u)`);
  await followSection(notes, 'Restore an application', 1);
  const after = await readWiki();
  notes.holds(
    'the data and the secret are back, and the migration ran only once',
    after === before,
    `${before} → ${after}`,
  );
}

async function restoreInPlace(notes: Notes): Promise<void> {
  const before = await readWiki();
  await type(
    notes,
    "cd wiki && echo second-word >word && sed -i 's/migration 1/migration 2/' compose.yaml && skep up --yes",
  );

  const output = await type(notes, 'skep restore wiki --at now --yes', 'h1');
  notes.holds('the plan lists the secret that it reverts', /revert .*: wiki_word/.test(output));
  notes.holds('the earlier version runs on the earlier data', (await readWiki()) === before);
  notes.holds(
    'the replaced data is kept',
    (await must('h1', 'skep volume get wiki/pages@2 /log -')).includes('migration 2'),
  );
}

/** Debian has one major version of PostgreSQL, so the upgrade changes only the volume. */
async function followDatabaseGuide(notes: Notes): Promise<void> {
  const guide = readFileSync(join(checkout, 'docs/guides/databases.md'), 'utf8');
  const orders = await sql('SELECT count(*) FROM orders');
  for (const [, language, block = ''] of guide.matchAll(/^```(\w+)\n([^]*?)\n```/gm)) {
    const commands = language === 'sh' ? block.split('\n') : ["sed -i 's/data:/data17:/' compose.yaml"];
    for (const command of commands) await type(notes, command);
  }

  notes.holds(
    'the dump has the tables',
    (await must(laptop, 'cat dump.sql')).includes('CREATE TABLE public.orders'),
  );
  for (const application of ['staging', 'shop'])
    notes.holds(
      `${application} has every order`,
      (await sql('SELECT count(*) FROM orders', application)) === orders,
    );
}

async function restoreBesideLiveCluster(notes: Notes): Promise<void> {
  await enableFirewall('h1', 'ufw');
  const source = `sftp:bak@${addressOf(nas)}:/srv/backups/shop --ssh-key backup-key --host-key nas.pub --passphrase-file passphrase`;
  const restore = `XDG_CONFIG_HOME=/tmp/no-context skep host add --restore ${source} --plan root@h3`;

  const { code, output } = await attempt(notes, restore);
  notes.holds(
    'a cluster restore notices the live cluster behind ufw',
    code === 4 && output.includes('behind a firewall'),
  );
  await type(notes, `${restore} --old-hosts-gone`);
}
