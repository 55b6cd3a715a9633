/** One connection to a server, through the input and output of `ssh`. TLS runs inside it. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { Duplex } from 'node:stream';
import type { Io } from '../io.ts';
import { exitOf, textOf } from './ssh-process.ts';

export class SshStream extends Duplex {
  #child: ChildProcessWithoutNullStreams | undefined;
  /** The beginning of the handshake. It is kept until the server answers, for another try. */
  #unanswered: Buffer[] | undefined = [];

  /**
   * Resolves when the server has answered, or with what ssh said when it has ended before that.
   * @param mark what stands before the server's bytes, after any text of the login
   */
  attempt(env: Io['env'], words: readonly string[], mark = ''): Promise<string | undefined> {
    if (this.destroyed) return Promise.resolve('');
    // In its own session it has no terminal, so it can neither ask nor get the user's Ctrl-C.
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
    // The end of its output tells the reader.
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
    // The shared connection has these pipes too, and a broken one would keep them open.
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
