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
