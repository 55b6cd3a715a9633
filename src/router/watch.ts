/**
 * Detects within a second that a neighbour has lost power. Probes are answered by the neighbour's nftables rules rather
 * than its agent, so they bypass its firewall and work even when Skep is not running.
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
/** Each probe stays open for 2 s, so on a slow link responses are delayed but still arrive every 150 ms. */
const openRounds = 14;

export interface NeighbourWatch extends Neighbours {
  /**
   * All unresponsive neighbours, for reporting to the servers. `silent` omits them if this host may be the one cut off.
   */
  readonly unanswered: readonly CellId[];
}

/** `alive` means the host responded, and `unasked` that the probe could not be sent. */
type Answer = 'alive' | 'unasked';

/** Sends one probe and calls back if there is a result. Returns a function that cancels the probe. */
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
  /** The cancel functions for each recent round of probes. */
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

/** A refused connection also proves that the host is up. */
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
