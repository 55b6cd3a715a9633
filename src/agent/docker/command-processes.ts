/**
 * Ends the processes of one command, children first. A parent is stopped while a child of it lives, and gets the signal
 * when it has collected them all. core/command-ending.ts says why.
 */
import { messageOf, SkepError } from '../../base/core/errors.ts';
import {
  type CommandProcess,
  howToCollect,
  rootsOf,
  toleratesOrphans,
  withDescendants,
} from '../core/command-ending.ts';
import type { Engine } from './engine.ts';
import { confine, type ProcessSession, signalPid, traitsOf, waitsForChild } from './host-processes.ts';

const [firstStepMs, lastStepMs] = [5, 200];
/** A child may ignore a signal. Its parents continue after this time, unless SIGKILL has followed. */
const signalDeadlineMs = 15_000;
/** Nothing ends while its container is paused. */
const killDeadlineMs = 15 * 60_000;
/** A parent that has slept beside the same dead children for so many steps never collects them. */
const idleStepsMax = 25;
const stopLooksMax = 20;
const always = new AbortController().signal;

/** The way of one signal through the processes. */
interface Round {
  readonly signal: string;
  readonly giveUpAt: number;
  /** They have got the signal. What they start afterwards is their clean-up. */
  readonly told: Set<number>;
  /** The parents that were allowed to collect, and the dead children that each had last. */
  readonly collecting: Map<number, { readonly dead: string; idleSteps: number }>;
}

export class CommandProcesses {
  /** Set once the first process was confined. Its own exit status says nothing then. */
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

  /** To all at once, as a terminal sends Ctrl-C. */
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

  /** Throws `Unavailable` when a process stays. */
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
      // One that has not stopped yet may be about to start a child.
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
      // Only a list that begins after the stop has every child.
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
      // Without the limits its next command may begin, and the next step ends that.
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

  /** Parents first. It leaves out what process 1 has adopted and might miss. */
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
