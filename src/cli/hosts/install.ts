/** Uploads a release file to a host and runs its install.sh. Both steps resume after a dropped connection. */

import { Writable } from 'node:stream';
import { SkepError } from '../../base/core/errors.ts';
import type { Cli } from '../session/cli.ts';
import { SshError } from '../ssh/core/ssh-words.ts';
import type { Remote } from '../ssh/ssh.ts';
import { arrivedScript, followScript, receiveScript, startScript } from './core/scripts.ts';
import type { Tell } from './progress.ts';
import type { Release } from './release.ts';

const uploadDeadlineMs = 4 * 60 * 60_000;
const installDeadlineMs = 60 * 60_000;
const chunkBytes = 256 * 1_024;
const retryAfterMs = [1_000, 3_000, 10_000, 20_000];

/** Retries idempotent work after SSH connection failures. */
export async function patiently<T>(cli: Cli, tell: Tell, work: () => Promise<T>): Promise<T> {
  for (const waitMs of retryAfterMs) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof SshError) || error.code !== 'Unavailable') throw error;
      tell('connection lost; retrying');
      await cli.io.clock.sleep(waitMs, cli.signal);
    }
  }
  return await work();
}

export async function upload(
  cli: Cli,
  remote: Remote,
  { bytes, sha256 }: Release,
  tell: Tell,
): Promise<void> {
  await patiently(cli, tell, async () => {
    const arrived = Math.min(Number(await remote.must(arrivedScript(sha256))) || 0, bytes.length);
    const step = arrived === 0 ? 'uploading the release' : 'resuming the upload';
    async function* rest(): AsyncGenerator<Uint8Array> {
      for (let at = arrived; at < bytes.length; at += chunkBytes) {
        tell(step, `${Math.floor((100 * at) / bytes.length)}%`);
        yield bytes.subarray(at, at + chunkBytes);
      }
    }
    await remote.must(receiveScript(sha256, arrived, bytes.length), {
      input: rest(),
      deadlineMs: uploadDeadlineMs,
    });
  });
}

export interface Installation {
  /** The uploaded release, or undefined to use the installed one. */
  readonly release: Release | undefined;
  readonly words: readonly string[];
  readonly token?: string;
}

/**
 * Returns the notes that install.sh printed for the user.
 * @throws SkepError with the end of its output
 */
export async function install(
  cli: Cli,
  remote: Remote,
  { release, words, token = '' }: Installation,
  tell: Tell,
): Promise<string[]> {
  // SSH and the checksum already authenticate this file. Later releases must be signed with the key it pins.
  const source = release === undefined ? [] : ['--allow-unsigned'];
  const start = startScript(cli.io.newRequestId(), release?.sha256, [...words, ...source]);
  await patiently(cli, tell, () => remote.must(start, { input: token }));
  const { code, stderr, notes } = await awaitInstaller(cli, remote, tell);
  if (code === 0) return notes;
  throw new SkepError('Internal', stderr.trim());
}

/** Waits for install.sh on the host, even if another run started it. */
export async function awaitInstaller(
  cli: Cli,
  remote: Remote,
  tell: Tell,
): Promise<{ code: number; stderr: string; notes: string[] }> {
  return await patiently(cli, tell, async () => {
    const notes: string[] = [];
    let rest = '';
    const output = new Writable({
      write(chunk: Buffer, _encoding, done) {
        const lines = (rest + chunk.toString()).split('\n');
        rest = (lines.pop() ?? '').slice(0, 1_000);
        for (const line of lines) {
          const step = /^==> (\d+\/\d+ .*?)\.\.\./.exec(line)?.[1];
          if (step !== undefined) tell(`step ${step}`);
          else if (line.startsWith('note: ') && notes.length < 10) notes.push(line.slice('note: '.length));
        }
        done();
      },
    });
    const { code, stderr } = await remote.run(followScript, { output, deadlineMs: installDeadlineMs });
    return { code, stderr, notes };
  });
}
