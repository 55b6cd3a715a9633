/** A socket backed by a program's stdin and stdout. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

const stderrMaxChars = 4_096;

/** Implements the socket methods that Node's HTTP agent needs. If the program fails, the error is `failure(stderr)`. */
export class ProgramSocket extends Duplex {
  readonly #child: ChildProcessWithoutNullStreams;

  constructor(program: string, args: readonly string[], failure: (stderr: string) => Error) {
    super({ allowHalfOpen: false });
    const child = spawn(program, args);
    let stderr = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderr = (stderr + text).slice(-stderrMaxChars);
    });
    child.stdout.on('data', (chunk: Buffer) => this.push(chunk) || child.stdout.pause());
    // Ignore write errors. The exit status reports the cause.
    child.stdin.on('error', () => undefined);
    child.on('error', (error) => this.destroy(error));
    child.on('close', (status) => (status === 0 ? this.push(null) : this.destroy(failure(stderr))));
    this.#child = child;
  }

  override _read(): void {
    this.#child.stdout.resume();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#child.stdin.write(chunk, () => done());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#child.kill();
    for (const pipe of this.#pipes()) pipe.destroy();
    this.#child.unref();
    done(error);
  }

  ref(): void {
    for (const handle of [this.#child, ...this.#pipes()]) handle.ref();
  }

  /** An idle connection must not keep this process alive. On exit, the program sees EOF on stdin. */
  unref(): void {
    for (const handle of [this.#child, ...this.#pipes()]) handle.unref();
  }

  /** No idle timeout, since each new connection may require an SSH login. */
  setTimeout(): void {}

  setKeepAlive(): void {}

  #pipes(): Socket[] {
    return [this.#child.stdin, this.#child.stdout, this.#child.stderr] as Socket[];
  }
}
