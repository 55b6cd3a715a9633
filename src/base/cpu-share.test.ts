import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setPriority, tmpdir } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { because } from '../../test/kit/skips.ts';
import { favourProcess, yieldToContainers } from './cpu-share.ts';

const noAutogroup = existsSync('/proc/self/autogroup') ? undefined : 'this kernel has no autogroups';

async function sleeper(detached: boolean): Promise<number> {
  const child = spawn('sleep', ['60'], { detached, stdio: 'ignore' });
  await once(child, 'spawn');
  onTestFinished(() => void child.kill('SIGKILL'));
  return child.pid as number;
}
const shareOf = (pid: number): string => readFileSync(`/proc/${pid}/autogroup`, 'utf8').trim();

test.skipIf(because(noAutogroup))("applies a session leader's niceness to its autogroup", async () => {
  const pid = await sleeper(true);
  setPriority(pid, 3);
  favourProcess(pid);
  expect(shareOf(pid)).toMatch(/nice 3$/);
});

test.skipIf(because(noAutogroup))('does nothing for a process that is not a session leader', async () => {
  const pid = await sleeper(false);
  const before = shareOf(pid);
  setPriority(pid, 3);
  favourProcess(pid);
  expect(shareOf(pid)).toBe(before);
});

test.each([
  [
    'moves a child of the service and its children into their own scope',
    '0::/system.slice/skep.service',
    false,
    true,
  ],
  ['creates no scope for a child that exits immediately', '0::/system.slice/skep.service', true, false],
  ['creates no scope for a child of a CLI command', '0::/user.slice/session-1.scope', false, false],
])('%s', async (_name, groups, hasEnded, isMoved) => {
  const folder = mkdtempSync(`${tmpdir()}/skep-share-`);
  writeFileSync(`${folder}/calls`, '');
  // The fake busctl fails, which must be harmless.
  writeFileSync(`${folder}/busctl`, `#!/bin/sh\necho "$*" >${folder}/calls; exit 1`, { mode: 0o755 });
  vi.stubEnv('PATH', folder);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  const ended = hasEnded ? AbortSignal.abort() : new AbortController().signal;
  const child = spawn('/bin/sh', ['-c', '/bin/sleep 60 & echo $!; wait'], { detached: true });
  onTestFinished(() => void process.kill(-(child.pid as number), 'SIGKILL'));
  const grandchild = String(await once(child.stdout, 'data')).trim();
  await yieldToContainers(child.pid, { sleep: async () => undefined }, ended, groups);
  expect(
    readFileSync(`${folder}/calls`, 'utf8').includes(
      `skep-work-${child.pid}.scope fail 2 PIDs au 2 ${child.pid} ${grandchild}`,
    ),
  ).toBe(isMoved);
});
