/**
 * Cleans up everything that a test run or benchmark starts, including detached processes. scripts/sweep.sh does so
 * however the run ends, even on Ctrl-C or kill -9. Called by bench/run.ts and by vitest.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const script = fileURLToPath(new URL('../../scripts/sweep.sh', import.meta.url));
/** scripts/test.sh uses the same prefix. */
const prefix = 'skep-run-';

/** Sets a TMPDIR that marks this process and its future children. Returns the teardown function. */
export function setup(): () => Promise<void> {
  if (basename(tmpdir()).startsWith(prefix)) return async () => undefined;
  const folder = mkdtempSync(join(tmpdir(), prefix));
  // Some tests run an agent as another user.
  chmodSync(folder, 0o711);
  const sweeper = spawn('sh', [script, folder, 'wait'], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  sweeper.unref();
  (sweeper.stdin as unknown as Socket).unref();
  process.env['TMPDIR'] = folder;
  return async () => {
    const ended = once(sweeper, 'exit');
    sweeper.ref();
    sweeper.stdin.end();
    await ended;
  };
}
