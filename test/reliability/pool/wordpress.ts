/** Takes WordPress with a large, busy database from ext4 into storage pools, and then relies on them. */

import { writeFileSync } from 'node:fs';
import { standbyHostOf } from '../../../src/model/volume.ts';
import { waitForProtection } from '../app-failover/cluster.ts';
import { Application } from '../apps/application.ts';
import type { Playable } from '../definition.ts';
import { listVolumes, poll } from '../failover/shop.ts';
import { addHosts, laptop, type } from '../hosts/laptop.ts';
import { fileOn, must, poolRig, powerCutAt, rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { hosts, makeHosts } from '../upkeep/world.ts';

const volume = 'wordpress/db';
/** Two rows fill one page of 16 KB. */
const archiveRows = 2 ** 18;
const maxLossMs = 15 * 60_000;

const sql = (notes: Notes, statements: string): Promise<string> =>
  type(notes, `skep exec wordpress_db -- mariadb -uroot wordpress -Ne '${statements}'`);

async function showDatabase() {
  const found = (await listVolumes(laptop)).find(({ text }) => text === volume);
  if (found === undefined) throw new Error(`${volume} is missing`);
  return found;
}

export const wordpressInPool: Playable = {
  id: 237,
  name: 'pool-wordpress',
  fault:
    'WordPress with a busy 2 GB MariaDB moves from ext4 into a storage pool, and is then rebooted, backed up, rolled back and failed over',
  outcome: 'Sync and backup pauses shrink to a tenth or less, and only the failover loses writes',
  headline: /pause in the pool/,
  async play(notes) {
    await makeHosts(hosts.length, poolRig);
    await addHosts(notes, hosts);
    const blog = await deployLargeBlog(notes);
    await blog.startWriting();
    const onExt4 = await measurePauses(
      notes,
      blog,
      '--to /var/backups/skep/blog --schedule never --pause-limit 5m',
    );

    await waitForProtection();
    const { home = '', failsOverTo: standby = '', epoch } = await showDatabase();
    for (const host of [standby, home]) await type(notes, `skep host storage ${host} --size 10G --yes`);
    await checkWrites(notes, blog, 'the conversion');
    const copies = (await listVolumes()).flatMap(({ sets }) => sets);
    notes.holds(
      'the standby copies are intact',
      copies.length > 0 && copies.every(({ damage }) => damage === undefined),
    );

    await blog.startWriting();
    for (const host of [home, standby])
      await type(notes, `skep host storage ${host} --delete-originals --yes`);
    await type(notes, `skep host reboot ${home} --yes`);
    notes.count('failovers during the conversion and reboot', (await showDatabase()).epoch - epoch, 0);
    notes.holds('the standby copy stays in its pool', standbyHostOf(await showDatabase()) === standby);

    const inPool = await measurePauses(notes, blog);
    for (const kind of ['sync', 'backup'] as const)
      notes.time(`${kind} pause in the pool`, inPool[kind], Math.floor(onExt4[kind] / 10));
    await checkWrites(notes, blog, 'the reboot and backups');

    await rollBackBadUpdate(notes, blog);
    await failOver(notes, blog, home);
  },
};

export async function deployLargeBlog(notes: Notes): Promise<Application> {
  const blog = new Application('wordpress');
  await blog.prepare();
  await must(laptop, `sed -i 's/^FAILOVER=.*/FAILOVER=${maxLossMs / 60_000}m/' wordpress/.env`);
  await blog.deploy(notes);
  for (const { text } of await listVolumes())
    await type(notes, `skep volume standby ${text} --pause-limit 5m --yes`);

  // The trigger makes every post change the large table, so that each sync has to read it.
  await sql(
    notes,
    `create table archive (id int primary key, views int, body varbinary(7000));
    insert into archive select seq, 0, repeat(random_bytes(1000), 7) from seq_1_to_${archiveRows};
    create trigger count_views after insert on wp_posts for each row
      update archive set views = views + 1 where id = new.ID * 7919 % ${archiveRows} + 1`,
  );
  const { home = '', folder } = await showDatabase();
  notes.count('MB in the database', Number.parseInt(await must(home, `du -sm ${folder}`), 10), 2_048, true);
  return blog;
}

/** Returns how long the command took. */
export async function runWhenIdle(notes: Notes, command: string): Promise<number> {
  await poll('no job is running', async () => {
    if ((await listVolumes(laptop)).some(({ job }) => job !== undefined)) throw new Error('a volume is busy');
  });

  const startedAt = Date.now();
  await type(notes, command);
  const tookMs = Date.now() - startedAt;
  notes.say(`took ${Math.round(tookMs / 1_000)} s`);
  return tookMs;
}

async function measurePauses(
  notes: Notes,
  blog: Application,
  backupFlags = '',
): Promise<{ sync: number; backup: number }> {
  await blog.waitForWrites(Date.now());
  // Writes pages continuously, as a database under sustained load does.
  await sql(notes, 'set global innodb_max_dirty_pages_pct = 0');

  await runWhenIdle(notes, `skep volume standby ${volume} --now`);
  const { standby } = await showDatabase();
  const sync = (standby ? standby.pause?.ms : undefined) ?? Number.NaN;

  // The first backup prints the repository's password.
  const command = backupFlags === '' ? 'backup' : 'backup-config';
  await runWhenIdle(notes, `skep volume ${command} ${volume} ${backupFlags} >/dev/null`);
  const backup = (await showDatabase()).backup?.last?.pauseMs ?? Number.NaN;

  notes.say(`the sync paused for ${sync} ms, and the backup for ${backup} ms`);
  return { sync, backup };
}

/** Stops the client once it can write again. */
async function checkWrites(notes: Notes, blog: Application, after: string): Promise<void> {
  await blog.waitForWrites(Date.now());
  await blog.stopWriting();

  const { kept, lost, violations } = await blog.check();
  notes.count(`of ${kept.length + lost.length} writes, lost after ${after}`, lost.length, 0);
  notes.holds(`WordPress is consistent after ${after}`, violations.length === 0, violations.join('; '));

  const gaps = kept.map(({ confirmedAt }, at) => confirmedAt - (kept[at - 1]?.confirmedAt ?? confirmedAt));
  notes.say(`the longest time between two writes so far was ${Math.max(...gaps)} ms`);
}

async function rollBackBadUpdate(notes: Notes, blog: Application): Promise<void> {
  const override = { services: { db: { environment: { EDITION: 'second' } } } };
  writeFileSync(fileOn(laptop, 'root/wordpress/compose.override.yaml'), JSON.stringify(override));
  await runWhenIdle(notes, 'cd wordpress && skep up --yes');
  await poll('the update drops the posts', () => sql(notes, 'drop table wp_posts'));

  await runWhenIdle(notes, 'skep rollback wordpress --data --yes');
  await blog.startWriting();
  await checkWrites(notes, blog, 'the data rollback');
}

async function failOver(notes: Notes, blog: Application, home: string): Promise<void> {
  await blog.startWriting();
  const syncedAfter = await blog.waitForWrites(Date.now());
  await runWhenIdle(notes, `skep volume standby ${volume} --now`);
  await waitForProtection();

  await rig('kill', home, '--drop-writes');
  await blog.waitForWrites(Date.now());
  await blog.stopWriting();

  const { lost, violations } = await blog.check([powerCutAt(home)]);
  notes.count(
    'synced writes lost in the failover',
    lost.filter(({ confirmedAt }) => confirmedAt <= syncedAfter).length,
    0,
  );
  notes.holds('the data is from a single instant', violations.length === 0, violations.join('; '));

  // A warning about the busy cluster may precede the result.
  const count = await sql(notes, 'select count(*) from archive');
  notes.count('rows in the large table', Number(count.trim().split('\n').at(-1)), archiveRows, true);

  await rig('start', home);
  await waitForProtection();
}
