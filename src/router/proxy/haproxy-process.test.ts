import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../base/node/system-clock.ts';
import { HaproxyProcess } from './haproxy-process.ts';

test('a master that is silent after a reload has not ended', async ({ signal }) => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-haproxy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const haproxy = new HaproxyProcess({ folder, unit: undefined, clock: systemClock, signal });
  expect(await haproxy.pids('master')).toEqual([]);
  const ofMaster = ['', '', '7 master 1\n8 worker 0\n'];
  const answers = { master: () => ofMaster.shift() ?? '', worker: () => 'Pid: 8\n' };
  for (const [name, answer] of Object.entries(answers)) {
    const server = createServer((socket) => socket.once('data', () => socket.end(answer())));
    onTestFinished(() => void server.close());
    await once(server.listen(join(folder, `${name}.sock`)), 'listening');
  }
  expect(await haproxy.pids('master')).toEqual([7]);
});

test('the master is asked for the figures only while there are several workers, or a new one', async ({
  signal,
}) => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-haproxy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const haproxy = new HaproxyProcess({ folder, unit: undefined, clock: systemClock, signal });
  let workers = [8];
  let asked = 0;
  const master = (): string => {
    asked += 1;
    return workers.map((pid) => `${pid} worker\n`).join('');
  };
  for (const [name, answer] of Object.entries({ master, worker: () => `Pid: ${workers[0]}\n` })) {
    const server = createServer((socket) => socket.once('data', () => socket.end(answer())));
    onTestFinished(() => void server.close());
    await once(server.listen(join(folder, `${name}.sock`)), 'listening');
  }
  const look = async (now: number[]): Promise<[number[], boolean]> => {
    [workers, asked] = [now, 0];
    return [[...(await haproxy.allStats()).keys()], asked > 0];
  };
  expect(await look([8])).toEqual([[8], true]);
  expect(await look([8])).toEqual([[8], false]);
  expect(await look([9, 8])).toEqual([[9, 8], true]);
  expect(await look([9, 8])).toEqual([[9, 8], true]);
  expect(await look([9])).toEqual([[9], true]);
  expect(await look([9])).toEqual([[9], false]);
});
