/**
 * Runs `HostProxy` and web servers in a test's network namespace. It reads one JSON array per line, with the action
 * name first, and replies with one line.
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect, createServer as createTcpServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { WebSocket, WebSocketServer } from 'ws';
import { servicesMessageSchema } from '../../../src/api/networking/service-list.ts';
import { edgeListSchema } from '../../../src/api/routes/edge-shapes.ts';
import { systemRng as rng } from '../../../src/base/node/system-rng.ts';
import { linuxKernel } from '../../../src/router/kernel/linux-kernel.ts';
import { keepServiceList } from '../../../src/router/list.ts';
import { HaproxyProcess } from '../../../src/router/routes/proxy/haproxy-process.ts';
import { HostProxy } from '../../../src/router/routes/proxy/host-proxy.ts';
import { skippingClock as clock, skipToUpdateCheck } from '../../kit/networking/skipping-clock.ts';
import { recordingLog } from '../../kit/recording-log.ts';
import { startClients, type Visits } from '../../kit/routes/clients.ts';
import { optionActions } from './proxy-option-actions.ts';

const [folder = ''] = process.argv.slice(2);
const { log, lines } = recordingLog();
const common = {
  clock,
  log,
  rng,
  folder: join(folder, 'proxy'),
  unit: undefined,
  signal: new AbortController().signal,
};
const services = keepServiceList({
  ...common,
  memory: { read: () => undefined, write: async () => undefined },
});
const haproxy = new HaproxyProcess(common);
const servers = new Map<string, Server>();
let agent = new AbortController();
let proxy: HostProxy;
let taken = { isTried: false };
let waiting = 0;
let deaths = 0;
let revision = 0;
let echoed: number[] = [];
let socket: WebSocket;
let outgoing: Socket;
let stopLoad: () => Promise<Visits>;

async function answer(name: string, asked: IncomingMessage, response: ServerResponse): Promise<void> {
  const { url, headers } = asked;
  if (url === '/silent') return;
  if (url === '/events') return void response.write('data: first\n\n');
  if (url === '/early') return void response.writeHead(401, { connection: 'close' }).end();
  if (url === '/large') return void response.end(Buffer.alloc(40_000_000));
  const bytes = (await text(asked)).length;
  if (url === '/pause') return pause(response);
  if (url === '/half') return void response.write('half', () => asked.socket.destroy());
  if (url === '/die' || url === '/reset') {
    deaths += 1;
    return void (url === '/die' ? asked.socket.destroy() : asked.socket.resetAndDestroy());
  }
  const cookies = Number(/^\/cookies\/(\d+)$/.exec(url ?? '')?.[1] ?? 0);
  if (cookies > 0) response.setHeader('set-cookie', Array(cookies).fill(`a=${'x'.repeat(4_000)}`));
  response.setHeader('x-name', name).end(
    JSON.stringify({
      name,
      url,
      headers,
      bytes,
      port: asked.socket.remotePort,
      from: asked.socket.remoteAddress,
    }),
  );
}

async function pause(response: ServerResponse): Promise<void> {
  response.setHeader('content-type', 'text/event-stream').write('first ');
  await clock.sleep(3_000, common.signal);
  response.end('second');
}

const actions = {
  agent(holdMs: number) {
    agent.abort();
    agent = new AbortController();
    const certificate = (name: string) => readFile(join(folder, `${name}.pem`), 'utf8');
    const kernel = linuxKernel({ ...common, script: '' });
    proxy = new HostProxy({ ...common, signal: agent.signal, services, kernel, certificate, holdMs });
    proxy.onWaiting(() => waiting++);
  },
  take(list: unknown) {
    const own = { isTried: false };
    taken = own;
    proxy.take(edgeListSchema.parse(list), () => {
      own.isTried = true;
    });
  },
  skipToUpdateCheck,
  events: () => lines.map(({ event }) => event),
  isTried: () => taken.isTried,
  tell: (command: string) => haproxy.tell([command]),
  /** Starts HAProxy directly, as systemd would. */
  start: () => haproxy.start(),
  /** Returns whether the proxy has yet to apply the new revision. */
  services(listed: unknown) {
    const cells = [{ cell: 'h1', address: '127.0.0.9' }];
    const whole = { type: 'services', full: true, last: true, range: '198.19.0.0/16', gone: [], cells };
    services.take('h1', servicesMessageSchema.parse({ ...whole, revision: ++revision, services: listed }));
    return proxy.behind !== undefined;
  },
  state: async () => ({
    troubles: proxy.troubles,
    gaps: proxy.gaps(),
    waiting,
    isBehind: proxy.behind !== undefined,
    ...(await haproxy.worker()),
  }),
  traffic: () => proxy.traffic(),
  stats: () => haproxy.tell(['show stat']),
  requests: () => proxy.requests(),
  async serve(name: string, address: string, port: number) {
    const server = createServer(
      { maxHeaderSize: 1_000_000 },
      (asked, response) => void answer(name, asked, response).catch(() => undefined),
    );
    new WebSocketServer({ server }).on('connection', (one) => one.on('message', (data) => one.send(data)));
    servers.set(name, server);
    await once(server.listen(port, address), 'listening');
  },
  /** HTTPS on port 443, with the certificate `NAME.pem`. */
  async serveTls(name: string) {
    const pem = await readFile(join(folder, `${name}.pem`));
    const server = createTlsServer(
      { key: pem, cert: pem },
      (asked, response) => void answer(name, asked, response).catch(() => undefined),
    );
    servers.set(name, server);
    await once(server.listen(443, '0.0.0.0'), 'listening');
  },
  /** Starts a server that echoes the first chunk it receives. */
  async echo(address: string, port: number) {
    const server = createTcpServer((one) =>
      one
        .on('error', () => undefined)
        .once('data', (data) => {
          echoed = [...Buffer.from(data)];
          one.end(data);
        }),
    );
    await once(server.listen(port, address), 'listening');
  },
  echoed: () => echoed,
  ...optionActions,
  /** Stops the agent. HAProxy keeps running. */
  endAgent: () => agent.abort(),
  /** How many requests for `/die` or `/reset` have arrived. */
  deaths: () => deaths,
  /** Connects to the echo service, and returns the port that the kernel has given to the connection. */
  async dial() {
    outgoing = connect({ host: '198.19.1.3', port: 8000 });
    await once(outgoing, 'connect');
    return outgoing.localPort ?? 0;
  },
  hangUp: () => void outgoing.resetAndDestroy(),
  /** Stops the agent and HAProxy, as a reboot would. */
  async endAll() {
    agent.abort();
    await haproxy.stop();
    while ((await haproxy.worker().catch(() => 'ends')) !== undefined) await clock.sleep(25, common.signal);
  },
  close: (name: string) => void servers.get(name)?.close(),
  load(host: string, address?: string, keepAlive?: boolean) {
    stopLoad = startClients(address ?? '127.0.0.1', [host], keepAlive);
  },
  counts: () => stopLoad(),
  async openSocket(host: string) {
    socket = new WebSocket('ws://127.0.0.1/', { headers: { host } });
    await once(socket, 'open');
  },
  async lastWord(word: string) {
    socket.send(word);
    const [heard] = (await once(socket, 'message')) as [Buffer];
    socket.close();
    return heard.toString();
  },
};
export type ProxyActions = typeof actions;

for await (const line of createInterface({ input: process.stdin })) {
  const [deed, ...args] = JSON.parse(line) as [keyof ProxyActions, ...unknown[]];
  const act = async () => ({ value: await (actions[deed] as (...all: unknown[]) => unknown)(...args) });
  process.stdout.write(
    `${JSON.stringify(await act().catch((error: unknown) => ({ error: String(error) })))}\n`,
  );
}
agent.abort();
await haproxy.stop();
process.exit();
