/** Runs real `skep` commands against a simulated cluster. Time passes only while a command waits. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { routes } from '../../../src/api/endpoints.ts';
import type { SkepError } from '../../../src/base/core/errors.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import type { CliResult } from '../../kit/cli/cli-fixture.ts';
import { runCli } from '../../kit/cli/cli-run.ts';
import type { Shop } from './shop.ts';

async function respond(shop: Shop, directory: string, request: IncomingMessage): Promise<unknown> {
  const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost');
  if (pathname === routes.challenge.path) return { file: join(directory, randomUUID()), ticket: 'ticket' };
  // Simulated servers have no etcd members, so their health would be unknown.
  if (pathname === routes.status.path) return { ...(await shop.ask('status', {})), servers: [] };

  const body = JSON.parse((await text(request)) || '{}') as object;

  for (const [name, { method, path }] of Object.entries(routes)) {
    const match = new RegExp(`^${path.replaceAll(/:(\w+)/g, '(?<$1>[^/]+)')}$`).exec(pathname);
    if (method !== request.method || match === null) continue;

    const input = { params: { ...match.groups }, query: Object.fromEntries(searchParams), body };
    return await shop.ask(name as keyof typeof routes, input);
  }
  throw new Error(`no endpoint matches ${pathname}`);
}

export async function runSkep(shop: Shop, line: string): Promise<CliResult> {
  const { stage } = shop;
  let queue: Promise<unknown> = Promise.resolve();
  const enqueue = <T>(step: () => Promise<T>): Promise<T> => (queue = queue.then(step, step)) as Promise<T>;

  const directory = await mkdtemp(join(tmpdir(), 'skep-sim-'));
  const server = createServer((request, response) => {
    const send = (status: number, value: unknown) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(value));
    enqueue(() => respond(shop, directory, request)).then(
      (value) => send(200, value),
      ({ code = 'Internal', message, hint }: Partial<SkepError>) =>
        send(409, { error: { code, message, hint } }),
    );
  });
  const socket = join(directory, 'api.sock');
  await once(server.listen(socket), 'listening');

  const clock = {
    ...systemClock,
    now: () => stage.now,
    monotonic: () => stage.now,
    sleep: (ms: number) => enqueue(() => stage.advance(ms)),
  };
  try {
    const run = runCli(line.split(' '), { server: socket, clock });
    return { code: await run.code, out: run.out.text, err: run.err.text };
  } finally {
    server.close().closeAllConnections();
    await rm(directory, { recursive: true });
  }
}
