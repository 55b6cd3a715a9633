/**
 * A persistent nft process, because spawning one costs more than a small change. Only short changes use it. If anything
 * goes wrong, the caller loads the full ruleset with a separate nft.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Clock, Timer } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';

/** A no-op command and its expected output. Sent after each change to detect when nft has finished. */
const question = 'describe tcp dport';
const answer = 'inet_service';

const deadlineMs = 5_000;
const longestLine = 8_192;
/** nft keeps its command history in memory, so the process is replaced after this many changes. */
const changesMax = 1_000;
/** The session is disabled after this many consecutive failures. */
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

  /** Whether the session is idle and can run this text, which must be short, with one command per line. */
  takes(text: string): boolean {
    const isShort = text.length < longestLine && !text.includes('{\n');
    return isShort && this.#waiting === undefined && this.#problems < problemsMax;
  }

  /** Runs one transaction. Throws with nft's message if it is rejected. */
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
    // Merge stderr into stdout, so errors arrive before the end marker. HOME=/dev/null prevents a history file.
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
