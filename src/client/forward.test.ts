/** Tests forwarding between real ports, through the cell code and an in-memory socket. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { type SocketPair, socketPair } from '../../test/kit/socket-pair.ts';
import type { Container } from '../agent/core/container.ts';
import type { Ways } from '../agent/forward/connect.ts';
import { serveForward } from '../agent/forward/serve-forward.ts';
import { sendControl, sendError } from '../agent/links/send.ts';
import { SkepError } from '../base/core/errors.ts';
import { systemClock as clock } from '../base/node/system-clock.ts';
import type { Client } from './client.ts';
import { parsePortPair } from './core/port-pair.ts';
import { type ForwardOptions, startForward } from './forward.ts';

async function listening(serve: (socket: Socket) => void): Promise<number> {
  const server = createServer({ allowHalfOpen: true }, (socket) =>
    serve(socket.on('error', () => undefined)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

function server(change: Partial<Ways> = {}) {
  const state = { index: 0, isAway: false, refusals: [] as SkepError[], pairs: [] as SocketPair[] };
  const openStream: Client['openStream'] = async ({ port = 0, check = false }) => {
    const refusal = state.refusals.shift();
    if (refusal !== undefined) throw refusal;
    const pair = socketPair({ maxQueued: 4 });
    state.pairs.push(pair);
    const gone = new AbortController();
    void pair.right.closed.then(() => gone.abort());
    const container = {
      identity: { kind: 'lrp', guid: 'db', index: state.index },
      ipAddress: '127.0.0.1',
    } as Container;
    const ways = { clock, witness: undefined, isRootless: false, relays: undefined, ...change };
    serveForward(ways, container, pair.right, { kind: 'forward', instanceGuid: '', port, check }, gone.signal)
      .then(
        () => sendControl(pair.right, { kind: 'exit' }),
        (error: unknown) => sendError(pair.right, error),
      )
      .catch(() => undefined);
    return pair.left;
  };
  const call = async () => (state.isAway ? Promise.reject(new Error('away')) : {});
  return Object.assign(state, { client: { address: 'host-a', openStream, call } as unknown as Client });
}

async function forwarded(remote: number, servers = [server()], more: Partial<ForwardOptions> = {}) {
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const states: string[] = [];
  const forward = await startForward({
    target: 'db',
    local: 0,
    remote,
    clients: () => servers.map(({ client }) => client) as [Client],
    clock,
    signal: stop.signal,
    onState: ({ trouble, instance }) => states.push(trouble || instance),
    ...more,
  });
  const open = () => connect({ host: '127.0.0.1', port: forward.local, allowHalfOpen: true });
  return { forward, states, stop, open };
}

const all = (socket: Socket) => buffer(socket.iterator({ destroyOnReturn: false }));

test('parses ports in kubectl syntax', () => {
  expect(['80', '8080:80', ':80', '0:80'].map(parsePortPair)).toEqual(
    [80, 8_080, 0, 0].map((local) => ({ local, remote: 80 })),
  );
  expect(
    ['0', '80:', '65536', '65536:80', 'http', '1:2:3'].flatMap((one) => parsePortPair(one) ?? []),
  ).toEqual([]);
});

test('a client that half-closes still receives the response', async () => {
  const port = await listening((socket) => void all(socket).then((asked) => socket.end(asked)));
  const { open, forward, states } = await forwarded(port);
  const data = randomBytes(2 << 20);
  expect((await buffer(open().end(data))).equals(data)).toBe(true);
  await expect.poll(() => forward.connections).toBe(0);
  expect(states).toEqual([]);
});

test("a service that half-closes still receives the client's data", async () => {
  const got = Promise.withResolvers<string>();
  const { open } = await forwarded(await listening((socket) => got.resolve(text(socket.end('hello')))));
  const client = open();
  expect(String(await all(client))).toBe('hello');
  client.end('late');
  expect(await got.promise).toBe('late');
});

test('a stalled client applies backpressure to the service without losing data', async () => {
  const [block, blocks] = [Buffer.alloc(1 << 20), 64];
  let sent = 0;
  const flood = async (socket: Socket) => {
    for (; sent < blocks; sent++) if (!socket.write(block)) await once(socket, 'drain');
    socket.end();
  };
  const client = (await forwarded(await listening((socket) => void flood(socket)))).open();
  await once(client, 'readable');
  for (let before = -1; before !== sent; await clock.sleep(100, new AbortController().signal)) before = sent;
  expect(sent).toBeLessThan(blocks / 2);
  let bytes = 0;
  for await (const chunk of client) bytes += (chunk as Buffer).length;
  expect(bytes).toBe(blocks << 20);
});

test('resets a broken connection at both ends, and accepts the next one', async () => {
  const ends: Promise<unknown>[] = [];
  const port = await listening((socket) => {
    ends.push(all(socket).catch((error: unknown) => error));
    socket.write('half');
  });
  const one = server();
  const { open, states } = await forwarded(port, [one]);
  const client = open();
  await once(client, 'data');
  one.pairs.at(-1)?.cut();
  await expect(all(client)).rejects.toMatchObject({ code: 'ECONNRESET' });
  expect(await ends[0]).toMatchObject({ code: 'ECONNRESET' });
  await once(
    open().on('error', () => undefined),
    'data',
  );
  expect(states).toEqual(['the connection through host-a was lost', 'db/0']);
});

test('a new connection waits for another server, and for the next instance', async () => {
  const [first, second] = [server(), server()];
  const { open, states } = await forwarded(await listening((socket) => socket.end('here')), [first, second]);
  first.isAway = true;
  first.refusals.push(new SkepError('Unavailable', 'host-a is away'));
  second.refusals.push(new SkepError('NotRunning', 'db/0 does not run now'));
  second.index = 1;
  expect(await text(open().end())).toBe('here');
  expect(states).toEqual(['host-a is away; queuing new connections', 'db/1']);
});

test('rejects a local port that is in use and suggests an alternative', async () => {
  const local = await listening(() => undefined);
  await expect(forwarded(5_432, [server()], { local })).rejects.toMatchObject({
    code: 'ResourceExists',
    message: `local port ${local} is already in use`,
    hint: expect.stringContaining('use :5432 to pick a free port'),
  });
});

test('stopping a forward frees its port and resets its connections', async () => {
  const { open, stop } = await forwarded(await listening((socket) => socket.write('x')));
  const client = open();
  await once(client, 'data');
  stop.abort();
  await expect(all(client)).rejects.toMatchObject({ code: 'ECONNRESET' });
  await expect(all(open())).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});

test('warns at startup if nothing listens on the port, and lists the open ports', async () => {
  const witness = { see: () => ({ name: 'postgres', state: 'S', listens: ['5432'] }) };
  const { open, states } = await forwarded(5_433, [server({ witness, isRootless: true })]);
  expect(states).toEqual(['nothing is listening on port 5433 (it listens on 5432)']);
  await expect(all(open())).rejects.toMatchObject({ code: 'ECONNRESET' });
});

test("a rootless cell never connects to a container's IP from the host network", async () => {
  let connections = 0;
  const { open, states } = await forwarded(await listening(() => connections++), [
    server({ isRootless: true }),
  ]);
  await expect(all(open())).rejects.toMatchObject({ code: 'ECONNRESET' });
  expect([connections, states]).toEqual([0, [expect.stringContaining('busybox-static')]]);
});
