/** An engine whose processes this host cannot see, as with gVisor. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { silentLog } from '../../base/log.ts';
import { dockerRuntime } from './docker-runtime.ts';

/** Above the highest possible Linux PID. */
const unseenPid = 2 ** 22 + 1;

test('a hanging check leaves at most three processes, and runs again once they exit', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-engine-'));
  let [started, isRunning] = [0, true];
  const server = createServer(({ method }, response) => {
    const answer = method === 'POST' ? { Id: `e${++started}` } : { Running: isRunning, Pid: unseenPid };
    response.writeHead(method === 'POST' ? 201 : 200).end(JSON.stringify(answer));
  });
  server.on('upgrade', (_request, socket) => {
    socket.on('error', () => undefined).resume();
    socket.write('HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n');
  });
  await once(server.listen(join(folder, 'engine.sock')), 'listening');
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  const warn = vi.fn();
  const log = { ...silentLog, warn, child: () => log };
  const runtime = dockerRuntime({ dockerHost: `unix://${folder}/engine.sock`, clock: virtualClock(), log });
  const timeOut = async (isRepeated: boolean): Promise<void> => {
    const late = new AbortController();
    const warnings = warn.mock.calls.length;
    await runtime.exec('c', { args: ['hang'], tty: false, stdin: false, isRepeated, signal: late.signal });
    late.abort();
    await expect.poll(() => warn.mock.calls.length).toBe(warnings + 1);
  };
  for (let run = 0; run < 3; run++) await timeOut(true);
  await expect(timeOut(true)).rejects.toThrow('3 earlier runs timed out and are still running');
  expect(started).toBe(3);
  await timeOut(false);
  isRunning = false;
  const ended = new AbortController();
  await runtime.exec('c', {
    args: ['hang'],
    tty: false,
    stdin: false,
    isRepeated: true,
    signal: ended.signal,
  });
  expect(started).toBe(5);
  isRunning = true;
  ended.abort();
  await expect.poll(() => warn.mock.calls.length).toBe(5);
});
