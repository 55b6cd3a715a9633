/** Three bare hosts with systemd that are a cluster, a laptop, a web server with three instances, and PostgreSQL. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { eventually, run } from '../../kit/e2e-cluster.ts';
import { rigOf } from '../../kit/rig.ts';
import { rigName } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

export const rig = rigOf({
  name: `${rigName.slice(0, 4)}uk`,
  network: '10.0.0',
  env: { RIG_INIT: 'systemd' },
});
export const hosts = ['h1', 'h2', 'h3'];
const publicAddress = '10.0.0.100';
const site = 'shop.example.com';
const beside = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

const composeFile = `
name: shop
services:
  web:
    image: skep-test/nginx:1
    restart: unless-stopped
    expose: [80]
    deploy: { replicas: 3 }
    healthcheck: { test: 'wget -qO- 127.0.0.1', interval: 2s, timeout: 10s, start_period: 60s }
    x-skep: { routes: [${site}] }
  db:
    image: skep-test/postgres:1
    restart: unless-stopped
    environment: { POSTGRES_PASSWORD: secret }
    volumes: ['data:/var/lib/postgresql/data']
    healthcheck: { test: 'pg_isready -h 127.0.0.1 -U postgres', interval: 2s, timeout: 10s, start_period: 120s }
volumes:
  data:
`;

/** Types a command on the laptop, or on a host. Returns its status and all that it printed. */
export async function attempt(
  notes: Notes,
  command: string,
  host = 'client',
): Promise<{ code: number; said: string }> {
  const { code, stdout } = await rig.shell(host, `exec 2>&1; ${command}`, 900_000);
  notes.say(`${host}# ${command}\n${stdout.trimEnd()}`);
  return { code: code ?? -1, said: stdout };
}

export async function type(notes: Notes, command: string, host = 'client'): Promise<string> {
  const { code, said } = await attempt(notes, command, host);
  if (code !== 0) throw new Error(`${command}: status ${code}: ${said.slice(-1_000)}`);
  return said;
}

export const json = async <T>(command: string): Promise<T> =>
  JSON.parse(await rig.must('client', `${command} -o json`)) as T;

export const sql = async (text: string): Promise<string> =>
  (await rig.must('client', `skep exec shop_db -- psql -U postgres -Atc '${text}'`)).trim();

export async function install(host: string, release: string, role: string): Promise<void> {
  cpSync(release, `${rig.rootOf(host)}/root/skep.run`);
  const kind = role === 'cell' ? 'cell' : 'server';
  const token = host === 'h1' ? '' : await rig.must('h1', `skep token create --role ${kind}`);
  writeFileSync(`${rig.rootOf(host)}/root/token`, token);
  const join = host === 'h1' ? '' : `--join ${rig.addressOf('h1')}:7400 --token-file token`;
  const line = `sh skep.run ${role} --install-docker ${join} --advertise-addr ${rig.addressOf(host)} --quiet`;
  const { code, stdout, stderr } = await rig.shell(host, line, 600_000);
  if (code !== 0) throw new Error(`${host}# ${line}: ${stdout}${stderr}`);
}

export const allowReboot = (host: string): Promise<string> =>
  rig.must(
    host,
    `f=/etc/skep/agent.yaml; grep -q '^cell:' $f || echo cell: >>$f; sed -i 's/^cell:.*/&\\n  allowReboot: true/' $f; systemctl reload skep`,
  );

async function imageFile(name: string): Promise<string> {
  const script = beside('../../../scripts/debian-image.sh');
  const { code, stdout, stderr } = await run('sh', [script, name], { deadlineMs: 600_000 });
  if (code !== 0) throw new Error(`the image ${name} could not be made: ${stderr.slice(-1_000)}`);
  return stdout.trim();
}

export async function makeWorld(notes: Notes, release: string): Promise<void> {
  const images = [await imageFile('nginx'), await imageFile('postgres')];
  await rig.run(['up', '4'], 900_000);
  await rig.run(['weigh', '16']);
  await install('h1', release, 'both');
  await Promise.all(hosts.slice(1).map((host) => install(host, release, 'both')));
  // The hosts reach no registry.
  for (const image of images) await rig.run(['load', image, ...hosts], 600_000);
  cpSync(release, `${rig.rootOf('client')}/root/skep.run`);
  await rig.must('client', 'sh skep.run cli --quiet');
  await eventually('three servers', 120_000, () =>
    rig.must('h1', 'test $(skep server ls -q -o name | wc -l) = 3'),
  );
  for (const [user, role] of Object.entries({ admin: 'admin --console', viewer: 'viewer' })) {
    await rig.must('h1', `skep user add ${user} --role ${role} --file ${user}.json`);
    await rig.must('client', `scp -q h1:${user}.json . && skep ctx add ${user}.json --name ${user}`);
  }
  writeFileSync(`${rig.rootOf('client')}/root/compose.yaml`, composeFile);
  await type(notes, 'skep up --yes');
  await type(notes, `skep address add ${publicAddress}`);
  const ask = `curl -fsSk --resolve ${site}:443:${publicAddress} https://${site}`;
  await eventually('the route answers', 120_000, () => rig.must('client', ask));
  await sql('CREATE TABLE orders AS SELECT generate_series(1, 100000) AS id');
}

/** Visitors ask the public address while the work goes on. */
export async function underLoad(notes: Notes, work: () => Promise<unknown>): Promise<void> {
  const words = [
    `--net=${rig.networkOf('client')}`,
    process.execPath,
    beside('visitors.ts'),
    site,
    publicAddress,
  ];
  const child = spawn('nsenter', words, { stdio: ['ignore', 'pipe', 'inherit'] });
  let printed = '';
  child.stdout.on('data', (chunk: Buffer) => {
    printed += chunk.toString();
  });
  const ended = once(child, 'close');
  try {
    await work();
  } finally {
    child.kill();
    await ended;
  }
  const faults = printed.trim().split('\n');
  notes.count('requests', Number(faults.pop()), 100, true);
  for (const fault of faults.slice(0, 20)) notes.say(fault);
  notes.count('failed requests', faults.length, 0);
}
