/**
 * Measures a way through the network: how much passes through one connection, and how long a new connection takes until
 * its answer. It runs in the network of a container: see spots.ts.
 *
 *     node stream-talk.ts serve PORT              until its standard input ends
 *     node stream-talk.ts measure PORT HOST...    prints { gbitPerSecond, connectMs } of each as JSON
 *     node stream-talk.ts flow PORT HOST...       prints the Gbit/s of each as JSON; for slow ways
 */

import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export interface Way {
  readonly gbitPerSecond: number;
  /** The median of many connections, one after the other. */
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

/** A stream that flows only while it is measured. Returns what measures it for a moment, in Gbit/s. */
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
    // What has waited in the buffers does not count.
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

/** The median of each. Short turns give all of them the same share of whatever else the machine does. */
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

/** A paused stream would still fill its buffers through the next turn of a slow way. So each turn has its own. */
async function flow(port: number, hosts: readonly string[]): Promise<number[]> {
  const rates: number[] = [];
  for (const host of hosts) {
    const socket = connect({ host, port });
    socket.write('s');
    await once(socket, 'data', { signal: AbortSignal.timeout(10_000) });
    socket.resume();
    // TCP starts slowly.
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
