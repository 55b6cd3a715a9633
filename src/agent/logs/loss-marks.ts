/**
 * Records periods when lines of exited containers existed only in memory, so the next agent can report the loss. Each
 * marker is the name of an empty file, which most full disks can still create.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { renameDurably, writeDurably } from '../../base/durable.ts';
import type { LogStore } from './log-store.ts';

const nameOf = (from: number, to?: number): string => `unsaved-${from}${to === undefined ? '' : `-${to}`}`;

/** Records where logs were lost. Its methods never throw. */
export class LossMarks {
  lost: LogStore['lost'] = [];
  readonly #directory: string;
  /** Start time of the marker set by this agent. */
  #from: number | undefined;
  #turn: Promise<void> = Promise.resolve();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * Loads the markers and closes any open one at `now`.
   * @param names the file names in the directory
   */
  async load(names: readonly string[], now: number): Promise<void> {
    for (const name of names) {
      const [, from, end] = /^unsaved-(\d+)(?:-(\d+))?$/.exec(name) ?? [];
      if (from === undefined) continue;
      const period = { from: Number(from), to: Math.ceil(Number(end ?? now)) };
      this.lost = [...this.lost, period];
      if (end === undefined)
        await this.#inTurn(() =>
          renameDurably(join(this.#directory, name), this.#path(period.from, period.to)),
        );
    }
  }

  set(at: number): Promise<void> {
    return this.#inTurn(async () => {
      const [before, from] = [this.#from, Math.floor(at)];
      if (before === undefined) await writeDurably(this.#path(from), '', { isNew: true });
      else if (from < before) await renameDurably(this.#path(before), this.#path(from));
      this.#from = Math.min(from, before ?? from);
    });
  }

  /** Removes this agent's marker once all lines are on disk. */
  clear(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#from !== undefined) await rm(this.#path(this.#from), { force: true });
      this.#from = undefined;
    });
  }

  expire(before: number): Promise<void> {
    return this.#inTurn(async () => {
      const old = this.lost.filter(({ to }) => to < before);
      this.lost = this.lost.filter(({ to }) => to >= before);
      for (const { from, to } of old) await rm(this.#path(from, to), { force: true });
    });
  }

  #path(from: number, to?: number): string {
    return join(this.#directory, nameOf(from, to));
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    // The store already reports disk failures, and its next retry sets the marker again.
    this.#turn = this.#turn.then(work).catch(() => undefined);
    return this.#turn;
  }
}
