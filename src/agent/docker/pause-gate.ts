/**
 * Prevents a pause from overlapping the start of an exec. With cgroup v1, runc waits for an exec that was frozen during
 * startup, and Docker waits for runc. Docker then stops responding to unpause, so the container stays frozen.
 */

import { ignoreNotFound, SkepError } from '../../base/core/errors.ts';
import type { Engine } from './engine.ts';

const lookMs = 20;
const startDeadlineMs = 10_000;
/** A client may create an exec and never start it. */
const unstartedMs = 500;

interface Command {
  readonly Running: boolean;
  readonly Pid: number;
  readonly ExitCode: number | null;
}

export class PauseGate {
  readonly #engine: Pick<Engine, 'clock' | 'getJson'>;
  /** Calls in progress. These promises never reject. */
  readonly #calls = new Set<{
    readonly id: string;
    readonly isPause: boolean;
    readonly ended: Promise<unknown>;
  }>();

  constructor(engine: Pick<Engine, 'clock' | 'getJson'>) {
    this.#engine = engine;
  }

  /** Execs start concurrently, but not while their container is being paused. */
  exec<T>(id: string, start: () => Promise<T>): Promise<T> {
    return this.#inTurn(id, false, start);
  }

  /** Throws `Busy` without pausing if an exec is stuck starting. */
  pause(id: string, signal: AbortSignal, pause: () => Promise<void>): Promise<void> {
    return this.#inTurn(id, true, async () => {
      await this.#untilStarted(id, signal);
      await pause();
    });
  }

  #inTurn<T>(id: string, isPause: boolean, work: () => Promise<T>): Promise<T> {
    const earlier = [...this.#calls].filter((one) => one.id === id && (isPause || one.isPause));
    const result = earlier.length === 0 ? work() : Promise.all(earlier.map(({ ended }) => ended)).then(work);
    const forget = (): boolean => this.#calls.delete(call);
    const call = { id, isPause, ended: result.then(forget, forget) };
    this.#calls.add(call);
    return result;
  }

  /**
   * Waits for every exec to start, including other clients'. The engine acknowledges a start before the process exists.
   */
  async #untilStarted(id: string, signal: AbortSignal): Promise<void> {
    const { clock } = this.#engine;
    const what = `pause container ${id.slice(0, 12)}`;
    const ask = <T>(path: string) => this.#engine.getJson<T>({ what, signal }, path);
    const startedAt = clock.monotonic();
    const { ExecIDs: commands } = await ask<{ ExecIDs?: string[] | null }>(`/containers/${id}/json`);
    for (const command of commands ?? []) {
      for (; ; await clock.sleep(lookMs, signal)) {
        const now = await ask<Command>(`/exec/${command}/json`).catch(ignoreNotFound);
        const waitedMs = clock.monotonic() - startedAt;
        if (now === undefined || now.Pid > 0) break;
        if (!now.Running && (now.ExitCode !== null || waitedMs >= unstartedMs)) break;
        if (waitedMs >= startDeadlineMs)
          throw new SkepError('Busy', `cannot ${what}: an exec session is still starting after 10 s`);
      }
    }
  }
}
