import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';

const kit = new URL('owned-run.ts', import.meta.url).href;

/** A test run that starts detached processes, prints its directory and their PIDs, and then executes `rest`. */
const program = (rest: string): string => `
  import { spawn } from 'node:child_process';
  import { mkdtempSync } from 'node:fs';
  import { tmpdir } from 'node:os';
  import { setup } from ${JSON.stringify(kit)};
  const end = setup();
  const folder = mkdtempSync(tmpdir() + '/skep-some-');
  const own = { detached: true, stdio: 'ignore' };
  const one = spawn('sleep', ['1000'], own);
  // As an etcd: with nothing in its environment.
  const words = ['-e', 'setInterval(() => undefined, 1_000)', '--', '--data-dir=' + folder + '/data'];
  const other = spawn(process.execPath, words, { ...own, env: {} });
  console.log(JSON.stringify({ folder, pids: [one.pid, other.pid] }));
  ${rest}`;

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

test.each([
  ['SIGINT', 'setInterval(() => undefined, 1_000);'],
  ['SIGKILL', 'setInterval(() => undefined, 1_000);'],
  [undefined, 'await end(); process.exit();'],
] as const)(
  'leaves no processes or directories behind when a run ends (signal: %s)',
  async (signal, rest) => {
    const { TMPDIR: _ofThisRun, ...env } = process.env;
    const child = spawn(process.execPath, ['--input-type=module', '-e', program(rest)], {
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const [line] = (await once(child.stdout, 'data')) as [Buffer];
    const { folder, pids } = JSON.parse(line.toString()) as { folder: string; pids: number[] };
    if (signal !== undefined) child.kill(signal);
    await expect.poll(() => pids.filter(isAlive)).toEqual([]);
    await expect.poll(() => existsSync(folder)).toBe(false);
  },
);
