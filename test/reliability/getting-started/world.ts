/** What the reader has before the first command. A fourth host is the name server, the CA (pebble) and `nas`. */
import { appendFileSync, cpSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { eventually, run } from '../../kit/e2e-cluster.ts';
import { rigOf } from '../../kit/rig.ts';
import { rigName } from '../hosts/rig.ts';

export const rig = rigOf({ name: `${rigName.slice(0, 4)}gs`, network: '10.0.0' });
export const hostOf = (name: string): string => `h${name.charCodeAt(name.length - 1) - 96}`;
export const fileOn = (host: string, path: string): string => {
  const root = rig.rootOf(host);
  if (root === undefined) throw new Error(`${host} is off`);
  return join(root, path);
};

const hosts = ['h1', 'h2', 'h3'];
const outside = 'h4';
const address = rig.addressOf(outside);
const imageScript = fileURLToPath(new URL('../../../scripts/debian-image.sh', import.meta.url));

/** The only command that the page lacks: it takes pebble for Let's Encrypt, also for the reserved example.com. */
export const usePebble = `skep https set --directory https://${address}:14000/dir --ca pebble.pem --acme-for example.com`;
/** On each host: the CA that signs the certificates of routes. */
export const rootFile = '/root/pebble-root.pem';

export async function makeWorld(release: string): Promise<void> {
  await rig.run(['up', '4']);
  await rig.run(['weigh', '16']);
  // The hosts reach no registry, so images from Debian's packages get the names of the page.
  await loadImage('nginx', 'nginx:1.27', hosts);
  await loadImage('postgres', 'postgres:17', hosts);
  await loadImage('tools', 'nas:1', [outside]);
  await startNas();
  const root = await startPebble();
  for (const host of hosts) {
    cpSync(release, fileOn(host, `root/${basename(release)}`));
    cpSync(fileOn(outside, 'root/pebble.pem'), fileOn(host, 'root/pebble.pem'));
    writeFileSync(fileOn(host, rootFile), root);
    writeFileSync(fileOn(host, 'etc/resolv.conf'), `nameserver ${address}\n`);
    appendFileSync(fileOn(host, 'etc/hosts'), `${address} nas\n`);
  }
}

async function loadImage(name: string, tag: string, to: readonly string[]): Promise<void> {
  const env = { ...process.env, DOCKER_HOST: `unix://${fileOn(outside, 'run/docker.sock')}` };
  const { code, stdout, stderr } = await run('sh', [imageScript, name], { env, deadlineMs: 600_000 });
  if (code !== 0) throw new Error(`the image ${name} could not be made: ${stderr.slice(-1_000)}`);
  for (const host of to) {
    await rig.run(['load', stdout.trim(), host]);
    await rig.must(host, `docker tag skep-test/${name}:1 ${tag}`);
  }
}

async function startNas(): Promise<void> {
  const start = [
    'echo "bak:*:1000:999::/srv/backups:/bin/sh" >>/etc/passwd',
    'mkdir -p /srv/backups/.ssh',
    'chown -R bak /srv/backups',
    'ssh-keygen -q -t ed25519 -N "" -f /etc/ssh/ssh_host_ed25519_key',
    'exec /usr/sbin/sshd -D -e -f /dev/null -o "Subsystem sftp internal-sftp"',
  ].join(' && ');
  await rig.must(outside, `docker run -d --name nas --network host nas:1 sh -c '${start}'`);
}

/** What ssh-copy-id does once somebody has typed the password. */
export async function authorise(publicKey: string): Promise<void> {
  await rig.must(outside, `docker exec nas sh -c 'echo "${publicKey}" >/srv/backups/.ssh/authorized_keys'`);
}

/** Every name then leads to the first host. Returns the root of the CA. */
async function startPebble(): Promise<string> {
  const pebble = {
    certificate: '/root/pebble.pem',
    privateKey: '/root/pebble.key',
    listenAddress: `${address}:14000`,
    managementListenAddress: `${address}:15000`,
    httpPort: 80,
  };
  writeFileSync(fileOn(outside, 'root/pebble.json'), JSON.stringify({ pebble }));
  const subject = `-subj /CN=pebble -addext subjectAltName=IP:${address}`;
  await rig.must(
    outside,
    `openssl req -x509 -newkey rsa:2048 -nodes ${subject} -keyout pebble.key -out pebble.pem`,
  );
  const off = '-http01= -https01= -tlsalpn01= -defaultIPv6=';
  const programs = {
    names: `pebble-challtestsrv ${off} -dns01 ${address}:53 -defaultIPv4 ${rig.addressOf('h1')}`,
    pebble: `env PEBBLE_VA_NOSLEEP=1 pebble -config /root/pebble.json -dnsserver ${address}:53`,
  };
  for (const [name, line] of Object.entries(programs))
    await rig.run(['spawn', outside, name, ...line.split(' ')]);
  return eventually('pebble answers', 60_000, () =>
    rig.must(outside, `curl -fsS --cacert pebble.pem https://${address}:15000/roots/0`),
  );
}
