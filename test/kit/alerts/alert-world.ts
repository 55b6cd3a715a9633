/** Servers that run the real alert loops on an in-memory store and a virtual clock. Tests inject the problems. */

import { onTestFinished } from 'vitest';
import type { AlertMessage } from '../../../src/api/alerts/alert-message.ts';
import { type RouteInput, routes } from '../../../src/api/endpoints.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog } from '../../../src/base/log.ts';
import type { HostProblem } from '../../../src/model/host-problem.ts';
import type { CellId } from '../../../src/model/ids.ts';
import { alerter } from '../../../src/server/alerts/loop.ts';
import { watchMajority } from '../../../src/server/alerts/majority.ts';
import type { ApiContext, Call } from '../../../src/server/context.ts';
import { operations } from '../../../src/server/http/operations.ts';
import { put } from '../../../src/server/write.ts';
import type { Put } from '../../../src/store/bbs.ts';
import { leaderKey, presenceKey } from '../../../src/store/core/keys.ts';
import { createReplica } from '../../../src/store/follow-replica.ts';
import { knowingCell } from '../applications/application-world.ts';
import { testContext } from '../server-context.ts';
import { memoryBbs } from '../store/memory/memory-bbs.ts';
import { virtualClock } from '../virtual-clock.ts';
import { FakeSender } from './fake-sender.ts';

export const urlOf = (name: string): string => `https://${name}.test/s3cret`;
/** A host problem with error severity. */
export const fullDisk = (path = '/data'): HostProblem => ({ code: 'disk.full', path, figure: 0 });

export class AlertWorld {
  readonly clock = virtualClock();
  readonly bbs = memoryBbs({ clock: this.clock });
  readonly sender = new FakeSender(this.clock);
  readonly call: Call = { actor: 'ann', signal: new AbortController().signal };
  /** The problems of host `a`. */
  troubles: readonly HostProblem[] = [];
  /** Each server's copy of the channels. */
  readonly files = new Map<string, string | undefined>();
  isDiskFull = false;
  readonly #running = new Map<string, { context: ApiContext; life: AbortController }>();
  #starts = 0;

  /** Starts two servers, with `s1` as the leader. */
  static async start(more: Partial<ApiContext> = {}): Promise<AlertWorld> {
    const world = new AlertWorld();
    world.store(put(presenceKey('a' as CellId), knowingCell('a')));
    world.elect('s1');
    for (const server of ['s1', 's2']) world.startServer(server, more);
    await world.clock.advance(1_000);
    return world;
  }

  get context(): ApiContext {
    const [first] = this.#running.values();
    if (first === undefined) throw new Error('no server runs');
    return first.context;
  }

  store(...puts: Put[]): void {
    this.bbs.store.commit([{ compare: [], puts }], undefined);
  }

  elect(server: string): void {
    this.store(put(leaderKey, { v: 1, server, raftTerm: this.bbs.store.revision, since: this.clock.now() }));
  }

  startServer(server: string, more: Partial<ApiContext> = {}): void {
    const { bbs, clock } = this;
    const life = new AbortController();
    onTestFinished(() => life.abort());
    const replica = createReplica({ bbs, clock, log: silentLog });
    const context = testContext({
      bbs,
      replica,
      clock,
      rng: seededRng(++this.#starts),
      server,
      alertSender: this.sender,
      troubledHosts: () => [{ host: 'a', troubles: this.troubles }],
      ...more,
    });
    const write = async (text: string | undefined): Promise<void> => {
      if (this.isDiskFull) throw new Error('no space left on device');
      this.files.set(server, text);
    };
    void replica.run(life.signal);
    void alerter.run(context, life.signal);
    void watchMajority(context, { read: async () => this.files.get(server), write }, life.signal);
    this.#running.set(server, { context, life });
  }

  stopServer(server: string): void {
    this.#running.get(server)?.life.abort();
    this.#running.delete(server);
  }

  /** Advances the clock until `work` settles. */
  async done<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    void Promise.allSettled([work]).then(() => {
      isDone = true;
    });
    await this.clock.advanceUntil(() => isDone, 60_000);
    return await work;
  }

  add(name: string, more: Partial<RouteInput<'addAlertChannel'>['body']> = {}) {
    const body = routes.addAlertChannel.body.parse({ name, url: urlOf(name), ...more });
    return this.done(operations.addAlertChannel(this.context, { body }, this.call));
  }

  list() {
    return this.done(operations.listAlerts(this.context, {}, this.call));
  }

  seconds(count: number): Promise<void> {
    return this.clock.advance(count * 1_000);
  }

  messages(channel: string): AlertMessage[] {
    return this.sender.delivered.flatMap(({ target, message }) =>
      target.url === urlOf(channel) ? message : [],
    );
  }

  /** Returns the messages delivered to a channel, such as `firing disk.full`. */
  got(channel: string): string[] {
    return this.messages(channel).map(({ state, code }) => `${state} ${code}`);
  }
}
