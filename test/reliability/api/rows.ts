/** Scenario 150: third-party tools use the API through its OpenAPI document. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openApiPath } from '../../../src/api/paths.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { buildProgram } from '../../kit/program.ts';
import type { Rig } from '../../kit/rig.ts';
import type { Playable } from '../definition.ts';
import { platforms } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { checkQuiet } from '../quiet/check.ts';
import { listRigHosts } from '../quiet/hosts.ts';
import { type RunTool, sendGeneratedRequests } from './schemathesis.ts';

export const openApiRow: Playable = {
  id: 150,
  name: 'openapi',
  fault: 'openapi-python-client generates a client, and schemathesis fuzzes every endpoint',
  outcome:
    'The client manages a service and reads every endpoint. No response is a 500 or violates the schema',
  packages: ['python3-venv'],
  play: playOpenApi,
};

const here = import.meta.dirname;
const tools = process.env['SKEP_API_TOOLS'] ?? '/var/tmp/skep-api-tools';
const deadlineMs = 30 * 60_000;

function installTools(): void {
  const options = { stdio: ['ignore', 2, 2] as ['ignore', 2, 2], timeout: deadlineMs };
  execFileSync('python3', ['-m', 'venv', tools], options);
  execFileSync(join(tools, 'bin/pip'), ['install', '--quiet', '-r', join(here, 'requirements.txt')], options);
}

/**
 * Some routes make the server connect to an address from the request, so the switch must reach only the rig's hosts.
 */
function refuseWayOut({ name }: Rig, hosts: readonly string[]): void {
  const listed = execFileSync('ip', ['-n', `${name}-sw`, '-json', 'link', 'show', 'up'], { timeout: 10_000 });
  const known = ['lo', 'br0', ...['client', ...hosts].map((host) => `p-${host}`)];
  const others = (JSON.parse(listed.toString()) as { ifname?: string }[]).flatMap(({ ifname }) =>
    ifname === undefined || known.includes(ifname) ? [] : ifname,
  );
  if (others.length > 0) throw new Error(`the rig may have a way out, by ${others.join(', ')}`);
}

const toolsIn =
  (rig: Rig, directory: string): RunTool =>
  (name, args) => {
    const env = {
      PATH: `${tools}/bin:${process.env['PATH']}`,
      PYTHONPATH: directory,
      PYTHONDONTWRITEBYTECODE: '1',
      SCHEMATHESIS_HOOKS: join(here, 'hooks.py'),
    };
    const { status, stdout, stderr } = spawnSync(
      'nsenter',
      [`--net=${rig.networkOf('client')}`, name, ...args],
      {
        cwd: directory,
        env,
        encoding: 'utf8',
        maxBuffer: 2 ** 28,
        timeout: deadlineMs,
      },
    );
    return { status, output: stdout + stderr };
  };

/** Creates an admin and writes the CA, certificate and key files, as the manual describes for curl. */
async function addUser(cluster: NetworkHosts, directory: string): Promise<void> {
  await cluster.insist('user add tester --role admin --console --file /root/tester.json'.split(' '));
  const file = join(cluster.rig.rootOf('h1') ?? '', 'root/tester.json');
  const user = JSON.parse(readFileSync(file, 'utf8')) as Record<'ca' | 'certificate' | 'key', string>;
  for (const part of ['ca', 'certificate', 'key'] as const)
    writeFileSync(join(directory, `${part}.pem`), user[part]);
}

function useGeneratedClient(notes: Notes, runTool: RunTool, url: string): void {
  const generate = ['generate', '--path=openapi.json', '--meta=none', '--output-path=skep_client'];
  const made = runTool('openapi-python-client', [...generate, '--fail-on-warning']);
  notes.holds('the generator takes the document without a warning', made.status === 0, made.output);
  const { output } = runTool('python', [join(here, 'client.py'), url, testImage]);
  for (const step of ['runs', 'scales', 'removes'])
    notes.holds(`the client ${step} an LRP`, output.split('\n').includes(step), output);
}

function readEveryRoute(notes: Notes, runTool: RunTool, url: string): void {
  const { output } = runTool('python', [join(here, 'read_all.py'), url]);
  notes.holds(
    'the client reads the answer of every GET route',
    /^\d\d+ answers read\n$/.test(output),
    output,
  );
}

/** Creates the resources that hooks.py and read_all.py refer to. */
async function fill(cluster: NetworkHosts): Promise<void> {
  const root = cluster.rig.rootOf('h1') ?? '';
  const service = { image: testImage, command: ['sleep', '100000'], restart: 'always', mem_limit: '16m' };
  writeFileSync(join(root, 'root/shop.yaml'), JSON.stringify({ name: 'shop', services: { app: service } }));
  writeFileSync(join(root, 'root/password'), 'not-a-real-one');
  for (const line of [
    'secret set password --from-file /root/password',
    `run web ${testImage} -m 16 -p 80 -e A=1 -v data:/data --secret password --route web.test -- sleep 100000`,
    `task run job ${testImage} -m 16 -d -- sleep 100000`,
    'schedule add nightly daily --like web -- date',
    'up -f /root/shop.yaml --yes',
  ])
    await cluster.insist(line.split(' '));
}

async function playOpenApi(notes: Notes, seed: number): Promise<void> {
  installTools();
  const directory = mkdtempSync(join(tmpdir(), 'skep-openapi-'));
  let cluster: NetworkHosts | undefined;
  try {
    await buildProgram(join(directory, 'dist'));
    cluster = await networkHosts({
      servers: 1,
      count: 2,
      platforms,
      bundle: join(directory, 'dist/skep.mjs'),
    });
    refuseWayOut(cluster.rig, cluster.hosts);
    await addUser(cluster, directory);
    const url = `https://${cluster.rig.addressOf('h1')}:7400`;
    const runTool = toolsIn(cluster.rig, directory);
    const login = ['--cacert', 'ca.pem', '--cert', 'certificate.pem', '--key', 'key.pem'];
    const fetched = runTool('curl', ['-fsS', ...login, '-o', 'openapi.json', url + openApiPath]);
    if (fetched.status !== 0) throw new Error(`the server sends no document: ${fetched.output}`);
    useGeneratedClient(notes, runTool, url);
    // The next steps leave failing services and unreachable targets behind.
    await checkQuiet(notes, await listRigHosts(cluster.rig));
    await fill(cluster);
    readEveryRoute(notes, runTool, url);
    const document = readFileSync(join(directory, 'openapi.json'), 'utf8');
    sendGeneratedRequests(notes, { url, directory, document, runTool }, seed);
  } finally {
    await cluster?.remove();
    rmSync(directory, { recursive: true });
  }
}
