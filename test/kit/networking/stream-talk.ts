/**
 * Measures a network path: the throughput of one connection, and a new connection's time to first byte. Runs in a
 * container's network; see spots.ts.
 * `node stream-talk.ts serve PORT` runs until stdin closes.
 * `node stream-talk.ts measure PORT HOST...` prints { gbitPerSecond, connectMs } per host as JSON.
 * `node stream-talk.ts flow PORT HOST...` prints Gbit/s per host as JSON, for slow paths.
 */

import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export interface Way {
  readonly gbitPerSecond: number;
  /** The median of many sequential connections. */
  readonly connectMs: number;
}

const chunk = Buffer.alloc(2 ** 20);

/** Answers the first byte: `s` with a stream, anything else with one byte. */
async function serve(port: number): Promise<void> {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', (first) => {
      if (String(first) !== 's') return void socket.end('!');
      const send = (): void => {
        while (socket.writable && socket.write(chunk));
      };
      socket.on('drain', send);
      send();
    });
  });
  server.listen(port);
  process.stdin.resume();
  await once(process.stdin, 'end');
  process.exit();
}

/** Opens a stream that is paused between samples. Returns a function that samples its rate in Gbit/s. */
async function streamFrom(host: string, port: number): Promise<() => Promise<number>> {
  let bytes = 0;
  const callback = (read: number): boolean => {
    bytes += read;
    return true;
  };
  const socket = connect({ host, port, onread: { buffer: chunk, callback } });
  await once(socket, 'connect', { signal: AbortSignal.timeout(10_000) });
  socket.pause().unref().write('s');
  return async () => {
    socket.resume();
    // Exclude data that was already buffered.
    await sleep(20);
    const [before, startedAt] = [bytes, performance.now()];
    await sleep(80);
    socket.pause();
    return ((bytes - before) * 8) / (performance.now() - startedAt) / 1e6;
  };
}

async function connectMs(host: string, port: number): Promise<number> {
  const from = performance.now();
  const socket = connect({ host, port, noDelay: true });
  socket.write('p');
  await once(socket, 'data', { signal: AbortSignal.timeout(10_000) });
  const ms = performance.now() - from;
  socket.destroy();
  return ms;
}

/** Returns the median for each path. Interleaving short samples spreads background load evenly across them. */
async function inTurns(turns: number, ways: readonly (() => Promise<number>)[]): Promise<number[]> {
  const found = ways.map((): number[] => []);
  for (let turn = 0; turn < turns; turn++) {
    for (const [at, way] of ways.entries()) found[at]?.push(await way());
  }
  return found.map((values) => values.sort((a, b) => a - b)[turns / 2] ?? 0);
}

async function measure(port: number, hosts: readonly string[]): Promise<Way[]> {
  const addresses = await Promise.all(hosts.map(async (host) => (await lookup(host)).address));
  const rates = await inTurns(20, await Promise.all(addresses.map((host) => streamFrom(host, port))));
  const times = await inTurns(
    300,
    addresses.map((host) => () => connectMs(host, port)),
  );
  return rates.map((gbitPerSecond, at) => ({ gbitPerSecond, connectMs: times[at] ?? 0 }));
}

/**
 * Uses a new stream per sample. On a slow path, a paused stream would keep filling its buffers during the next sample.
 */
async function flow(port: number, hosts: readonly string[]): Promise<number[]> {
  const rates: number[] = [];
  for (const host of hosts) {
    const socket = connect({ host, port });
    socket.write('s');
    await once(socket, 'data', { signal: AbortSignal.timeout(10_000) });
    socket.resume();
    // Wait out TCP slow start.
    await sleep(250);
    const [before, startedAt] = [socket.bytesRead, performance.now()];
    await sleep(1_000);
    rates.push(((socket.bytesRead - before) * 8) / (performance.now() - startedAt) / 1e6);
    socket.resetAndDestroy();
  }
  return rates;
}

const [verb = '', port = '', ...hosts] = process.argv.slice(2);
if (verb === 'serve') await serve(Number(port));
else process.stdout.write(JSON.stringify(await (verb === 'flow' ? flow : measure)(Number(port), hosts)));
