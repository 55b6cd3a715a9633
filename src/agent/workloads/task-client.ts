/**
 * The one client of an interactive task. The container starts only when the client is attached, so no output is lost.
 * The task ends when the client disconnects.
 */
import { type Clock, withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ProcessStream, Runtime } from '../runtime.ts';

const arrivalDeadlineMs = 30_000;

export class TaskClient {
  readonly #onLeft: () => void;
  readonly #arrived = Promise.withResolvers<void>();
  readonly #process = Promise.withResolvers<ProcessStream>();
  readonly #life = new AbortController();
  #isTaken = false;
  #hasExited = false;

  /** @param onLeft is called when the client disconnects before the process has exited */
  constructor(onLeft: () => void) {
    this.#onLeft = onLeft;
    // Avoid an unhandled rejection if no client attaches.
    this.#process.promise.catch(() => undefined);
  }

  /**
   * Resolves once the process has started, or rejects with the start error.
   * @param signal aborts when the client disconnects
   */
  join(signal: AbortSignal): Promise<ProcessStream> {
    if (this.#isTaken) throw new SkepError('ResourceConflict', 'a client is already attached to this task');
    this.#isTaken = true;
    const leave = (): void => {
      if (!this.#hasExited) this.#onLeft();
    };
    if (signal.aborted) leave();
    else signal.addEventListener('abort', leave, { once: true });
    this.#arrived.resolve();
    return this.#process.promise;
  }

  arrival(clock: Clock, signal: AbortSignal): Promise<void> {
    const late = () => new SkepError('Timeout', `no client attached within ${arrivalDeadlineMs / 1_000} s`);
    return withDeadline(clock, arrivalDeadlineMs, signal, late, () => this.#arrived.promise);
  }

  /** Attaches to the container that was created, and then calls `start`. */
  async attach(runtime: Runtime, id: string, signal: AbortSignal, start: () => Promise<void>): Promise<void> {
    const life = AbortSignal.any([signal, this.#life.signal]);
    const process = await runtime.attach(id, { stdin: true, beforeStart: true, signal: life });
    await start();
    const exitCode = process.exitCode.then((code) => {
      this.#hasExited = code !== undefined;
      return code;
    });
    exitCode.catch(() => undefined);
    // A reader that stops early must not close stdin, or the program would treat partial input as complete.
    const frames = process.output[Symbol.asyncIterator]();
    const output = { [Symbol.asyncIterator]: () => ({ next: () => frames.next() }) };
    this.#process.resolve({ ...process, output, exitCode });
  }

  /** Rejects a client that is still waiting for the start. */
  refuse(reason = 'the task ended before its command started'): void {
    this.#process.reject(new SkepError('NotRunning', reason));
  }

  /** Call it when the container has stopped, or is gone. */
  close(): void {
    this.refuse();
    this.#life.abort();
  }
}
