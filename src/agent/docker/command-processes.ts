/**
 * Terminates a command's processes, children first. A parent stays stopped while it has live children, and is signalled
 * once it has reaped them all. See core/command-ending.ts for why.
 */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { signalPid } from '../../base/signal-pid.ts';
import {
  type CommandProcess,
  howToCollect,
  rootsOf,
  toleratesOrphans,
  withDescendants,
} from '../core/command-ending.ts';
import type { Engine } from './engine.ts';
import { confine, type ProcessSession, traitsOf, waitsForChild } from './host-processes.ts';

const [firstStepMs, lastStepMs] = [5, 200];
/** A child may ignore a signal. Its parents continue after this time, unless SIGKILL has followed. */
const signalDeadlineMs = 15_000;
/** Long, because processes cannot exit while their container is paused. */
const killDeadlineMs = 15 * 60_000;
/** A parent that sleeps for this many steps with the same zombie children is assumed never to reap them. */
const idleStepsMax = 25;
const stopLooksMax = 20;
const always = new AbortController().signal;

/** The progress of one signal through the process tree. */
interface Round {
  readonly signal: string;
  readonly giveUpAt: number;
  /** Processes that have been signalled. Anything they start afterwards is their cleanup. */
  readonly told: Set<number>;
  /** The parents that were resumed to reap, with each one's last seen zombie children. */
  readonly collecting: Map<number, { readonly dead: string; idleSteps: number }>;
}

export class CommandProcesses {
  /** The signal, set once the session leader has been confined. Its own exit status is meaningless after that. */
  endedBy: string | undefined;
  readonly #tools: Pick<Engine, 'clock' | 'log'>;
  readonly #session: ProcessSession;
  /** The stopped processes, and whether each waited for a child. */
  readonly #stopped = new Map<number, boolean>();
  #round: Round | undefined;
  #ending: Promise<void> | undefined;

  constructor(tools: Pick<Engine, 'clock' | 'log'>, session: ProcessSession) {
    this.#tools = tools;
    this.#session = session;
  }

  /** Signals all processes at once, like Ctrl-C in a terminal. */
  signalAll(name: string): void {
    for (const { pid } of this.#reachable()) signalPid(pid, name);
  }

  /** Passes the signal from the children to the parents, in the background. */
  askToEnd(name: string): void {
    if (this.#round?.signal === 'SIGKILL') return;
    this.#begin(name, signalDeadlineMs).catch((error: unknown) =>
      this.#tools.log.warn('exec.left_running', { reason: messageOf(error) }),
    );
  }

  /** Throws `Unavailable` if a process survives. */
  async kill(): Promise<void> {
    await this.#begin('SIGKILL', killDeadlineMs);
    const [left] = this.#session.list();
    if (left === undefined) return;
    const why =
      this.#reachable().length > 0
        ? 'does not respond to SIGKILL'
        : "is running in the background, and killing it could crash the container's main process";
    throw new SkepError('Unavailable', `${traitsOf(left.pid).program} ${why}`);
  }

  #begin(signal: string, deadlineMs: number): Promise<void> {
    const giveUpAt = this.#tools.clock.monotonic() + deadlineMs;
    this.#round = { signal, giveUpAt, told: new Set(), collecting: new Map() };
    this.#ending ??= Promise.resolve().then(() => this.#run());
    return this.#ending;
  }

  async #run(): Promise<void> {
    const { clock } = this.#tools;
    try {
      for (let stepMs = firstStepMs; ; stepMs = Math.min(lastStepMs, 1.1 * stepMs)) {
        const round = this.#round;
        if (round === undefined || clock.monotonic() > round.giveUpAt) return;
        if (this.#reachable().length === 0) return;
        await this.#step(round);
        await clock.sleep(stepMs, always);
      }
    } finally {
      this.#ending = undefined;
      for (const { pid } of this.#session.list()) if (this.#stopped.has(pid)) this.#continue(pid);
    }
  }

  async #step(round: Round): Promise<void> {
    const all = await this.#stopAll(round);
    for (const { pid, state } of untold(all, round)) {
      const children = all.filter(({ parent }) => parent === pid);
      if (children.some((child) => child.state !== 'Z')) continue;
      // A process that has not stopped yet may be about to fork.
      if (state === 'R' || !this.#stopped.has(pid)) continue;
      const dead = children.map((child) => child.pid).join();
      const before = round.collecting.get(pid);
      if (dead === '' || (before?.dead === dead && before.idleSteps >= idleStepsMax)) {
        signalPid(pid, round.signal);
        if (round.signal !== 'SIGKILL') round.told.add(pid);
      } else if (before?.dead !== dead) {
        if (before === undefined) await this.#prepareToCollect(pid, round);
        round.collecting.set(pid, { dead, idleSteps: 0 });
      }
      this.#continue(pid);
    }
  }

  /** Stops parents first, so that none notices a stopped child. Returns all processes. */
  async #stopAll(round: Round): Promise<CommandProcess[]> {
    for (let look = 0; ; look++) {
      const running = untold(this.#reachable(), round).filter(
        ({ pid, state }) => state !== 'T' || !this.#stopped.has(pid),
      );
      for (const { pid, state } of running) {
        const collecting = round.collecting.get(pid);
        if (collecting !== undefined && state === 'S' && look === 0) collecting.idleSteps += 1;
        if (!this.#stopped.has(pid)) this.#stopped.set(pid, waitsForChild(pid));
        signalPid(pid, 'SIGSTOP');
      }
      // A process in state D cannot stop now, but does so before its next instruction.
      const isStill = look > 0 && running.every(({ state }) => state === 'D');
      // Only a listing taken after the stop includes every child.
      if (isStill || look >= stopLooksMax) return this.#reachable();
      await this.#tools.clock.sleep(firstStepMs, always);
    }
  }

  async #prepareToCollect(pid: number, round: Round): Promise<void> {
    const init = this.#session.init();
    const mayLeaveOrphans = init !== undefined && toleratesOrphans(traitsOf(init));
    const parent = { ...traitsOf(pid), isWaiting: this.#stopped.get(pid) === true, mayLeaveOrphans };
    const { signal, limits } = howToCollect(parent, round.signal);
    if (limits !== undefined) {
      if (pid === this.#session.leader) this.endedBy = round.signal;
      // If this fails, its next command may start, and the next step terminates it.
      await confine(pid, limits).catch((error: unknown) =>
        this.#tools.log.warn('exec.not_confined', { reason: messageOf(error) }),
      );
    }
    if (signal !== undefined) signalPid(pid, signal);
    if (signal === round.signal) round.told.add(pid);
  }

  #continue(pid: number): void {
    this.#stopped.delete(pid);
    signalPid(pid, 'SIGCONT');
  }

  /**
   * The processes that are safe to signal, parents first. Excludes those adopted by a PID 1 that may not tolerate their
   * death.
   */
  #reachable(): CommandProcess[] {
    const all = this.#session.list();
    const mayEnd = ({ pid, parent }: CommandProcess): boolean =>
      pid === this.#session.leader || toleratesOrphans(traitsOf(parent));
    return withDescendants(rootsOf(all).filter(mayEnd), all);
  }
}

function untold(all: readonly CommandProcess[], { told }: Round): CommandProcess[] {
  const ending = withDescendants(
    all.filter(({ pid }) => told.has(pid)),
    all,
  );
  return all.filter((one) => one.state !== 'Z' && !ending.includes(one));
}
