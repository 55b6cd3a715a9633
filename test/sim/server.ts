/**
 * A simulated server: the real replica, dispatcher, brain, leader loops and API handlers, with an unreliable store
 * connection. It can be killed, paused, stopped and restarted.
 */

import { intBetween, seededRng } from '../../src/base/core/rng.ts';
import { type Brain, createBrain } from '../../src/scheduler/brain.ts';
import { createExplainer } from '../../src/scheduler/planner.ts';
import type { AlertSender } from '../../src/server/alerts/channels/sender.ts';
import { watchMajority } from '../../src/server/alerts/majority.ts';
import type { ApiContext } from '../../src/server/context.ts';
import { createDispatcher } from '../../src/server/dispatcher/dispatcher.ts';
import type { Git } from '../../src/server/gitops/git.ts';
import { leaderLoops } from '../../src/server/leader-loops.ts';
import { LiveMetrics } from '../../src/server/live-metrics.ts';
import type { Fence } from '../../src/store/bbs.ts';
import { createReplica } from '../../src/store/follow-replica.ts';
import { testVault } from '../kit/secrets/vault.ts';
import { testContext } from '../kit/server-context.ts';
import { type MemoryElection, memoryElection } from '../kit/store/memory/memory-election.ts';
import type { MemoryStore } from '../kit/store/memory/memory-store.ts';
import { instantMaker, noAcme } from './issuer.ts';
import type { LoopWrite } from './loop-writes.ts';
import { SimProcess } from './process.ts';
import { siteRepository } from './site-repository.ts';
import { type StoreFaults, StoreView } from './store-view.ts';
import type { World } from './world.ts';

export const clusterId = 'sim';
const stopMs = 3_000;

interface Running {
  readonly process: SimProcess;
  readonly view: StoreView;
  readonly api: ApiContext;
  readonly brain: Brain;
  readonly election: MemoryElection;
  readonly stop: AbortController;
  readonly ended: Promise<void>;
}

export interface ServerOptions {
  readonly world: World;
  readonly name: string;
  /** Returns the current store, which a restore replaces. */
  store(): MemoryStore;
  /** Defaults to the repository of `site`. */
  readonly git: Git | undefined;
  /** Called around each write: `s1` for the API and the cells, `s1.brain` for the brain. */
  writing(writer: string, fence: Fence | undefined, write: () => unknown): unknown;
  /** Called around each write of a leader loop. */
  loopWriting(what: LoopWrite, write: () => unknown): unknown;
  /** Called when a leader loop sends a write. Returns the write's extra delay. */
  holdUp(loop: string): number;
  /** Whether the server queries cells for metrics and images, which autoscaling and plans need. */
  readonly hasApplications: boolean;
  /** Returns undefined if alerts are disabled. */
  senderOf(process: SimProcess): AlertSender | undefined;
}

export class SimServer {
  readonly name: string;
  readonly faults: StoreFaults = {
    requests: 0,
    answers: 0,
    watch: 0,
    delayMs: 0,
    watchDelayMs: 0,
    lostAnswers: 0,
  };
  /** The server's on-disk copy of the alert channels. */
  alertCopy: string | undefined;
  readonly #options: ServerOptions;
  #running: Running | undefined;
  /** How far this host's wall clock is ahead. Changing it steps the clock. */
  clockSkewMs = 0;
  #runs = 0;
  /** How many more writes reach the store before this server dies. */
  #writesLeft = Number.POSITIVE_INFINITY;
  #writes = 0;

  constructor(options: ServerOptions) {
    this.#options = options;
    this.name = options.name;
  }

  get running(): Running | undefined {
    return this.#running;
  }

  get isLeading(): boolean {
    return this.#running?.brain.stats().leading ?? false;
  }

  /** Call this after changing `faults`. */
  kick(): void {
    this.#running?.view.kick();
  }

  start(): void {
    if (this.#running?.stop.signal.aborted === true) this.#end('takes too long to stop');
    if (this.#running !== undefined) return;
    const { world, name, writing, loopWriting, holdUp, hasApplications } = this.#options;
    const process = new SimProcess(`${name}#${++this.#runs}`, world.clock, () => this.clockSkewMs);
    world.log.add(name, `server ${process.name} starts`);
    const stop = new AbortController();
    const { clock } = process;
    const rng = seededRng(intBetween(world.rng, 1, 2 ** 31));
    const log = world.log.logOf(name);
    const connect = () => {
      const own = seededRng(intBetween(world.rng, 1, 2 ** 31));
      return { process, world: world.clock, store: this.#options.store(), rng: own, faults: this.faults };
    };
    const viewOf = (writer: string, connection = connect()): StoreView =>
      new StoreView({
        ...connection,
        writing: (fence, write) => this.#counted(process, () => writing(writer, fence, write)),
      });
    const connection = connect();
    const view = viewOf(name, connection);
    const replica = createReplica({ bbs: view, clock, log });
    const following = replica.run(stop.signal);
    const figures = new LiveMetrics(clock);
    const tools = { clock, rng, log, figures, vault: testVault() };
    const common = { replica, bbs: view, clusterId, server: name, ...tools };
    // Only applications need metrics, so cells report none in other runs.
    const dispatcher = createDispatcher({ ...common, figures: hasApplications ? figures : undefined });
    const brain = createBrain({
      bbs: viewOf(`${name}.brain`),
      replica,
      clock,
      rng,
      log,
      serverName: name,
      ear: dispatcher,
      servingSince: clock.monotonic(),
    });
    const election = memoryElection({ bbs: view, name, clock });
    const campaign = election.campaign((term) => brain.lead(term), { signal: stop.signal });
    world.network.listen(name, {
      process,
      accept: (cellId, socket) => void dispatcher.serve(cellId, socket),
      acceptStream: (streamId, socket, dialler) => dispatcher.acceptStream(streamId, socket, dialler),
    });
    const alertSender = this.#options.senderOf(process);
    const parts = {
      ...common,
      dispatcher,
      explainer: createExplainer(),
      version: '0.6.0',
      ...world.target.serverParts(),
      git: this.#options.git ?? siteRepository(clock),
      ...(alertSender && { alertSender }),
    };
    const api = testContext(parts);
    for (const { name: loop, run } of leaderLoops) {
      const bbs = new StoreView({
        ...connection,
        holdUp: () => holdUp(loop),
        writing: (_fence, write, mutations) =>
          this.#counted(process, () => loopWriting({ server: name, loop, mutations }, write)),
      });
      void run({ ...api, bbs, maker: instantMaker, acme: noAcme, dnsCommand: undefined }, stop.signal);
    }
    if (alertSender) this.#watchMajority(api, process, stop.signal);
    const ended = Promise.all([following, campaign]).then(() => undefined);
    stop.signal.addEventListener('abort', () => dispatcher.close());
    this.#running = { process, view, api, brain, election, stop, ended };
  }

  #watchMajority(api: ApiContext, process: SimProcess, signal: AbortSignal): void {
    const write = async (text: string | undefined): Promise<void> => {
      if (process.isAlive) this.alertCopy = text;
    };
    void watchMajority(api, { read: async () => this.alertCopy, write }, signal);
  }

  /** Writes that have reached the store so far. */
  get writes(): number {
    return this.#writes;
  }

  /** Kills the server after `count` more writes have reached the store, before it receives the last response. */
  dieAfterWrites(count: number): void {
    this.#writesLeft = count;
  }

  #counted(process: SimProcess, write: () => unknown): unknown {
    const outcome = write();
    this.#writes += 1;
    if (this.#running?.process === process && --this.#writesLeft <= 0) {
      this.#writesLeft = Number.POSITIVE_INFINITY;
      this.kill();
    }
    return outcome;
  }

  /** Simulates SIGKILL. */
  kill(): void {
    this.#end('is killed');
  }

  /** Simulates SIGTERM: the server gives up leadership and closes its links. */
  stop(): void {
    const running = this.#running;
    if (running === undefined) return;
    this.#options.world.log.add(this.name, `server ${running.process.name} is told to stop`);
    running.stop.abort(new Error('the server stops'));
    const end = (): void => {
      if (this.#running === running) this.#end('has stopped');
    };
    void running.ended.then(end);
    this.#options.world.clock.after(stopMs, end);
  }

  #end(how: string): void {
    const running = this.#running;
    this.#options.world.log.add(this.name, `server ${running?.process.name ?? '(none)'} ${how}`);
    if (running === undefined) return;
    running.process.kill();
    this.#options.world.network.dropSockets(running.process, false);
    this.#running = undefined;
  }
}
