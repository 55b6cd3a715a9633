/** A released cluster with a recovery group and a mirror is upgraded, rolled back and upgraded again, and fails over. */
import { writeFileSync } from 'node:fs';
import { testImage } from '../../kit/e2e-cluster.ts';
import { hostCluster } from '../../kit/host-cluster.ts';
import { databaseFile, MirroredShop } from '../../kit/mirror/database.ts';
import type { Playable } from '../definition.ts';
import { listVolumes, poll, waitUntilProtected } from '../failover/shop.ts';
import { loadImage, loadTestImage } from '../hosts/images.ts';
import { addHosts, laptop, packNextVersion, type, useCheckout } from '../hosts/laptop.ts';
import { nextVersion } from '../hosts/releases.ts';
import { fileOn, must, rig, usualRig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { agentVersion, useRelease } from './last-release.ts';
import { containers, hosts, makeHosts } from './world.ts';

/** Each service has a volume of the same name, with a standby copy. */
const services = ['uploads', 'pages'];
const steps = [...hosts, 'rollback', 'upgrade'];
const overrideFile = `services:
${services.map((name) => `  ${name}: {image: '${testImage}', command: sleep 100000, restart: always, volumes: ['${name}:/data']}`).join('\n')}
volumes: {${services.join()}}`;

export const protectedUpgrade: Playable = {
  id: 201,
  name: 'upgrade-with-failover',
  fault:
    'A cluster with a recovery group and a mirror is upgraded from the last release one host at a time, rolled back and upgraded again. Then a host loses power',
  outcome:
    'No step causes a fence or restart. All volumes fail over, with every commit and every synced file',
  packages: ['git', 'postgresql-client'],
  async play(notes) {
    await makeHosts(hosts.length);
    await useRelease(process.env['SKEP_RELEASED_COMMIT']);
    const shop = await deploy(notes);

    await changeReleases(notes, shop);
    await failOver(notes, shop);
  },
};

async function deploy(notes: Notes): Promise<MirroredShop> {
  await addHosts(notes, hosts);
  await loadImage('postgres', hosts);
  await loadTestImage(hosts);

  writeFileSync(fileOn(laptop, 'root/compose.yaml'), databaseFile('5m'));
  writeFileSync(fileOn(laptop, 'root/compose.override.yaml'), overrideFile);
  for (const name of ['data', ...services]) await type(notes, `skep volume add shop/${name} --host h1`);
  await type(notes, 'skep up --yes');

  const shop = new MirroredShop(
    usualRig,
    hostCluster({ rig: usualRig, hosts, servers: 3, program: ['skep'] }),
  );
  await shop.protected();
  await waitUntilProtected();
  await shop.ledger.start();
  return shop;
}

async function changeReleases(notes: Notes, shop: MirroredShop): Promise<void> {
  const released = await agentVersion('h1');
  const release = await packNextVersion(notes);
  const before = await containers(hosts);
  const since = Math.floor(Date.now() / 1_000);

  const checkStep = async (step: string, changed: readonly string[], wanted: string): Promise<void> => {
    for (const host of changed) notes.holds(`${host} runs ${wanted}`, (await agentVersion(host)) === wanted);
    await writeAndSync(notes, shop, step);
    const after = await containers(hosts);
    notes.holds(`the same containers run after step ${step}`, after === before, `${before} → ${after}`);
  };

  // In this order, the volumes' host runs with both a newer and an older peer.
  for (const host of ['h2', 'h1', 'h3']) {
    await must(laptop, `scp -q ${release} ${host}:next.run`);
    await type(notes, 'skep upgrade next.run --local --yes', host);
    await checkStep(host, [host], nextVersion);
  }
  await useCheckout();
  await type(notes, `skep upgrade ${release} --rollback --yes`);
  await checkStep('rollback', hosts, released);
  await type(notes, `skep upgrade ${release} --yes`);
  await checkStep('upgrade', hosts, nextVersion);

  const logs = await Promise.all(hosts.map((host) => must(host, `journalctl -u skep -o cat -S @${since}`)));
  notes.count('fences during the upgrades', logs.join().match(/"failover\.fenced"/g)?.length ?? 0, 0);
}

/** Writes a file named after the step to each volume, and waits until everything is protected again. */
async function writeAndSync(notes: Notes, shop: MirroredShop, step: string): Promise<void> {
  await shop.cluster.settled();
  for (const name of services)
    await type(
      notes,
      `skep exec shop_${name} -- touch /data/${step} && skep volume standby shop/${name} --now`,
    );
  await shop.ledger.nextCommit();
  await shop.protected();
  await waitUntilProtected();
  await type(notes, 'skep volumes');

  // A running sync may already have replaced one of the copies.
  const volumes = await poll('no sync runs', async () => {
    const listed = await listVolumes();
    if (listed.some(({ job }) => job !== undefined)) throw new Error('a volume has a job');
    return listed;
  });
  const groups = volumes.flatMap(({ sets }) =>
    sets.flatMap(({ kind, recoveryGroup }) => (kind === 'standby' ? (recoveryGroup ?? []) : [])),
  );
  const isOneGroup = groups.length === services.length && new Set(groups).size === 1;
  notes.holds(`the standby copies are one recovery group after step ${step}`, isOneGroup, groups.join());
}

async function failOver(notes: Notes, shop: MirroredShop): Promise<void> {
  await rig('kill', 'h1');

  for (const name of services) {
    const files = await poll(`${name} fails over`, () => must('h2', `skep exec shop_${name} -- ls /data`));
    notes.holds(`${name} has the files from each step`, files.trim() === steps.join('\n'), files);
  }
  await shop.ledger.nextCommit();
  const { confirmed, missing } = await shop.ledger.audit(0);
  notes.count(`rows missing of ${confirmed}`, missing, 0);

  await rig('start', 'h1');
  await waitUntilProtected();
}
