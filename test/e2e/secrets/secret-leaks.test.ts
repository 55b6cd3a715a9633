/**
 * Takes a secret, registry credentials and a sink through key rotation, server changes and a restore, then searches
 * everything the cluster wrote or returned for leaks. Uses real TLS agents, etcd and Docker.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join, relative } from 'node:path';
import { Readable } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { secretDirectory } from '../../../src/agent/host/secret-directory.ts';
import { type RouteName, routes, watchQuerySchema } from '../../../src/api/endpoints.ts';
import type { LogSearch } from '../../../src/api/logs/log-search.ts';
import { metricsPath } from '../../../src/api/paths.ts';
import { viewKinds } from '../../../src/api/views/view-shapes.ts';
import type { SkepError } from '../../../src/base/core/errors.ts';
import { proveUser } from '../../../src/base/node/prove-user.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { wsDial } from '../../../src/base/node/ws-socket.ts';
import { x509Maker } from '../../../src/base/node/x509-maker.ts';
import { createClient } from '../../../src/client/client.ts';
import { searchLogs } from '../../../src/client/log-search.ts';
import { secretsIn } from '../../../src/daemon/backup-secrets.ts';
import type { SecretsKeyFile } from '../../../src/daemon/pki-files.ts';
import { inspectBackup, readBackup } from '../../../src/store/backup-file.ts';
import { docker } from '../../kit/cells/docker.ts';
import { ensureTestImage, run, testImage } from '../../kit/e2e-cluster.ts';
import { control, marker, Planter } from '../../kit/secrets/plant-passwords.ts';
import { formsOf, withoutRoom } from '../../kit/secrets/search-bytes.ts';
import { hiddenFields } from '../../kit/secrets/text-fields.ts';
import { ViewerAnswers, viewerTargets } from '../../kit/secrets/viewer-answers.ts';
import { type TlsCluster, tlsCluster } from '../../kit/tls-cluster.ts';
import { eventually } from '../../kit/wait.ts';

const draw = (): string => `x${randomBytes(16).toString('base64url')}`;
const [secret, password, passphrase, sinkPassword] = [draw(), draw(), draw(), draw()] as const;
/** A non-secret control value, which the same search must find. */
const plain = draw();

let cluster: TlsCluster;
/** The directory of container secret files on the cell. It outlives the agent. */
let inMemory: ReturnType<typeof secretDirectory>;
let registryHost: string;
const limits = { signal: new AbortController().signal, deadlineMs: 60_000 };
const waitMs = 120_000;
/** All collected text, with its source. */
const seen: [place: string, text: string][] = [];

/** A registry that requires credentials and has no images. */
const serveNoImage: RequestListener = ({ url, headers: { authorization } }, answer) => {
  const status = authorization === undefined ? 401 : url === '/v2/' ? 200 : 404;
  answer
    .writeHead(status, { 'www-authenticate': 'Basic realm="test"', 'content-type': 'application/json' })
    .end('{}');
};
const registry = createServer((request, answer) => {
  seen.push(['registry', request.headers.authorization ?? '']);
  serveNoImage(request, answer);
});

const sink = createServer((request, answer) => {
  seen.push(['sink', request.headers.authorization ?? '']);
  void readText(request).then(
    (body) => {
      seen.push(['sink', body]);
      answer.writeHead(204).end();
    },
    () => undefined,
  );
});

function placesOf(value: string, encoding: BufferEncoding = 'utf8'): string[] {
  const forms = formsOf(Buffer.from(value, encoding));
  return [
    ...new Set(seen.flatMap(([place, text]) => (forms.some((form) => text.includes(form)) ? [place] : []))),
  ].sort();
}

const at = (path: string): string => join(cluster.folder, path);
const keyFile = (folder: string): string => `${folder}/pki/secrets-key.json`;
const client = () =>
  createClient({ socketPath: at('a/s.sock'), prove: proveUser, dial: wsDial, clock: systemClock });

async function ask(name: RouteName, input: object = {}): Promise<string> {
  const text = JSON.stringify(await client().call(name, input, limits));
  seen.push([`API ${name}`, text]);
  return text;
}

const until = (name: RouteName, wanted: string, input?: object) =>
  eventually(`${name} says ${wanted}`, async () => expect(await ask(name, input)).toContain(wanted));

async function skep(line: string, codes = [0]): Promise<string> {
  const { code, stdout, stderr } = await cluster.skep(line.split(' '));
  seen.push([`skep ${line}`, stdout + stderr]);
  expect(codes, stdout + stderr).toContain(code);
  return stdout + stderr;
}

/** Starts a service and returns its container ID. */
async function start(guid: string, flags: string): Promise<string> {
  await skep(`run ${guid} ${testImage} -m 16 ${flags} -- sleep 100000`);
  return (await cluster.containers(guid)).trim().split(' ')[0] ?? '';
}

/** Checks that a secret can be decrypted. Each call uses a fresh one, so the cell cannot have cached it. */
async function expectOpens(name: string): Promise<void> {
  const value = await docker('exec', await start(name, `--secret ${name}`), 'cat', `/run/secrets/${name}`);
  expect(value).toBe(secret);
}

/** Checks log delivery. `sink test` also makes a server decrypt the URL again. */
async function expectSinkWorks(name: string): Promise<void> {
  await skep(`task run ${name} ${testImage} -m 16 -- echo line-of-${name}`);
  await eventually('the sink has the line', async () =>
    expect(placesOf(`line-of-${name}`)).toContain('sink'),
  );
  await skep('sink test kept');
}

beforeAll(async () => {
  await ensureTestImage();
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  registryHost = `127.0.0.1:${(registry.address() as AddressInfo).port}`;
  cluster = await tlsCluster();
  inMemory = secretDirectory({ socket: at('a/s.sock'), dataDir: at('a/data') });
  await until('listCells', '"cellId":"a"');
  for (const name of ['db', 'rotated', 'restored'])
    await until('setSecret', '"version":1', { params: { name }, body: { base64: btoa(secret) } });
  await ask('setSecret', { params: { name: 'db' }, query: { kind: 'file' }, body: { base64: btoa(plain) } });
  await ask('setRegistry', {
    params: { host: registryHost },
    body: { plainHttp: true, login: { username: 'ann', password } },
  });
  await once(sink.listen(0, '127.0.0.1'), 'listening');
  const url = `http://ann:${sinkPassword}@127.0.0.1:${(sink.address() as AddressInfo).port}`;
  await ask('addSink', { body: { name: 'kept', url } });
  writeFileSync(at('phrase'), `${passphrase}\r\n`);
  await expectOpens('db');
});
afterEach(({ task }) => {
  if (task.result?.state === 'fail') cluster?.tell();
});
afterAll(async () => {
  registry.close();
  await cluster?.close();
  sink.close();
  for (const owner of inMemory?.owners() ?? []) inMemory.remove(owner);
}, waitMs);

const keysIn = async (file: string) =>
  (await secretsIn(await inspectBackup(at(file))))?.values.map(({ keyId }) => keyId) ?? [];

test('a CA rotation re-encrypts every value with a new key, and they stay readable', async () => {
  expect(await skep(`backup save ${at('old.skep-backup')}`)).toContain('skep backup passphrase');
  await skep(`backup passphrase --passphrase-file ${at('phrase')}`);
  await ask('startRotation');
  await until('getRotation', '"next":"finish"');
  await until('finishRotation', 'revision', { body: { force: false } });
  await until('getRotation', 'steady');
  await eventually('the values have the new key', async () =>
    expect(cluster.log(cluster.agent('a'))).toContain('vault.encrypted_again'),
  );
  await expectOpens('rotated');
  await expectSinkWorks('after-rotation');
  expect(await skep(`backup save ${at('new.skep-backup')}`)).not.toContain('passphrase');
  const [old] = await keysIn('old.skep-backup');
  expect((await keysIn('new.skep-backup')).filter((id) => id !== old)).toHaveLength(5);
}, 600_000);

test('a host with an empty disk restores the secrets only with the passphrase', async () => {
  const a = cluster.agent('a');
  await cluster.stop(a);
  renameSync(at('a/data'), at('a/lost'));
  const restore = `backup restore ${at('new.skep-backup')} --config ${at('a/agent.yaml')}`;
  expect(await skep(restore, [2])).toContain(`no key to decrypt login ${registryHost}, secret db`);
  await skep(`${restore} --passphrase-file ${at('phrase')}`);
  cluster.start(a.name, a.address);
  await until('listCells', '"presence"');
  await expectOpens('restored');
  await expectSinkWorks('after-restore');
}, 600_000);

async function viewerTls(name: string) {
  const { key, request } = await x509Maker.request(name);
  const body = { name, role: 'viewer', console: false, ttlMs: 3_600_000, request } as const;
  const { ca, certificate } = await client().call('addUser', { body }, limits);
  return { current: () => ({ ca, certificate, key }) };
}

test("a viewer can read a removed service's stored logs, but finds no secrets in them", async () => {
  const spelled = draw();
  const script = 'echo "is $(cat /run/secrets/db) and $0"; exec sleep 100000';
  const command = ['sh', '-c', script, `postgres://ann:${spelled}@db`];
  const flags = `run gone ${testImage} -m 16 --stop-grace 1s --secret db --`.split(' ');
  expect(await cluster.skep([...flags, ...command])).toMatchObject({ code: 0 });
  await skep('rm gone --yes');
  await eventually('its container is gone', async () => expect(await cluster.containers('gone')).toBe(''));
  const servers = [`127.0.0.1:${cluster.ports.api}`];
  const viewer = createClient({ servers, tls: await viewerTls('val'), dial: wsDial, clock: systemClock });
  const found = async (query: LogSearch): Promise<string> =>
    JSON.stringify(
      await Readable.from(searchLogs({ client: viewer, signal: limits.signal }, query)).toArray(),
    );
  const all = await found({});
  seen.push(['stored lines', all]);
  expect(all).toContain('is [secret db] and postgres://ann:[password of the command]@db');
  for (const text of [secret, spelled, 'sleep 100000']) expect(all).not.toContain(text);
  // If grep matched redacted text, it could be used to recover the secret piece by piece.
  const lines = await Promise.all(
    ['postgres', secret.slice(0, 6), spelled.slice(0, 6)].map((grep) => found({ lrp: ['gone'], grep })),
  );
  expect(lines.map((answer) => answer.includes('"lines"'))).toEqual([true, false, false]);
  for (const name of ['addSink', 'testSink', 'removeSink'] as const) {
    const input = {
      params: { name: 'kept' },
      body: { url: `http://127.0.0.1:${(sink.address() as AddressInfo).port}` },
    };
    await expect(viewer.call(name, input as never, limits)).rejects.toMatchObject({ code: 'Unauthorized' });
  }
}, 600_000);

async function hostOf(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('no response or error reveals a password to a viewer', async () => {
  const planter = new Planter(client(), {
    registry: await hostOf(createServer(serveNoImage)),
    rude: await hostOf(createServer((request) => request.socket.destroy())),
    backupFolder: at('a/backups'),
  });
  const viewer = new ViewerAnswers(`127.0.0.1:${cluster.ports.api}`, await viewerTls('vera'));
  onTestFinished(() => viewer.close());
  const names = ['shop', 'share', 'data', 'pw', 'web.test', 'shop.test'];
  const named = { lrps: [], tasks: [], cell: 'a', domains: ['default', 'shop'], names };
  await viewer.ask(
    named,
    viewerTargets().filter(({ isSocket }) => isSocket),
  );
  await planter.plant();
  await ask('cordonCell', { params: { id: 'a' }, body: { reason: control } });
  await viewer.ask({ ...named, lrps: planter.lrps, tasks: planter.tasks });
  await ask('uncordonCell', { params: { id: 'a' } });

  const routesWith = (text: string) =>
    [...viewer.seen].flatMap(([name, all]) => (all.includes(text) ? name : []));
  const streams = viewerTargets().flatMap(({ name, isSocket }) => (isSocket ? name : []));
  await eventually('each stream has sent', async () =>
    expect(routesWith(control)).toEqual(
      expect.arrayContaining([...streams, 'why', 'listEvents', 'debugState']),
    ),
  );
  const found = new RegExp(`.{0,200}${marker}.{0,20}`);
  const leaks = routesWith(marker).map((name) => `${name}: ${found.exec(viewer.seen.get(name) ?? '')?.[0]}`);
  expect([...leaks, ...routesWith(btoa(marker))]).toEqual([]);
  expect(cluster.log(cluster.agent('a'))).not.toContain(marker);
  expect(hiddenFields.filter((field) => !planter.planted.has(field))).toEqual([]);
  // These routes authenticate a caller or need a volume copy. Any other route that appears here needs its input added
  // to viewer-answers.ts.
  const refused = viewerTargets().flatMap(({ name }) => (viewer.answered.has(name) ? [] : name));
  expect(refused.sort()).toEqual([
    'challenge',
    'enter',
    'getRehearsal',
    'getTakeover',
    'join',
    'planUndo',
    'renewUser',
    'returnHost',
  ]);
  await planter.remove();
}, 900_000);

test('a server that joins gets the key, and deletes it when it is removed', async () => {
  const token = await cluster.token('server', 'token');
  cluster.start('b', '127.0.0.2', ['--join', `127.0.0.1:${cluster.ports.api}`, '--token-file', token]);
  await eventually('b has the key', async () => expect(existsSync(at(keyFile('b/data')))).toBe(true));
  await until('doctor', 'every server has the secrets encryption key');
  await until('removeServer', 'revision', { params: { server: 'b' }, body: { force: true } });
  await eventually('b is only a cell', async () =>
    expect(cluster.log(cluster.agent('b'))).toContain('server.stood_down'),
  );
  expect(existsSync(at(keyFile('b/data')))).toBe(false);
}, 600_000);

/** Calls every read route, so new ones are searched automatically. Errors are searched too. */
async function readAnswers(): Promise<void> {
  const inputs: Partial<Record<RouteName, object>> = {
    getTask: { params: { guid: 'job' } },
    getDrain: { params: { id: 'b' } },
    story: { params: { name: 'loud' }, query: { at: Date.now() } },
    getMetricHistory: { query: { kind: 'instance', name: 'db' } },
    getUsage: { query: { guid: 'db' } },
    traceConnection: { query: { to: 'db:80' } },
    checkRoute: { query: { name: 'db.internal', guid: 'db' } },
    traceRoute: { query: { name: 'db.internal' } },
    listEvents: { query: { limit: 10_000 } },
  };
  for (const name of Object.keys(routes) as RouteName[]) {
    if (routes[name].method === 'GET' && name !== 'view')
      await ask(name, inputs[name] ?? { params: { guid: 'db', name: 'db', id: 'a' } }).catch(
        (error: SkepError) => seen.push([`API ${name}`, JSON.stringify(error.toBody())]),
      );
  }
  await ask('plan', { body: { kind: 'update', guid: 'db', change: { secrets: [] } } });
  await ask('saveBackup');
  for (const kind of viewKinds)
    await ask('view', { query: { q: JSON.stringify({ kind, window: { start: 0, count: 500 } }) } });
  for (const kind of watchQuerySchema.shape.kind.options) {
    for await (const message of client().watch({ kind }, limits)) {
      seen.push([`watch ${kind}`, JSON.stringify(message)]);
      break;
    }
  }
  seen.push(['metrics', (await Readable.from(client().download(metricsPath, limits)).toArray()).join('')]);
}

async function readContainers(): Promise<void> {
  const look = 'cat /proc/[0-9]*/environ; find /run /tmp /dev/shm /etc -type f -exec cat {} +; true';
  for (const guid of ['db', 'other']) {
    const [id = ''] = (await cluster.containers(guid)).trim().split(' ');
    seen.push([`container ${guid}`, await docker('exec', id, 'sh', '-c', look)]);
    seen.push([`docker inspect ${guid}`, await docker('inspect', id)]);
  }
  seen.push(['ps', (await run('ps', ['-eww', '-o', 'args'], limits)).stdout]);
}

async function readFiles(): Promise<void> {
  for (const entry of readdirSync(cluster.folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || entry.parentPath.startsWith(inMemory.pathOf('', ''))) continue;
    const path = join(entry.parentPath, entry.name);
    const bytes = readFileSync(path);
    const text = path.endsWith('.skep-backup')
      ? JSON.stringify(await Readable.from(readBackup(await inspectBackup(path))).toArray())
      : (path.endsWith('.gz') ? gunzipSync(bytes) : withoutRoom(bytes)).toString('latin1');
    seen.push([relative(cluster.folder, path), text]);
  }
}

test('only the container has the secret, and only the registry has the password', async () => {
  await until('drainCell', 'revision', { params: { id: 'b' }, body: {} });
  await start('other', `-e PLAIN=${plain}`);
  await ask('desireTask', { body: { guid: 'job', image: `${registryHost}/missing:1`, memoryMb: 16 } });
  // This program prints its secret and crashes. Its last output goes into records and events.
  await cluster.skep([
    'run',
    'loud',
    testImage,
    '-d',
    '-m',
    '16',
    '--secret',
    'db',
    '--',
    'sh',
    '-c',
    'echo "bad$((1+1)) $(cat /run/secrets/db)"; exit 1',
  ]);
  await until('why', 'bad2', { params: { guid: 'loud' } });
  await until('getTask', '"failed":true', { params: { guid: 'job' } });
  await readAnswers();
  await readContainers();
  for (const line of ['ps -o json', 'secret history db', 'registry ls']) await skep(line);
  await skep(`doctor --config ${at('a/agent.yaml')} --bundle ${at('bundle.tar.gz')}`, [0, 1]);
  for (const agent of cluster.agents) await cluster.stop(agent);
  await readFiles();

  expect(placesOf(secret)).toEqual(['container db']);
  expect(placesOf(password)).toEqual(['registry']);
  expect(placesOf(sinkPassword)).toEqual(['sink']);
  expect(placesOf(passphrase)).toEqual(['phrase']);
  const { keys } = JSON.parse(readFileSync(at(keyFile('a/data')), 'utf8')) as SecretsKeyFile;
  const keyFiles = [keyFile('a/data'), keyFile('a/lost')];
  expect(keys.map((key) => placesOf(key, 'base64url'))).toEqual([keyFiles, keyFiles]);

  const ofEtcd = [/\.wal$/, /snap\/db$/].map((name) => expect.stringMatching(name));
  const others = [
    'old.skep-backup',
    'API readFile',
    'API debugState',
    'watch lrps',
    'skep ps -o json',
    'container other',
    'docker inspect other',
  ];
  expect(placesOf(plain)).toEqual(expect.arrayContaining([...ofEtcd, ...others]));
  expect(placesOf(cluster.folder)).toEqual(expect.arrayContaining(['ps', 'a/agent.log', 'bundle.tar.gz']));
  expect(placesOf(registryHost)).toEqual(expect.arrayContaining(['API listEvents', 'API listRegistries']));
  expect(placesOf('"kind":"secret"')).toEqual(expect.arrayContaining(['API listSecrets', 'API getSecret']));
}, 600_000);
