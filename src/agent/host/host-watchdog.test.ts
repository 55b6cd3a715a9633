/** Uses real shells. A `sleep` stands in for the agent, and the program only records its duty. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { silentLog } from '../../base/log.ts';
import type { Container } from '../runtime.ts';
import { afterProblems, type Duty } from '../volumes/watchdog.ts';
import { hostWatchdog } from './host-watchdog.ts';
import { secretDirectory } from './secret-directory.ts';

const { signal } = new AbortController();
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
      problems: (...ids: string[]) =>
        afterProblems(watchdog, () => ids.map((id) => ({ id, identity: { guid: 'db' } }) as Container)),
      die: async () => child.kill() && (await once(child, 'exit')),
    };
  }
  return { startAgent, warn, done: () => (existsSync(file) ? readFileSync(file, 'utf8') : '') };
}

test("runs a dead agent's duty once, and skips a disarmed duty", async () => {
  const { startAgent, done } = host();
  const agent = startAgent();
  (await agent.arm(after('taken back')))();
  await agent.arm(after('unlock'));
  await agent.die();
  await expect.poll(done).not.toBe('');
  await startAgent().arm(after('next'));
  expect(JSON.parse(done())).toEqual(after('unlock'));
});

test('ends a pause at its time limit even if the agent is hung rather than dead', async () => {
  const { startAgent, done } = host();
  await startAgent().arm({ kind: 'unpause', containerIds: ['c1'], limitMs: 0 });
  await expect.poll(done).toContain('unpause');
});

test('the next agent retries leftover duties before its own backup, and logs a failure', async () => {
  const { startAgent, warn } = host();
  const agent = startAgent('false');
  await agent.arm(after('unlock'));
  await agent.die();
  await startAgent('echo status 3 >&2; false').arm(after('next'));
  expect(warn.mock.calls).toEqual([['volume.duty_failed', { reason: 'status 3' }]]);
});

test('later agents report a failed duty until the container is replaced or backed up again', async () => {
  const { startAgent } = host();
  const first = startAgent('false');
  await first.arm(after('unlock'));
  await first.die();
  const problems = [{ code: 'backup.after', reason: 'db' }];
  const second = startAgent('false');
  await expect.poll(() => second.problems('c1')).toEqual(problems);
  const third = startAgent('false');
  await expect.poll(() => third.problems('c1')).toEqual(problems);
  expect(third.problems('c2')).toEqual([]);
  await third.arm(after('unlock'));
  expect(third.problems('c1')).toEqual([]);
});
