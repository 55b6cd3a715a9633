/** Runs real shells under a process that adopts and reports orphans, like PostgreSQL as PID 1. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { because } from '../../../test/kit/skips.ts';
import { silentLog as log } from '../../base/log.ts';
import { systemClock as clock } from '../../base/node/system-clock.ts';
import { signalPid } from '../../base/signal-pid.ts';
import { CommandProcesses } from './command-processes.ts';
import { readProc, sessionOf } from './host-processes.ts';

const prctl = process.arch === 'x64' ? 157 : 167;
/** 36 is PR_SET_CHILD_SUBREAPER. */
const adopter = `use POSIX; $| = 1; syscall(${prctl}, 36, 1, 0, 0, 0) == 0 or die;
$first = fork or do { setsid; open STDOUT, '>/dev/null'; exec @ARGV }; print $first;
while (($pid = wait) > 0) { print " $?" if $pid != $first }`;

const lacks = (...programs: string[]) =>
  programs.map((one) => (spawnSync(one, ['--help']).error ? `no ${one}` : undefined)).find(Boolean);

/** Starts the script and resolves once its `sleep` is running. `%` in the script expands to that command. */
async function start(shell: string, script: string, isTolerant = false) {
  const cwd = mkdtempSync(join(tmpdir(), 'skep-ending-'));
  const words = [...shell.split(' '), '-c', script.replaceAll('%', '/bin/sleep 600')];
  const child = spawn('perl', ['-e', `${isTolerant ? '' : '$SIG{CHLD} = sub {};'} ${adopter}`, ...words], {
    cwd,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const closed = once(child, 'close');
  let said = '';
  child.stdout.on('data', (chunk: Buffer) => (said += chunk.toString()));
  await once(child.stdout, 'data');
  const leader = Number(said);
  const session = { ...sessionOf(leader, ''), init: () => child.pid };
  const list = () => session.list();
  onTestFinished(() => {
    for (const { pid } of list()) signalPid(pid, 'SIGKILL');
    rmSync(cwd, { recursive: true });
  });
  const names = () => list().map(({ pid }) => readProc(`${pid}/comm`).trim());
  const isAsleep = () => names().includes('sleep') && list().every(({ state }) => state === 'S');
  await expect.poll(isAsleep).toBe(true);
  const result = () => closed.then(() => ({ orphans: said.split(' ').slice(1), files: readdirSync(cwd) }));
  return { processes: new CommandProcesses({ clock, log }, session), names, result };
}

for (const shell of ['dash', 'bash', 'busybox sh']) {
  describe.skipIf(because(lacks('perl', 'prlimit', shell.split(' ')[0] ?? '')))(shell, () => {
    test.each([
      '% | cat',
      '% | cat; /bin/mkdir next',
      '%; echo >next; /bin/mkdir last',
      '(%; /bin/mkdir inner) | cat || /bin/mkdir next',
      '% & % & wait; /bin/mkdir next',
      'rows=$(%); /bin/mkdir next',
      'while :; do %; /bin/mkdir next; done',
      'trap : EXIT; % | cat; /bin/mkdir next',
      '/usr/bin/timeout 900 %; /bin/mkdir next',
    ])('%s leaves no orphaned processes and starts no new ones', async (script) => {
      const [asked, killed] = await Promise.all([start(shell, script), start(shell, script)]);
      asked.processes.askToEnd('SIGTERM');
      await killed.processes.kill();
      for (const { result } of [asked, killed]) expect(await result()).toEqual({ orphans: [], files: [] });
    });

    test.each(['% | cat', '% & wait'])(
      'a shell with a SIGTERM trap leaves no orphans when it is running %s',
      async (work) => {
        const { processes, result } = await start(
          shell,
          `trap 'echo >clean; exit' TERM; ${work}; echo >next`,
        );
        processes.askToEnd('SIGTERM');
        expect(await result()).toEqual({ orphans: [], files: shell === 'bash' ? [] : ['clean'] });
      },
    );

    test('runs traps in every shell if PID 1 does not monitor its children', async () => {
      const { processes, result } = await start(shell, `trap 'echo >clean; exit' TERM; %; echo >next`, true);
      processes.askToEnd('SIGTERM');
      expect((await result()).files).toEqual(['clean']);
    });

    test('SIGKILL follows for a child that ignores SIGTERM', async () => {
      const { processes, names, result } = await start(
        shell,
        `(trap '' TERM; exec %) | cat; /bin/mkdir next`,
      );
      processes.askToEnd('SIGTERM');
      expect(names()).toContain('sleep');
      await processes.kill();
      expect(await result()).toEqual({ orphans: [], files: [] });
    });

    test('spares processes that PID 1 has already adopted', async () => {
      const { processes, names } = await start(shell, '(% &); %');
      await expect(processes.kill()).rejects.toThrow('sleep is running in the background');
      expect(names()).toEqual(['sleep']);
    });
  });
}
