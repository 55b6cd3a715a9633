/**
 * One nft that stays. To start a program takes longer than a change of a few elements, for the agent and for the
 * program. Only short changes go this way: if anything is unusual, the caller loads all rules with an nft of its own.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Clock, Timer } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';

/** A command that changes nothing, and what it answers. It comes after a change, and so says that nft is done. */
const question = 'describe tcp dport';
const answer = 'inet_service';

const deadlineMs = 5_000;
const longestLine = 8_192;
/** nft remembers all that it was told, so another one takes over now and then. */
const changesMax = 1_000;
/** After so many problems in a row, this nft is not one that can stay. */
const problemsMax = 3;

export class NftSession {
  readonly #clock: Clock;
  #child: ChildProcess | undefined;
  #output = '';
  #waiting: PromiseWithResolvers<void> | undefined;
  #timer: Timer | undefined;
  #problems = 0;
  #changes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether it would take this text: one command a line, and not too much. It does one thing at a time. */
  takes(text: string): boolean {
    const isShort = text.length < longestLine && !text.includes('{\n');
    return isShort && this.#waiting === undefined && this.#problems < problemsMax;
  }

  /** One transaction. Throws with the words of nft when the kernel refuses it. */
  async change(text: string): Promise<void> {
    const child = (this.#child ??= this.#start());
    const waiting = Promise.withResolvers<void>();
    this.#waiting = waiting;
    this.#changes += 1;
    this.#output = '';
    this.#timer = this.#clock.after(deadlineMs, () =>
      this.#end(`did not respond within ${deadlineMs / 1_000} s`),
    );
    child.stdin?.write(`${text.trim().replaceAll('\n', '; ')}\n${question}\n`);
    await waiting.promise;
    if (this.#changes >= changesMax) this.close();
  }

  close(): void {
    this.#end('is no longer needed');
  }

  #start(): ChildProcess {
    this.#changes = 0;
    // Complaints come through the same pipe, so they cannot arrive after the answer. In its home it would keep a history.
    const child = spawn('sh', ['-c', 'HOME=/dev/null exec nft --interactive 2>&1'], {
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    child.stdout.setEncoding('utf8').on('data', (text: string) => this.#hear(text));
    child.stdin.on('error', () => undefined);
    child.on('error', ({ message }) => this.#end(message));
    child.on('close', () => {
      if (this.#child === child) this.#end('exited');
    });
    return child;
  }

  #hear(text: string): void {
    this.#output += text;
    if (!this.#output.includes(answer)) return;
    const complaint = /Error: .*/.exec(this.#output)?.[0];
    this.#settle(complaint === undefined ? undefined : `failed: ${complaint}`);
  }

  #end(reason: string): void {
    const child = this.#child;
    this.#child = undefined;
    child?.kill();
    this.#settle(reason);
  }

  #settle(problem: string | undefined): void {
    this.#timer?.cancel();
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if (waiting === undefined) return;
    this.#problems = problem === undefined ? 0 : this.#problems + 1;
    if (problem === undefined) waiting.resolve();
    else waiting.reject(new SkepError('Unavailable', `nft ${problem}`));
  }
}
