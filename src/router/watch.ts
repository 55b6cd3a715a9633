/**
 * Notices within a second that a neighbour has lost its power. It asks the kernel of the other host, not its agent: the
 * rules there answer, past any firewall, also while no process of Skep runs.
 */
import { connect } from 'node:net';
import { neighboursOf } from '../api/networking/neighbours.ts';
import type { Clock, Timer } from '../base/clock.ts';
import { isShortage } from '../base/core/errno.ts';
import type { CellId } from '../model/ids.ts';
import { alivePort } from '../model/reserved-ports.ts';
import type { KnownServices } from './core/list.ts';
import { Silence } from './core/silence.ts';
import type { ServiceList } from './list.ts';
import type { Neighbours } from './parts.ts';

const everyMs = 150;
/** A question stays open for 2 s. So a slow line delays the answers, but they still come every 150 ms. */
const openRounds = 14;

export interface NeighbourWatch extends Neighbours {
  /**
   * All neighbours that do not answer, for the servers. `silent` has none of them when it may be this host that is cut
   * off.
   */
  readonly unanswered: readonly CellId[];
}

/** `alive`: the host answers. `unasked`: this host could not ask. */
type Answer = 'alive' | 'unasked';

/** Asks once, and calls back if there is an answer. Returns a function that ends the question. */
export type AskHost = (address: string, answered: (answer: Answer) => void) => () => void;

export interface WatchOptions {
  readonly cellId: CellId;
  readonly list: Pick<ServiceList, 'current' | 'onChange'>;
  readonly ask: AskHost;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Watches while services have instances on other hosts, until the signal aborts. */
export function watchNeighbours(options: WatchOptions): NeighbourWatch {
  return new Watch(options);
}

class Watch implements NeighbourWatch {
  readonly #options: WatchOptions;
  readonly #silence = new Silence();
  readonly #listeners: (() => void)[] = [];
  /** For each of the last rounds, what ends its questions. */
  readonly #rounds: (() => void)[][] = [];
  #neighbours: readonly CellId[] = [];
  #timer: Timer | undefined;
  silent: ReadonlySet<CellId> = new Set();
  unanswered: readonly CellId[] = [];

  constructor(options: WatchOptions) {
    this.#options = options;
    const { list, signal } = options;
    list.onChange(() => this.#choose());
    signal.addEventListener('abort', () => this.#stop(), { once: true });
    this.#choose();
  }

  onChange(changed: () => void): void {
    this.#listeners.push(changed);
  }

  #choose(): void {
    const { cellId, list, signal } = this.#options;
    const { current } = list;
    const isNeeded = current !== undefined && !signal.aborted && hasOthers(current, cellId);
    this.#neighbours = isNeeded ? neighboursOf(cellId, current.cells.keys()) : [];
    this.#silence.watch(this.#neighbours);
    if (this.#neighbours.length === 0) this.#stop();
    else if (this.#timer === undefined) this.#ask();
  }

  #ask(): void {
    const { list, ask, clock } = this.#options;
    this.#judge();
    const round: (() => void)[] = [];
    this.#rounds.push(round);
    if (this.#rounds.length > openRounds) for (const end of this.#rounds.shift() ?? []) end();
    for (const cell of this.#neighbours) {
      const address = list.current?.cells.get(cell)?.address;
      if (address === undefined) continue;
      this.#silence.asked(cell);
      const end = ask(address, (answer) => {
        if (answer === 'alive') this.#silence.answered(cell);
        else this.#silence.notAsked(cell);
      });
      round.push(end);
    }
    this.#timer = clock.after(everyMs, () => this.#ask());
  }

  #judge(): void {
    const unanswered = this.#silence.unanswered(this.#options.list.current?.cells ?? new Map());
    const silent = this.#silence.believed(unanswered);
    if (unanswered.join() === this.unanswered.join() && silent.join() === [...this.silent].join()) return;
    this.unanswered = unanswered;
    this.silent = new Set(silent);
    for (const listener of this.#listeners) listener();
  }

  #stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const end of this.#rounds.splice(0).flat()) end();
    if (!this.#options.signal.aborted) this.#judge();
  }
}

function hasOthers({ services }: KnownServices, cellId: CellId): boolean {
  for (const { instances } of services.values()) {
    if (instances.some(({ cell }) => cell !== cellId)) return true;
  }
  return false;
}

/** A refusal is an answer. */
export const askHost: AskHost = (address, answered) => {
  const question = connect({ port: alivePort, host: address, autoSelectFamily: false });
  question.once('connect', () => {
    question.destroy();
    answered('alive');
  });
  question.once('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'ECONNREFUSED' || error.code === 'ECONNRESET') answered('alive');
    else if (isShortage(error)) answered('unasked');
  });
  return () => void question.destroy();
};
