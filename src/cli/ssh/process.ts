/** Helpers for collecting the exit status and output of `ssh` processes. */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Io } from '../terminal/io.ts';
import { statusOfSsh } from './core/ssh-words.ts';

/** How many trailing characters of each stream are kept. */
export const outputTailChars = 4 * 1_024 ** 2;
export const loginDeadlineMs = 120_000;
export const typingDeadlineMs = 10 * 60_000;
const checkDeadlineMs = 10_000;

/** The exit status, once all output is read. */
export function exitOf(child: ChildProcess): Promise<number> {
  return new Promise((resolve, reject) => {
    child.once('close', (code) => resolve(code ?? statusOfSsh));
    child.on('error', (error: NodeJS.ErrnoException) => {
      const hint = 'install the OpenSSH client: apt-get install openssh-client';
      reject(
        error.code === 'ENOENT' ? new SkepError('InvalidConfig', 'ssh is not installed', { hint }) : error,
      );
    });
  });
}

export function textOf(stream: Readable): () => string {
  let text = '';
  stream.setEncoding('utf8').on('data', (chunk: string) => {
    text = (text + chunk).slice(-outputTailChars);
  });
  return () => text;
}

/**
 * Whether a shared connection is open.
 * @param socket `-S PATH`, or empty for the socket in the user's SSH config, whose login may have needed a second
 * factor
 */
export function isShared(
  { env, clock }: Pick<Io, 'env' | 'clock'>,
  destination: string,
  socket: readonly string[],
  outer: AbortSignal,
): Promise<boolean> {
  const late = (): Error =>
    new SkepError('Timeout', 'the shared SSH connection is not responding', {
      hint: 'stop the SSH master process. Its socket is set by ControlPath in your SSH configuration',
    });
  return withDeadline(clock, checkDeadlineMs, outer, late, async (signal) => {
    const words = [...socket, '-O', 'check', '--', destination];
    return (await exitOf(spawn('ssh', words, { env, signal, stdio: 'ignore', detached: true }))) === 0;
  });
}
