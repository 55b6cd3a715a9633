/**
 * A lightweight cell that speaks the cell protocol over a real WebSocket. It registers, sends a heartbeat every 2 s,
 * and immediately reports claims as running and retired instances as stopped. Real agents, with their workers and
 * health monitors, would not fit on the two cores shared with the server. Used by cells.ts.
 */
import { once } from 'node:events';
import { WebSocket } from 'ws';
import type { AssignedLrp, CellRequestName, ServerMessage } from '../../src/api/cells/cell-protocol.ts';
import { cellLinkPath } from '../../src/api/cells/cell-protocol.ts';
import type { MetricsMessage } from '../../src/api/cells/metrics-message.ts';
import type { CellPresence } from '../../src/model/cell.ts';
import { defaults } from '../../src/model/defaults.ts';

/** The maximum reports in flight, matching a real cell's limit on concurrent container creation. */
const reportsAtOnce = 8;
const retryMs = 500;

type Answer = Extract<ServerMessage, { type: 'response' }>;

export class SimulatedCell {
  /** The guids of the instances assigned to this cell. */
  readonly claimed = new Set<string>();
  /** The instances whose `started` report was accepted. */
  readonly running = new Set<string>();
  /** Failed requests, counted by method and error code. */
  readonly refusals = new Map<string, number>();
  readonly #presence: CellPresence;
  readonly #socket: WebSocket;
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  readonly #reports: (() => Promise<void>)[] = [];
  #reporting = 0;
  #isRegistering = false;
  #lastId = 0;
  #lease: { leaseId: string; revision: number } | undefined;
  #beats: NodeJS.Timeout | undefined;
  #figures: NodeJS.Timeout | undefined;
  /** The containers whose names have already been sent with metrics. */
  #named = new Set<string>();

  private constructor(presence: CellPresence, socket: WebSocket) {
    this.#presence = presence;
    this.#socket = socket;
    socket.on('message', (data: Buffer) => this.#receive(JSON.parse(data.toString()) as ServerMessage));
    socket.on('close', () => {
      clearInterval(this.#beats);
      clearInterval(this.#figures);
    });
  }

  /** Dials the server and registers. Throws when either fails. */
  static async start(presence: CellPresence, server: string): Promise<SimulatedCell> {
    const query = `cell=${presence.cellId}&protocol=1`;
    const socket = new WebSocket(`ws://${server}${cellLinkPath}?${query}`);
    const cell = new SimulatedCell(presence, socket);
    await once(socket, 'open');
    await cell.#register();
    cell.#beats = setInterval(() => void cell.#beat(), defaults.heartbeatMs);
    return cell;
  }

  /** Disconnects abruptly, like a host that loses power. */
  vanish(): void {
    clearInterval(this.#beats);
    this.#socket.terminate();
    this.#reports.length = 0;
    this.claimed.clear();
    this.running.clear();
  }

  /** Starts at a random offset, because real cells do not report in sync. */
  reportFigures(everyMs: number | undefined): void {
    clearTimeout(this.#figures);
    if (everyMs === undefined) return;
    this.#figures = setTimeout(() => {
      this.#reportAll();
      this.#figures = setInterval(() => this.#reportAll(), everyMs);
    }, Math.random() * everyMs);
  }

  /** Most containers are nearly idle, and the rest have steady usage. */
  #reportAll(): void {
    const of = [...this.running];
    const isKnown = of.length === this.#named.size && of.every((guid) => this.#named.has(guid));
    if (!isKnown) this.#named = new Set(of);
    const some = (most: number): number[] =>
      of.map((_, place) => {
        const isBusy = place % 4 === 0;
        return (isBusy ? (place * 997) % most : 0) + Math.floor(Math.random() * (isBusy ? 10 : 2));
      });
    const host = { cpuPercent: 41.3, memoryPercent: 72.1, diskPercent: 55 };
    const lists = {
      ...(isKnown ? {} : { of }),
      cpu: some(2_000),
      memoryMb: some(20_000),
      memoryPercent: some(1_000),
    };
    this.#socket.send(
      JSON.stringify({ type: 'figures', isAll: true, host, ...lists } satisfies MetricsMessage),
    );
  }

  async #register(): Promise<void> {
    if (this.#isRegistering) return;
    this.#isRegistering = true;
    const answer = await this.#request('register', {
      presence: this.#presence,
      leaseId: this.#lease?.leaseId,
    });
    this.#isRegistering = false;
    if (answer.error !== undefined) this.#note(`register ${answer.error.code}`);
    else this.#lease = answer.result as { leaseId: string; revision: number };
  }

  /** Sends a heartbeat without awaiting the previous response, since a real cell waits only one second. */
  async #beat(): Promise<void> {
    const lease = this.#lease;
    if (lease === undefined || this.#isRegistering) return this.#register();
    const { error } = await this.#request('heartbeat', lease);
    if (error === undefined || lease !== this.#lease) return;
    this.#note(`heartbeat ${error.code}`);
    if (error.code === 'ResourceNotFound') await this.#register();
  }

  #request(method: CellRequestName, params: object): Promise<Answer> {
    const id = ++this.#lastId;
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      this.#socket.send(JSON.stringify({ type: 'request', id, method, params }));
    });
  }

  #receive(message: ServerMessage): void {
    if (message.type === 'response') {
      this.#waiting.get(message.id)?.(message);
      this.#waiting.delete(message.id);
    } else if (message.type === 'assignments') {
      for (const lrp of message.lrps) this.#assign(lrp);
      for (const id of message.gone) {
        this.claimed.delete(id);
        this.running.delete(id);
      }
      this.#pump();
    }
  }

  #assign({ actual }: AssignedLrp): void {
    const { guid, index, instanceGuid } = actual;
    if (instanceGuid === undefined) return;
    this.claimed.add(instanceGuid);
    const ref = { guid, index, instanceGuid };
    if (actual.retire !== undefined) this.#reports.push(() => this.#report('stopped', ref, () => undefined));
    else if (actual.state === 'CLAIMED') this.#reports.push(() => this.#started(ref));
    else this.running.add(instanceGuid);
  }

  #started(ref: {
    readonly guid: string;
    readonly index: number;
    readonly instanceGuid: string;
  }): Promise<void> {
    const netInfo = { address: this.#presence.address, instanceAddress: '172.17.0.2', ports: [] };
    const report = { ...ref, netInfo, containerId: `c-${ref.instanceGuid}`, routable: true };
    return this.#report('started', report, () => this.running.add(ref.instanceGuid));
  }

  /** Retries until it gets a definitive response. */
  async #report(method: 'started' | 'stopped', params: object, done: () => void): Promise<void> {
    for (;;) {
      const { error } = await this.#request(method, params);
      if (error === undefined) return done();
      this.#note(`${method} ${error.code}`);
      if (error.code.startsWith('ActualLRP')) return;
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }

  #pump(): void {
    while (this.#reporting < reportsAtOnce) {
      const report = this.#reports.shift();
      if (report === undefined) return;
      this.#reporting += 1;
      void report().finally(() => {
        this.#reporting -= 1;
        this.#pump();
      });
    }
  }

  #note(what: string): void {
    this.refusals.set(what, (this.refusals.get(what) ?? 0) + 1);
  }
}
