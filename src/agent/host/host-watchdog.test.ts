/** Real shells. A `sleep` stands for the agent, and the program only notes its duty. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { silentLog } from '../../base/log.ts';
import type { Duty } from '../volumes/watchdog.ts';
import { hostWatchdog } from './host-watchdog.ts';
import { secretDirectory } from './secret-directory.ts';

const { signal } = new AbortController();
const patience = { timeout: 20_000 };
const after = (command: string): Duty => ({ kind: 'after', containerIds: ['c1'], volumeId: 'v', command });

function host() {
  const dataDir = mkdtempSync(join(tmpdir(), 'skep-watchdog-'));
  const notes = secretDirectory({ socket: join(dataDir, 'socket'), dataDir });
  const file = join(dataDir, 'done');
  const warn = vi.fn();
  function startAgent(script = `cat >>${file}`) {
    const child = spawn('sleep', ['600']);
    onTestFinished(() => {
      for (const id of notes.owners()) notes.remove(id);
      rmSync(dataDir, { recursive: true, force: true });
      child.kill();
    });
    const program = async () => ['sh', '-c', script];
    const watchdog = hostWatchdog({
      notes,
      program,
      hasSystemd: false,
      agentPid: child.pid ?? 0,
      log: { ...silentLog, warn },
    });
    return {
      arm: (duty: Duty) => watchdog.arm(duty, signal),
      die: async () => child.kill() && (await once(child, 'exit')),
    };
  }
  return { startAgent, warn, done: () => (existsSync(file) ? readFileSync(file, 'utf8') : '') };
}

test('the duty of a dead agent is done once, and one that it took back is not', async () => {
  const { startAgent, done } = host();
  const agent = startAgent();
  (await agent.arm(after('taken back')))();
  await agent.arm(after('unlock'));
  await agent.die();
  await expect.poll(done, patience).not.toBe('');
  await startAgent().arm(after('next'));
  expect(JSON.parse(done())).toEqual(after('unlock'));
});

test('a pause ends at its limit although the agent only hangs', async () => {
  const { startAgent, done } = host();
  await startAgent().arm({ kind: 'unpause', containerIds: ['c1'], limitMs: 0 });
  await expect.poll(done, patience).toContain('unpause');
});

test('the next agent tries what is left before its own backup begins, and logs a failure', async () => {
  const { startAgent, warn } = host();
  const agent = startAgent('false');
  await agent.arm(after('unlock'));
  await agent.die();
  await startAgent('echo status 3 >&2; false').arm(after('next'));
  expect(warn.mock.calls).toEqual([['volume.duty_failed', { reason: 'status 3' }]]);
});
