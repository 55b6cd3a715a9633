/** Scenario 180: everyday operations on a mirrored database, on bare hosts in a mesh behind ufw. */
import { writeFileSync } from 'node:fs';
import { hostCluster } from '../../kit/host-cluster.ts';
import { databaseFile, MirroredShop, postgresImage } from '../../kit/mirror/database.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { loadImage } from '../hosts/images.ts';
import { attempt, laptop, type } from '../hosts/laptop.ts';
import { fileOn, must, rig, shell, usualRig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { enableFirewall } from '../rented/hosts.ts';
import { addSshViewer, allowReboot, hosts, makeHosts } from '../upkeep/world.ts';

export const mirrorOperations: Playable = {
  id: 180,
  name: 'mirror-operations',
  fault:
    'An existing PostgreSQL gets a mirror, in a mesh behind ufw. Then agent restarts, an update, a task, a reboot, a drain, a power cut, a restore, a data rollback and a firewall flush',
  outcome:
    'Enabling the mirror restarts the database once. It is protected after each step, and no confirmed row is lost',
  packages: ['postgresql-client'],
  // The scenario disables failover with a command, while the Compose file still asks for it.
  expectedNoise: /app\.unprotected: .* shop\/data has a standby copy, but no automatic failover/,
  async play(notes) {
    await makeHosts(hosts.length);
    await Promise.all(hosts.map((host) => enableFirewall(host, 'ufw')));
    await type(notes, 'skep host add root@h1 root@h2 root@h3 --yes --mesh');
    await loadImage('postgres', hosts);

    const shop = new MirroredShop(
      usualRig,
      hostCluster({ rig: usualRig, hosts, servers: 3, program: ['skep'] }),
    );
    for (const step of [enable, restartAgents, update, switchHosts, replaceData, disable, flushFirewall])
      await step(notes, shop);
  },
};

const startedAt = ({ ledger }: MirroredShop): Promise<string> =>
  ledger.sql('select pg_postmaster_start_time()');

async function checkProtected(notes: Notes, shop: MirroredShop, after: string, since = 0): Promise<void> {
  await shop.ledger.nextCommit();
  await shop.protected();
  const { confirmed, missing } = await shop.ledger.audit(since);
  notes.count(`rows missing of ${confirmed} after ${after}`, missing, 0);
}

export async function enable(notes: Notes, shop: MirroredShop): Promise<void> {
  writeFileSync(fileOn(laptop, 'root/compose.yaml'), databaseFile('off'));
  await type(notes, 'skep up --yes');
  await shop.ledger.start();

  writeFileSync(fileOn(laptop, 'root/compose.yaml'), databaseFile('15m'));
  await shop.ledger.sql('create role hasty; alter role hasty set synchronous_commit = off');
  const { output } = await attempt(notes, 'skep up --plan');
  notes.holds('the plan falls back to copies', /periodic\s+copies.*synchronous_commit/s.test(output), output);

  await shop.ledger.sql('drop role hasty');
  await type(notes, 'skep up --yes');
  await checkProtected(notes, shop, 'enabling the mirror');
  const starts = (await must(laptop, 'skep logs shop_db --since 1h')).match(
    /ready to accept connections/g,
  )?.length;
  notes.holds('the database restarted once', starts === 2, `${starts} starts`);

  await addSshViewer();
  for (const command of ['status', 'why shop_db', 'volume show shop/data']) {
    const { output: shown } = await attempt(notes, `skep ${command} --context viewer`);
    notes.holds(
      `${command} shows the mirror`,
      /primary on h\d, mirror on h\d, lag/.test(shown.replaceAll(/\s+/g, ' ')),
    );
  }
}

export async function restartAgents(notes: Notes, shop: MirroredShop): Promise<void> {
  const stream = () => shop.ledger.sql("select pid from pg_stat_replication where sync_state = 'sync'");
  const [before, { primary, mirror, epoch }] = [await stream(), await shop.protected()];

  await must(mirror, 'systemctl restart skep');
  await shop.cluster.settled();
  await must(primary, 'systemctl stop skep; sleep 40');
  await shop.ledger.nextCommit();
  await must(primary, 'systemctl start skep');
  await shop.cluster.settled();

  notes.holds('replication is not interrupted', before !== '' && (await stream()) === before);
  notes.holds('a stopped agent causes no failover', (await shop.protected()).epoch === epoch);
}

export async function update(notes: Notes, shop: MirroredShop): Promise<void> {
  const follower = async () => (await shop.volume()).mirror?.pairedWith;
  const before = await follower();
  for (const host of hosts) await must(host, `docker tag ${postgresImage} skep-test/postgres:2`);
  await type(notes, "sed -i 's/postgres:1/postgres:2/' compose.yaml && skep up --yes");
  await checkProtected(notes, shop, 'an update');

  const image = await must(
    (await shop.protected()).mirror,
    "docker ps --filter label=skep.guid=mirror --format '{{.Image}}'",
  );
  notes.holds(
    'the same mirror runs the new image',
    image.includes('postgres:2') && (await follower()) === before,
    image,
  );

  await type(notes, 'skep task run --like shop_db -- true');
  await checkProtected(notes, shop, 'a task');
  notes.holds('a task with write access resets the mirror', (await follower()) !== before);
}

export async function switchHosts(notes: Notes, shop: MirroredShop): Promise<void> {
  await allowReboot(true);
  const rebooted = await shop.protected();
  await type(notes, `skep host reboot ${rebooted.primary} --yes`);
  await checkProtected(notes, shop, 'a reboot');

  const drained = await shop.protected();
  notes.holds(
    'a reboot swaps the roles',
    drained.primary === rebooted.mirror && drained.mirror === rebooted.primary,
  );
  await type(notes, `skep host drain ${drained.primary}`);
  await shop.waitFor(
    'the mirror leaves too',
    ({ home, failsOverTo = drained.primary }) => ![home, failsOverTo].includes(drained.primary),
  );
  await type(notes, `skep host undrain ${drained.primary}`);
  await checkProtected(notes, shop, 'a drain');
  notes.count(
    'old copies after two switchovers',
    (await shop.volume()).sets.filter(({ kind }) => kind === 'aside').length,
    0,
  );

  const { primary } = await shop.protected();
  await must(primary, 'sync -f /var/lib/docker');
  await rig('kill', primary, '--drop-writes');
  await shop.ledger.nextCommit();
  await attempt(notes, 'skep status');
  await rig('start', primary);
  await shop.cluster.settled();
  await checkProtected(notes, shop, 'a power cut');
}

export async function replaceData(notes: Notes, shop: MirroredShop): Promise<void> {
  const hasTable = async () => (await shop.ledger.sql("select to_regclass('later')")) !== '';
  await type(notes, 'skep volume backup-config shop/data --to /var/backups/skep/data --yes');
  await type(notes, 'skep volume backup shop/data');
  await shop.ledger.sql('create table later ()');

  await type(notes, 'skep volume restore shop/data --yes');
  await checkProtected(notes, shop, 'a restore', Date.now());
  const replaced = (await shop.volume()).epoch - 1;
  await type(notes, `skep volume move shop/data ${(await shop.protected()).mirror} --yes`);
  notes.holds('the mirror had the restored data', !(await hasTable()));

  await type(notes, `skep volume use shop/data ${replaced} --yes`);
  await checkProtected(notes, shop, 'a data rollback', Date.now());
  notes.holds('the earlier data is back', await hasTable());
}

export async function disable(notes: Notes, shop: MirroredShop): Promise<void> {
  const before = await startedAt(shop);
  await type(notes, 'skep volume failover shop/data off && sleep 15');
  await shop.ledger.nextCommit();
  notes.holds('disabling the mirror needs no restart', (await startedAt(shop)) === before);

  for (const host of hosts) {
    const { stdout } = await shell(
      host,
      'docker ps -aq --filter label=skep.guid=mirror; systemctl is-active skep-mirror | grep -x active',
    );
    notes.holds(`${host} runs no follower or tunnel`, stdout === '', stdout);
  }
}

/** Without a mirror, the database can only restart on its own host. */
export async function flushFirewall(notes: Notes, shop: MirroredShop): Promise<void> {
  const [{ home = '' }, before] = [await shop.volume(), await startedAt(shop)];
  await must(home, 'nft flush ruleset');
  await eventually("Docker's rules are back", () =>
    must(home, 'sleep 1; iptables -t nat -S DOCKER && docker info'),
  );
  notes.holds('the database survives the restart of Docker', (await startedAt(shop)) === before);

  await must(home, 'docker kill $(docker ps -q --filter label=skep.guid=shop_db)');
  notes.holds('it restarts after a crash', (await startedAt(shop)) !== before);
}
