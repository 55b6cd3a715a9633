/** The operations of the many-hosts scenario. Each does a fixed amount of work per host, and is run from h1. */
import { copyFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Status } from '../../../src/api/status/status-shapes.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';
import { bootHook } from '../hosts/install.ts';
import { type } from '../hosts/laptop.ts';
import { nextVersion, releaseFile } from '../hosts/releases.ts';
import { addressOf, clientAddress, fileOn, must, rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { containers, publicAddress, site, underLoad } from '../upkeep/world.ts';

type Hosts = readonly string[];

const tenthOf = (hosts: Hosts): number => Math.ceil(hosts.length / 10);
const failingOf = (hosts: Hosts): Hosts => hosts.slice(-Math.ceil(hosts.length / 6));
export const survivorsOf = (hosts: Hosts): Hosts => hosts.slice(0, -failingOf(hosts).length);
const run = (notes: Notes, command: string) => type(notes, command, 'h1');

const composeFile = (hosts: Hosts): string => `name: shop
services:
  web:
    image: \${IMAGE:-${testImage}}
    command: [sh, -c, 'httpd -p 80 -h /www; while sleep 2; do echo "tick $$HOSTNAME"; done']
    expose: [80]
    restart: always
    stop_grace_period: 0s
    deploy: {replicas: ${hosts.length}, update_config: {parallelism: ${tenthOf(hosts)}, delay: 0s, monitor: 0s}}
    x-skep: {routes: [${site}]}
`;

async function install(_notes: Notes, hosts: Hosts): Promise<void> {
  const release = releaseFile();
  const installOn = async (host: string, role?: string): Promise<void> => {
    copyFileSync(release, fileOn(host, 'root/skep.run'));
    writeFileSync(fileOn(host, 'etc/rig-boot.d/skep'), bootHook, { mode: 0o755 });
    if (role !== undefined) copyFileSync(fileOn('h1', `root/${role}.token`), fileOn(host, 'root/token'));

    const join = role === undefined ? '' : `${role} --join ${addressOf('h1')}:7400 --token-file token`;
    await must(host, `sh skep.run ${join} --advertise-addr ${addressOf(host)} && rm skep.run`);
  };

  await installOn('h1');
  await must(
    'h1',
    `skep token add --role server --uses 2 >both.token; skep token add --role cell --uses ${hosts.length} >cell.token`,
  );
  for (const host of hosts.slice(1, 3)) await installOn(host, 'both');

  const remaining = hosts.slice(3).values();
  const installRemaining = async (): Promise<void> => {
    for (const host of remaining) await installOn(host, 'cell');
  };
  await Promise.all([installRemaining(), installRemaining()]);
}

async function deploy(notes: Notes, hosts: Hosts): Promise<void> {
  writeFileSync(fileOn('h1', 'root/compose.yaml'), composeFile(hosts));
  await run(notes, `skep up --yes && skep address add ${publicAddress}`);

  const writer = "sh -c 'head -c 5000000 /dev/urandom >/data/file; sleep 1d'";
  await run(
    notes,
    `skep run files ${testImage} -n ${hosts.length / 3} --volume-each data:/data --stop-grace 0s -- ${writer}`,
  );
}

async function pushImage(notes: Notes, hosts: Hosts): Promise<void> {
  await must(
    'h1',
    `docker run --name build ${testImage} sh -c 'head -c 20000000 /dev/urandom >/blob' && docker commit build skep-test/web:2`,
  );
  await run(notes, 'skep image push skep-test/web:2 --all');
  for (const host of hosts) await must(host, 'docker image inspect skep-test/web:2');
}

const update = (notes: Notes): Promise<void> =>
  underLoad(notes, () => run(notes, 'IMAGE=skep-test/web:2 skep up --yes'));

async function followLogs(notes: Notes, hosts: Hosts): Promise<void> {
  const lines = await must('h1', 'timeout 20 skep logs -f --tail 0 shop_web; true');
  notes.count('instances in the followed logs', new Set(lines.match(/tick \S+/g)).size, hosts.length, true);
}

async function backUp(notes: Notes): Promise<void> {
  await must(
    'h1',
    "ssh-keygen -q -t ed25519 -N '' -f backup-key; echo five or more random words >passphrase",
  );
  copyFileSync(fileOn('h1', 'root/backup-key.pub'), fileOn('client', 'root/backup-key.pub'));
  await must(
    'client',
    `set -e; useradd -m -d /srv/backups -p '*' bak; install -D -o bak backup-key.pub /srv/backups/.ssh/authorized_keys
    mkdir -p /run/sshd; ssh-keygen -q -t ed25519 -N '' -f host-key; /usr/sbin/sshd -h /root/host-key`,
  );
  copyFileSync(fileOn('client', 'root/host-key.pub'), fileOn('h1', 'root/host-key.pub'));

  const login = '--ssh-key backup-key --host-key host-key.pub --passphrase-file passphrase';
  await run(
    notes,
    `skep backup to sftp:bak@${clientAddress}:/srv/backups/shop ${login} --schedule never --yes`,
  );
}

async function waitForCluster(present: Hosts, instances: number): Promise<void> {
  await eventually(`${instances} web instances run on ${present.length} hosts`, async () => {
    await sleep(2_000);
    const { cells } = JSON.parse(await must('h1', 'skep status -o json; true')) as Status;
    if (cells.present !== present.length) throw new Error(`${cells.present} hosts are present`);

    let running = 0;
    for (const host of present)
      running += Number(await must(host, 'docker ps -q -f label=skep.guid=shop_web | wc -l'));
    if (running !== instances) throw new Error(`${running} are running`);
  });
}

async function loseHosts(_notes: Notes, hosts: Hosts): Promise<void> {
  await Promise.all(failingOf(hosts).map((host) => rig('kill', host)));
  await waitForCluster(survivorsOf(hosts), hosts.length);
}

async function restartHosts(_notes: Notes, hosts: Hosts): Promise<void> {
  for (const host of failingOf(hosts)) await rig('start', host);
  await waitForCluster(hosts, hosts.length);
}

async function upgrade(notes: Notes, hosts: Hosts): Promise<void> {
  const survivors = survivorsOf(hosts);
  const before = await containers(survivors);
  copyFileSync(releaseFile(nextVersion), fileOn('h1', 'root/next.run'));
  await run(notes, 'skep upgrade next.run --cells 2 --yes');

  const cells = JSON.parse(await must('h1', 'skep hosts -o json')) as { presence: { version: string } }[];
  notes.count(
    'upgraded hosts',
    cells.filter(({ presence }) => presence.version === nextVersion).length,
    hosts.length,
    true,
  );
  notes.holds('the upgrade restarted no container', (await containers(survivors)) === before);
}

export const operations: Record<string, (notes: Notes, hosts: Hosts) => Promise<void>> = {
  installation: install,
  deployment: deploy,
  'image push': pushImage,
  update,
  logs: followLogs,
  backup: backUp,
  'host loss': loseHosts,
  'host return': restartHosts,
  upgrade,
};
