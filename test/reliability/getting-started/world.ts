/**
 * The guide's starting point: a laptop, and bare hosts with systemd and sshd. The fourth host doubles as `nas`. The
 * name server and CA (pebble) run on the laptop.
 */

import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../kit/wait.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { laptop } from '../hosts/laptop.ts';
import { fileOn, bareRig as rig } from '../hosts/rig.ts';
import { Notes } from '../notes.ts';
import { composeFile } from './page.ts';

const hosts = ['h1', 'h2', 'h3'];
const nas = 'h4';
const names = { 'host-a': 'h1', 'host-b': 'h2', 'host-c': 'h3', 'host-d': 'h4' };
const address = rig.addressOf(laptop);

/**
 * The only command that is not in the guide. It replaces Let's Encrypt with pebble, and enables ACME for the reserved
 * example.com.
 */
export const usePebble = `skep https set --directory https://${address}:14000/dir --ca /root/pebble.pem --acme-for example.com`;
/** The CA that signs the certificates of routes. */
const rootFile = '/root/pebble-root.pem';

/** Runs a command on the laptop, in the Compose file's directory. Returns its combined output. */
export async function type(notes: Notes, command: string, status = 0): Promise<string> {
  const line = `exec 2>&1; cd shop; export CURL_CA_BUNDLE=${rootFile}; ${command}`;
  const { code, stdout } = await rig.shell(laptop, line, 900_000);
  notes.say(`laptop$ ${command}\n${stdout.trimEnd()}`);
  if (code !== status) throw new Error(`${command}: status ${code}: ${stdout.slice(-1_000)}`);
  return stdout;
}

export async function makeWorld(): Promise<void> {
  // The first run also builds the hosts' base system.
  await rig.run(['up', '4'], 1_200_000);
  await rig.run(['weigh', '4']);
  await rig.must(nas, 'useradd -m -d /srv/backups -p "*" bak && install -d -o bak /srv/backups/.ssh');
  writeFileSync(fileOn(laptop, rootFile), await startPebble());
  mkdirSync(fileOn(laptop, 'root/shop'));
  writeFileSync(fileOn(laptop, 'root/shop/compose.yaml'), composeFile);
  for (const [name, host] of Object.entries(names)) {
    appendFileSync(fileOn(laptop, 'etc/hosts'), `${rig.addressOf(host)} ${name}\n`);
    const key = readFileSync(join(rig.folder, 'ssh', `${host}.pub`), 'utf8');
    appendFileSync(fileOn(laptop, 'root/.ssh/known_hosts'), `${name} ${key}`);
  }
  for (const host of [laptop, ...hosts]) {
    writeFileSync(fileOn(host, 'etc/resolv.conf'), `nameserver ${address}\n`);
    appendFileSync(fileOn(host, 'etc/hosts'), `${rig.addressOf(nas)} nas\n`);
  }
}

/**
 * The hosts cannot reach a registry, so this tags images built from Debian packages with the guide's names. Call it
 * after Docker is installed.
 */
export async function loadImages(more: Record<string, string> = {}): Promise<void> {
  for (const [name, tag] of Object.entries({ nginx: 'nginx:1.27', postgres: 'postgres:17', ...more })) {
    await loadImage(name, hosts);
    for (const host of hosts) await rig.must(host, `docker tag ${imageOf(name)} ${tag}`);
  }
}

/** Authorises a key on nas, like ssh-copy-id. */
export async function authorise(publicKey: string): Promise<void> {
  await rig.must(nas, `echo "${publicKey}" >/srv/backups/.ssh/authorized_keys`);
}

/** Starts pebble and a name server that resolves every name to the first host. Returns the CA's root certificate. */
async function startPebble(): Promise<string> {
  const pebble = {
    certificate: '/root/pebble.pem',
    privateKey: '/root/pebble.key',
    listenAddress: `${address}:14000`,
    managementListenAddress: `${address}:15000`,
    httpPort: 80,
  };
  writeFileSync(fileOn(laptop, 'root/pebble.json'), JSON.stringify({ pebble }));
  const subject = `-subj /CN=pebble -addext subjectAltName=IP:${address}`;
  await rig.must(
    laptop,
    `openssl req -x509 -newkey rsa:2048 -nodes ${subject} -keyout pebble.key -out pebble.pem`,
  );
  const off = '-http01= -https01= -tlsalpn01= -defaultIPv6=';
  const programs = {
    names: `pebble-challtestsrv ${off} -dns01 ${address}:53 -defaultIPv4 ${rig.addressOf('h1')}`,
    pebble: `env PEBBLE_VA_NOSLEEP=1 pebble -config /root/pebble.json -dnsserver ${address}:53`,
  };
  for (const [name, line] of Object.entries(programs))
    await rig.run(['spawn', laptop, name, ...line.split(' ')]);
  return eventually('pebble answers', () =>
    rig.must(laptop, `curl -fsS --cacert pebble.pem https://${address}:15000/roots/0`),
  );
}

export async function checkCluster(notes: Notes): Promise<void> {
  for (const host of hosts) {
    const ask = `curl -sS --resolve shop.example.com:443:${rig.addressOf(host)} https://shop.example.com`;
    const answer = await eventually(ask, () => type(notes, ask));
    notes.holds(`${host} serves web with the certificate of the CA`, answer === 'nginx', answer);
  }
  const dialled = await rig.shell(laptop, `skep exec shop_web/0 -- sh -c 'nc -w 5 db 5432 </dev/null'`);
  notes.holds('web reaches db:5432', dialled.code === 0, dialled.stderr);
  const { servers, problems } = JSON.parse(await rig.must(laptop, 'skep status -o json')) as {
    servers: { health: string }[];
    problems: string[];
  };
  const voters = servers.filter(({ health }) => health === 'leader' || health === 'follower');
  notes.count('servers that vote', voters.length, 3, true);
  notes.holds('skep status has no problems', problems.length === 0, problems.join('; '));
}
