/** Uses a fake engine to test hangs, stalls and disconnects on demand. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import {
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import url from 'node:url';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { buildContainerSpec } from '../../../test/kit/cells/container-spec.ts';
import { breakSync } from '../../../test/kit/install/broken-sync.ts';
import { type VirtualClock, virtualClock } from '../../../test/kit/virtual-clock.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { silentLog } from '../../base/log.ts';
import type { Runtime } from '../runtime.ts';
import { dockerRuntime } from './docker-runtime.ts';
import { QuietAgent } from './engine.ts';

type Answer = (request: IncomingMessage, response: ServerResponse) => void;

let folder: string;
let server: Server;
let answer: Answer;
let info: object | undefined;
let requests: string[];
let clock: VirtualClock;
let runtime: Runtime;
const { signal } = new AbortController();

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skep-engine-'));
  requests = [];
  info = undefined;
  answer = (_, response) => void response.writeHead(500).end('{"message":"not expected"}');
  server = createServer((request, response) => {
    requests.push(`${request.method} ${decodeURIComponent(request.url ?? '')}`);
    if (request.url === '/info' && info !== undefined) response.end(JSON.stringify(info));
    else answer(request, response);
  });
  server.listen(join(folder, 'engine.sock'));
  await once(server, 'listening');
  clock = virtualClock();
  runtime = dockerRuntime({ dockerHost: `unix://${folder}/engine.sock`, clock, log: silentLog });
});
afterEach(async () => {
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
  rmSync(folder, { recursive: true });
});

const hang: Answer = () => undefined;
const arrived = (count = 1) => expect.poll(() => requests.length).toBeGreaterThanOrEqual(count);

describe('a call to an unresponsive engine', () => {
  test('fails with Unavailable after 30 s', async () => {
    answer = hang;
    const asked = runtime.inspect('abc', { signal });
    const failure = expect(asked).rejects.toMatchObject({
      code: 'Unavailable',
      message: `the container engine did not respond within 30 s (inspect container abc, at ${folder}/engine.sock)`,
    });
    await arrived();
    await clock.advance(29_999);
    expect(clock.pendingTimers).toBe(1);
    await clock.advance(1);
    await failure;
  });

  test("gets extra time for a stop's grace period, rounded up to whole seconds", async () => {
    answer = hang;
    const stopped = expect(runtime.stop('abc', { graceMs: 1_500, signal })).rejects.toMatchObject({
      code: 'Unavailable',
    });
    await arrived();
    expect(requests).toEqual(['POST /containers/abc/stop?t=2']);
    await clock.advance(31_999);
    expect(clock.pendingTimers).toBe(1);
    await clock.advance(1);
    await stopped;
  });

  test('is cancelled immediately when the signal aborts', async () => {
    answer = hang;
    const stop = new AbortController();
    const reason = new Error('the agent stops');
    const asked = expect(runtime.start('abc', { signal: stop.signal })).rejects.toBe(reason);
    await arrived();
    stop.abort(reason);
    await asked;
    expect(clock.pendingTimers).toBe(0);
  });
});

test('reports the address and a hint when the engine is not running', async () => {
  const absent = dockerRuntime({ dockerHost: `unix://${folder}/none.sock`, clock, log: silentLog });
  await expect(absent.info({ signal })).rejects.toMatchObject({
    code: 'Unavailable',
    message: expect.stringContaining(`cannot connect to the container engine at ${folder}/none.sock`),
    hint: expect.stringContaining('systemctl start docker'),
  });
});

test('connects to an engine over TCP without the deprecated url.parse', async () => {
  const parse = vi.spyOn(url, 'parse');
  onTestFinished(() => parse.mockRestore());
  const far = createServer((_, response) => response.writeHead(404).end('{"message":"no such container"}'));
  far.listen(0, '127.0.0.1');
  await once(far, 'listening');
  onTestFinished(() => void far.close());
  const dockerHost = `tcp://127.0.0.1:${(far.address() as AddressInfo).port}`;
  expect(
    await dockerRuntime({ dockerHost, clock, log: silentLog }).inspect('abc', { signal }),
  ).toBeUndefined();
  expect(parse).not.toHaveBeenCalled();
});

test('sends container settings only in the body, because URLs are limited to 1 MiB and logged by proxies', async () => {
  let body = '';
  answer = (request, response) => {
    if (request.method === 'GET') return void response.end('{}');
    request.setEncoding('utf8').on('data', (part: string) => {
      body += part;
    });
    request.on('end', () => response.writeHead(201).end('{"Id":"abc"}'));
  };
  const identity = {
    clusterId: 'c',
    cellId: 'cell',
    kind: 'lrp',
    guid: 'web',
    index: 0,
    instanceGuid: 'i',
  } as const;
  const env = [{ name: 'HALF', value: '\ud800' }];
  const spec = buildContainerSpec({ identity, image: 'app', args: ['x'.repeat(2 ** 20)], env });
  expect(await runtime.create(spec, { signal })).toBe('abc');
  expect(requests.at(-1)).toBe('POST /containers/create?name=skep-web-0-i');
  expect(JSON.parse(body)).toMatchObject({ Image: 'app', Cmd: spec.args, Env: ['HALF=\ud800'] });
});

test('reports a request that cannot be sent as Internal, so it is not retried forever', async () => {
  await expect(runtime.inspect('a b', { signal })).rejects.toMatchObject({ code: 'Internal' });
  const read = runtime.readFile('abc', '/\ud800', { maxBytes: 1, signal });
  await expect(read).rejects.toMatchObject({ code: 'Internal' });
  expect(requests).toEqual([]);
});

describe('a redirect from the engine', () => {
  test('is not followed', async () => {
    let visits = 0;
    const elsewhere = createServer((_, response) => {
      visits += 1;
      response.end('{}');
    });
    elsewhere.listen(0, '127.0.0.1');
    await once(elsewhere, 'listening');
    const { port } = elsewhere.address() as AddressInfo;
    for (const location of [`http://127.0.0.1:${port}/`, 'nonsense:']) {
      answer = (_, response) => void response.writeHead(301, { location }).end();
      await expect(runtime.inspect('abc', { signal })).rejects.toThrow(/HTTP code 301/);
    }
    expect(visits).toBe(0);
    elsewhere.close();
  });

  test('for an invalid image name leads to a pull, which reports the real error', async () => {
    answer = (request, response) => {
      if (request.method === 'GET') response.writeHead(301, { location: 'nonsense:' }).end();
      else response.writeHead(400).end('{"message":"invalid reference format"}');
    };
    await expect(runtime.ensureImage('http://localhost:5000/x:1', { signal })).rejects.toMatchObject({
      code: 'InvalidRequest',
      message: 'cannot pull image http://localhost:5000/x:1: invalid reference format',
    });
  });
});

test('an error on an upgraded connection does not crash the process', async () => {
  server.on('upgrade', (_, socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n');
    socket.resume().on('end', () => socket.destroy());
  });
  const headers = { Connection: 'Upgrade', Upgrade: 'tcp' };
  const request = httpRequest({
    socketPath: join(folder, 'engine.sock'),
    agent: new QuietAgent(),
    headers,
  }).end();
  const [, socket] = (await once(request, 'upgrade')) as [IncomingMessage, Socket];
  const closed = new Promise((resolve) => socket.once('close', resolve));
  // Without a listener, this error would crash the process.
  socket.destroy(new Error('connection reset'));
  await closed;
});

test.each([
  ['btrfs', true],
  ['devicemapper', false],
])('the %s driver supports disk limits: %s', async (driver, canLimitDisk) => {
  answer = (_, response) => void response.end(JSON.stringify({ Driver: driver, DockerRootDir: folder }));
  expect(await runtime.info({ signal })).toMatchObject({ canLimitDisk, containersPath: folder });
});

describe('events', () => {
  const owner = { clusterId: 'c', cellId: 'cell', signal };

  test('fail with Unavailable when the engine closes the stream', async () => {
    answer = (_, response) => {
      response.writeHead(200).write('\n');
      setImmediate(() => response.end());
    };
    const followed = runtime.events(owner, () => undefined);
    await expect(followed).rejects.toMatchObject({ code: 'Unavailable', hint: expect.any(String) });
  });

  test('fail with Unavailable when the engine is killed', async () => {
    answer = (_, response) => {
      response.writeHead(200).write('\n');
      setImmediate(() => response.destroy());
    };
    await expect(runtime.events(owner, () => undefined)).rejects.toMatchObject({ code: 'Unavailable' });
  });

  test("are requested for this cell's containers, starting at the time of the call", async () => {
    answer = (_, response) => void response.end();
    await expect(runtime.events(owner, () => undefined)).rejects.toThrow();
    expect(requests[0]).toContain('since=1700000000.000');
    expect(requests[0]).toContain('"label":["skep.cluster=c","skep.cell=cell"]');
  });

  test('about other containers are ignored', async () => {
    const attributes = {
      'skep.cluster': 'c',
      'skep.cell': 'cell',
      'skep.kind': 'task',
      'skep.guid': 'job',
      'skep.index': '0',
      'skep.instance': 'i',
    };
    const event = (Action: string, Attributes: object) =>
      `${JSON.stringify({ Action, Actor: { ID: 'f00', Attributes } })}\n`;
    answer = (_, response) => {
      response.write(event('die', {}) + event('rename', attributes));
      // Podman sends events that match any one of the labels.
      response.write(event('die', { ...attributes, 'skep.cell': 'another' }));
      response.write(event('die', { ...attributes, 'skep.cluster': 'another' }));
      response.end(event('die', attributes));
    };
    const seen: string[] = [];
    await expect(runtime.events(owner, ({ kind, id }) => seen.push(`${kind} ${id}`))).rejects.toThrow();
    expect(seen).toEqual(['died f00']);
  });
});

describe('pulling an image', () => {
  let pulling: ServerResponse | undefined;

  beforeEach(() => {
    pulling = undefined;
    info = {};
    answer = (request, response) => {
      if (request.method === 'GET')
        return void response.writeHead(404).end('{"message":"No such image: app:1"}');
      pulling = response;
      response.writeHead(200).write('{"status":"Pulling from app"}\n');
    };
  });
  let heard = 0;
  const pull = () => runtime.ensureImage('app', { signal, onProgress: () => void heard++ });
  /** Sends a progress line and waits until it is received. */
  async function progressed(line: object): Promise<void> {
    const before = heard;
    pulling?.write(`${JSON.stringify(line)}\n`);
    await eventually(() => expect(heard).toBeGreaterThan(before));
  }

  test('requests one tag, never all tags', async () => {
    const pulled = pull();
    await eventually(() => expect(pulling).toBeDefined());
    expect(requests.at(-1)).toBe('POST /images/create?fromImage=app&tag=latest');
    pulling?.end();
    await pulled;
  });

  test('fails if the image cannot be synced to disk', async () => {
    info = { DockerRootDir: folder };
    breakSync();
    const pulled = expect(pull()).rejects.toThrow(`-f ${folder}: Input/output error`);
    await eventually(() => expect(pulling).toBeDefined());
    pulling?.end();
    await pulled;
  });

  test("sends the host's credentials for the registry", async () => {
    const auths = { 'a.example.org': { auth: Buffer.from('ann:secret').toString('base64') } };
    writeFileSync(join(folder, 'config.json'), JSON.stringify({ auths }));
    vi.stubEnv('DOCKER_CONFIG', folder);
    onTestFinished(() => void vi.unstubAllEnvs());
    const logins: unknown[] = [];
    answer = (request, response) => {
      if (request.method === 'GET') return void response.writeHead(404).end('{"message":"No such image"}');
      const { 'x-registry-auth': login = '' } = request.headers;
      logins.push(login === '' ? undefined : JSON.parse(Buffer.from(`${login}`, 'base64url').toString()));
      response.end();
    };
    await runtime.ensureImage('a.example.org/app:1', { signal });
    await runtime.ensureImage('b.example.org/app:1', { signal });
    const serveraddress = 'a.example.org';
    expect(logins).toEqual([{ username: 'ann', password: 'secret', serveraddress }, undefined]);
  });

  test('times out after 60 s without progress', async () => {
    const pulled = expect(pull()).rejects.toMatchObject({
      code: 'Unavailable',
      message: 'cannot pull image app: no progress for 60 s',
    });
    await eventually(() => expect(pulling).toBeDefined());
    await clock.advance(60_000);
    await pulled;
  });

  test('continues as long as it makes progress', async () => {
    const pulled = pull();
    await eventually(() => expect(pulling).toBeDefined());
    for (let minute = 0; minute < 20; minute++) {
      await progressed({ status: 'Downloading', id: 'a', progressDetail: { current: minute, total: 99 } });
      await clock.advance(59_000);
    }
    pulling?.end();
    await pulled;
  });

  test('can run for more than a day', async () => {
    const pulled = pull();
    await eventually(() => expect(pulling).toBeDefined());
    for (let turn = 0; turn < 52; turn++) {
      await progressed({ status: 'Extracting', id: 'a' });
      await clock.advance(29 * 60_000);
    }
    pulling?.end();
    await pulled;
  });

  test.each([
    ['no matching manifest for linux/amd64 in the manifest list entries', 'image-platform'],
    ['received unexpected HTTP status: 503 Service Unavailable', 'image-unreachable'],
    ['denied: Your authorization token has expired. Reauthenticate and try again.', 'image-login'],
  ])('that fails with "%s" has the cause %s', async (error, code) => {
    const pulled = pull();
    await eventually(() => expect(pulling).toBeDefined());
    pulling?.end(`${JSON.stringify({ error })}\n`);
    await expect(pulled).rejects.toMatchObject({ crashCause: { code } });
  });

  test('may be silent for 30 minutes while it extracts downloaded layers', async () => {
    const pulled = expect(pull()).rejects.toMatchObject({ message: expect.stringContaining('for 1800 s') });
    await eventually(() => expect(pulling).toBeDefined());
    await progressed({ status: 'Pulling fs layer', id: 'a' });
    await progressed({ status: 'Download complete', id: 'a' });
    await clock.advance(29 * 60_000);
    expect(clock.pendingTimers).toBe(1);
    await clock.advance(60_000);
    await pulled;
  });

  test('that fails partway reports the reason', async () => {
    const pulled = pull();
    await eventually(() => expect(pulling).toBeDefined());
    // Newer engines may omit the redundant `error` field.
    pulling?.end('{"errorDetail":{"message":"manifest unknown"}}\n');
    await expect(pulled).rejects.toMatchObject({
      code: 'ResourceNotFound',
      message: 'cannot pull image app: manifest unknown',
    });
  });
});

test("reuses the inspect result from ensureImage for an image's exposed ports", async () => {
  const image = { Id: 'sha256:0', Config: { ExposedPorts: { '80/tcp': {}, '53/udp': {} } } };
  answer = (_, response) => void response.end(JSON.stringify(image));
  await runtime.ensureImage('app', { signal });
  expect(await runtime.exposedPorts('app', { signal })).toEqual([
    { port: 53, protocol: 'udp' },
    { port: 80, protocol: 'tcp' },
  ]);
  expect(requests).toEqual(['GET /images/app/json']);
});

test('retries an inspect if the process exits while Podman reads it', async () => {
  answer = (_, response) => {
    if (requests.length > 1) response.writeHead(404).end('{}');
    else response.writeHead(500).end('{"message":"read /proc/662/cgroup: no such process"}');
  };
  expect(await runtime.inspect('abc', { signal })).toBeUndefined();
});
