import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SkepError } from '../../base/core/errors.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import type { Engine } from './engine.ts';
import { endLeftExecs, hasStarted } from './exec-processes.ts';

test.each([
  ['Docker, not started', { Pid: 0, ExitCode: null, CanRemove: false }, false],
  ['Docker, running', { Pid: 7, ExitCode: null, CanRemove: false }, true],
  ['Docker, exited', { Pid: 7, ExitCode: 0, CanRemove: false }, true],
  ['Docker, failed to start', { Pid: 0, ExitCode: 126, CanRemove: false }, true],
  ['Podman, not started', { Pid: 0, ExitCode: 0, CanRemove: false }, false],
  ['Podman, running', { Pid: 7, ExitCode: 0, CanRemove: false }, true],
  ['Podman, exited', { Pid: 0, ExitCode: 0, CanRemove: true }, true],
  ['Podman, failed to start', { Pid: 0, ExitCode: 127, CanRemove: true }, true],
])('detects whether an exec process has started (%s): %s', (_, info, isStarted) => {
  expect(hasStarted(info)).toBe(isStarted);
});

test('finds a leftover command even if the engine reports its PID late and another exec is gone', async () => {
  const child = spawn('sleep', ['600'], { env: { PATH: process.env['PATH'], LEFT: 'by-the-last-agent' } });
  onTestFinished(() => void child.kill());
  await once(child, 'spawn');
  await expect.poll(() => readFile(`/proc/${child.pid}/environ`, 'utf8')).toContain('LEFT=');
  const numbers = [0, 0];
  const inspect = async (exec: string) => {
    if (exec === 'gone') throw new SkepError('ResourceNotFound', 'no such exec');
    return { Running: true, Pid: numbers.pop() ?? child.pid };
  };
  const docker = {
    getContainer: () => ({ inspect: async () => ({ ExecIDs: ['gone', 'late'] }) }),
    getExec: (exec: string) => ({ inspect: () => inspect(exec) }),
  };
  const call = (_: unknown, ask: (through: object) => Promise<unknown>) => ask(docker);
  const matches = vi.fn(() => false);
  const options = { variable: 'LEFT', matches, signal: new AbortController().signal };
  await endLeftExecs({ clock: systemClock, call } as unknown as Engine, 'c', options);
  expect(matches.mock.calls).toEqual([['by-the-last-agent']]);
});
