import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished, test } from 'vitest';
import { addressText, findEngine, QuietAgent } from './engine.ts';

it('inspecting the HTTP agent, as docker-modem does on each request, omits its sockets', () => {
  const agent = new QuietAgent();
  expect(inspect({ agent }, { showHidden: true, depth: null })).toBe('{ agent: Agent }');
});

/** Starts a fake engine that never closes idle connections. */
async function patientServer(answer: (request: IncomingMessage, response: ServerResponse) => void) {
  const folder = mkdtempSync(join(tmpdir(), 'skep-engine-'));
  const server = createServer({ keepAliveTimeout: 0 }, answer);
  const connections: Promise<unknown>[] = [];
  server.on('connection', (socket: Socket) => connections.push(once(socket, 'close')));
  server.listen(join(folder, 'engine.sock'));
  await once(server, 'listening');
  onTestFinished(async () => {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
    rmSync(folder, { recursive: true });
  });
  return { socketPath: join(folder, 'engine.sock'), connections };
}

it('closes idle connections', async () => {
  const { socketPath, connections } = await patientServer((_, response) => void response.end('well'));
  const agent = new QuietAgent(50);
  const [response] = (await once(get({ socketPath, agent }), 'response')) as [IncomingMessage];
  response.resume();
  await once(response, 'end');
  expect(connections).toHaveLength(1);
  // The test times out if the connection stays open.
  await connections[0];
});

it('keeps a silent connection open while it is in use', async () => {
  let silent: ServerResponse | undefined;
  const { socketPath } = await patientServer((_, response) => {
    response.write('first');
    silent = response;
  });
  const request = get({ socketPath, agent: new QuietAgent(20) });
  let timeouts = 0;
  const quiet = new Promise<void>((resolve) => request.on('timeout', () => ++timeouts === 1 && resolve()));
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  let text = '';
  response.setEncoding('utf8').on('data', (part: string) => {
    text += part;
  });
  await quiet;
  silent?.end('last');
  await once(response, 'end');
  expect(text).toBe('firstlast');
});

describe('engine address', () => {
  describe('without an address', () => {
    test.each([
      ['both engines', ['/var/run/docker.sock', '/run/podman/podman.sock'], '/var/run/docker.sock'],
      ['only Podman', ['/run/podman/podman.sock'], '/run/podman/podman.sock'],
      ['none', [], '/var/run/docker.sock'],
    ])('picks the socket on a host with %s', (_, there, path) => {
      const surroundings = { environment: {}, exists: (candidate: string) => there.includes(candidate) };
      expect(findEngine(undefined, surroundings)).toEqual({ kind: 'socket', path });
    });
  });

  test('uses DOCKER_HOST unless an address is configured', () => {
    const surroundings = { environment: { DOCKER_HOST: 'unix:///run/env.sock' }, exists: () => true };
    expect(findEngine(undefined, surroundings)).toEqual({ kind: 'socket', path: '/run/env.sock' });
    expect(findEngine('unix:///run/file.sock', surroundings)).toEqual({
      kind: 'socket',
      path: '/run/file.sock',
    });
  });

  test.each([
    ['unix:///run/x.sock', '/run/x.sock'],
    ['tcp://127.0.0.1:2375', 'tcp://127.0.0.1:2375'],
    ['tcp://engine.local', 'tcp://engine.local:2375'],
    ['tcp://[::1]:99', 'tcp://[::1]:99'],
  ])('accepts %s', (dockerHost, text) => {
    expect(addressText(findEngine(dockerHost))).toBe(text);
  });

  test.each(['ssh://host', 'npipe:////./pipe/x', 'unix://', 'unix://relative', 'localhost', 'tcp://a:b'])(
    'rejects %s',
    (dockerHost) => {
      expect(() => findEngine(dockerHost)).toThrow(
        expect.objectContaining({ code: 'InvalidConfig', message: expect.stringContaining(dockerHost) }),
      );
    },
  );
});
