import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '../../../base/node/system-clock.ts';
import { runShortProgram } from '../../../base/short-program.ts';
import { HaproxyProcess, howItEnded } from './haproxy-process.ts';

test('waits for a master that is briefly unresponsive after a reload', async ({ signal }) => {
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

test('queries the master for stats only if there are several workers or a new one', async ({ signal }) => {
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

test('ignores an exited worker that the master still lists', async ({ signal }) => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-haproxy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const { pid: ended } = spawnSync('true');
  const list = `7 master 2\n# workers\n8 worker 0\n# old workers\n${ended} worker 2\n${process.pid} worker 1\n`;
  const server = createServer((socket) => socket.once('data', () => socket.end(list)));
  onTestFinished(() => void server.close());
  await once(server.listen(join(folder, 'master.sock')), 'listening');
  const haproxy = new HaproxyProcess({ folder, unit: undefined, clock: systemClock, signal });
  expect(await haproxy.pids('worker')).toEqual([8, process.pid]);
});

test.for([
  ['HAProxy version 2.4.22-0ubuntu0.22.04.3', 'HAProxy 2.4.22 is too old'],
  ['HA-Proxy version 2.2.9-2+deb11u6', 'HAProxy 2.2.9 is too old'],
  ['HAProxy version 3.0.11-1', 'complains: unknown keyword'],
])('when %s rejects a config, reports: %s', async ([version, told], { signal }) => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-haproxy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const script = `[ "$1" = -v ] && exec echo '${version}'; echo '[ALERT] (1) : unknown keyword' >&2; exit 1`;
  writeFileSync(join(folder, 'haproxy'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const haproxy = new HaproxyProcess({ folder, unit: undefined, clock: systemClock, signal });
  expect(await haproxy.check('any.cfg').then((text) => `complains: ${text}`, String)).toContain(told);
});

test('reports a failed reload', async ({ signal }) => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-haproxy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  let failed = 1;
  const master = (line: string): string => {
    if (line.startsWith('reload')) failed += 1;
    return `7 master 3 [failed: ${failed}]\n8 worker 0\n`;
  };
  for (const [name, answer] of Object.entries({ master, worker: () => 'Pid: 8\ndescription: old\n' })) {
    const server = createServer((socket) => socket.once('data', (line) => socket.end(answer(String(line)))));
    onTestFinished(() => void server.close());
    await once(server.listen(join(folder, `${name}.sock`)), 'listening');
  }
  const haproxy = new HaproxyProcess({ folder, unit: undefined, clock: systemClock, signal });
  await expect(haproxy.load('new')).rejects.toThrow('could not load the new routes');
});

test.for([
  ['kill -KILL $$', 'was killed. This host may be out of memory. To check the kernel log: journalctl -k'],
  ['echo no library >&2; exit 127', 'exited with status 127: no library'],
])('explains a config check that ends with `%s`', async ([script, told], { signal }) => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-haproxy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'haproxy'), `#!/bin/sh\necho '[NOTICE] (1) : version' >&2; ${script}\n`, {
    mode: 0o755,
  });
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const haproxy = new HaproxyProcess({ folder, unit: undefined, clock: systemClock, signal });
  await expect(haproxy.check('any.cfg')).rejects.toThrow(`the HAProxy configuration check ${told}`);
});

test('reports a timeout as the cause', async () => {
  const late = runShortProgram('sleep', ['100'], { deadlineMs: 1 });
  expect(await late.catch(howItEnded)).toMatch(/^timed out after 20 s/);
});
