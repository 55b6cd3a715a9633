/** One connection to a server, through the input and output of `ssh`. TLS runs inside it. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { Duplex } from 'node:stream';
import type { Io } from '../terminal/io.ts';
import { exitOf, textOf } from './process.ts';

export class SshStream extends Duplex {
  #child: ChildProcessWithoutNullStreams | undefined;
  /** The start of the handshake, buffered for a retry until the server responds. */
  #unanswered: Buffer[] | undefined = [];

  /**
   * Resolves once the server responds, or with ssh's stderr if it exits first.
   * @param mark separates any login output from the server's bytes
   */
  attempt(env: Io['env'], words: readonly string[], mark = ''): Promise<string | undefined> {
    if (this.destroyed) return Promise.resolve('');
    // Detached from the terminal, ssh can neither prompt nor receive the user's Ctrl-C.
    const child = spawn('ssh', words, { env, detached: true });
    this.#child = child;
    const said = textOf(child.stderr);
    const { promise, resolve, reject } = Promise.withResolvers<string | undefined>();
    const afterMark = skipping(mark);
    child.stdout.on('data', (chunk: Buffer) => {
      const bytes = afterMark(chunk);
      if (bytes.length === 0) return;
      this.#unanswered = undefined;
      resolve(undefined);
      if (!this.push(bytes)) child.stdout.pause();
    });
    child.stdout.once('end', () => this.#unanswered === undefined && this.push(null));
    // Ignore write errors. The reader notices when stdout ends.
    child.stdin.on('error', () => undefined);
    for (const chunk of this.#unanswered ?? []) child.stdin.write(chunk);
    exitOf(child).then(() => resolve(said()), reject);
    return promise;
  }

  override _read(): void {
    this.#child?.stdout.resume();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#unanswered?.push(chunk);
    if (this.#child === undefined) done();
    else this.#child.stdin.write(chunk, () => done());
  }

  override _final(done: () => void): void {
    this.#child?.stdin.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#child?.kill();
    // The master connection also holds these pipes and would keep them open if it is broken.
    for (const pipe of this.#child?.stdio ?? []) pipe?.destroy();
    done(error);
  }
}

/** Drops all bytes up to the end of the mark. */
function skipping(mark: string): (chunk: Buffer) => Buffer {
  let before: Buffer | undefined = mark === '' ? undefined : Buffer.alloc(0);
  return (chunk) => {
    if (before === undefined) return chunk;
    const seen = Buffer.concat([before.subarray(-mark.length), chunk]);
    const at = seen.indexOf(mark);
    before = at < 0 ? seen : undefined;
    return seen.subarray(at < 0 ? seen.length : at + mark.length);
  };
}
