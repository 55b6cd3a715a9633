/**
 * A complete in-memory cluster: servers sharing one store, hosts with engines and agents, the network, and the
 * checkers. Everything is driven by the given clock.
 */

import type { Clock } from '../../src/base/clock.ts';
import type { Rng } from '../../src/base/core/rng.ts';
import { intBetween, seededRng } from '../../src/base/core/rng.ts';
import type { CellPresence } from '../../src/model/cell.ts';
import { serverWords } from '../../src/model/host-features.ts';
import type { Move } from '../../src/model/recovery.ts';
import type { Resources } from '../../src/model/resources.ts';
import type { Git } from '../../src/server/gitops/git.ts';
import { encode } from '../../src/store/core/codec.ts';
import { serverKey } from '../../src/store/core/keys.ts';
import { MemoryStore } from '../kit/store/memory/memory-store.ts';
import { MemoryTarget } from '../kit/volumes/memory-target.ts';
import { SimAlerts } from './alerts.ts';
import { ContainerChecker } from './container-checker.ts';
import { SimDisk } from './disk.ts';
import type { EventLog } from './event-log.ts';
import { addressOf, type DumpedCluster } from './from-dump.ts';
import { SimHost } from './host.ts';
import { faultyImages, healImages } from './images.ts';
import { Ledger } from './ledger.ts';
import { ambush, checkLoopWrite } from './loop-writes.ts';
import { Network } from './network.ts';
import { SimProcess } from './process.ts';
import { SimServer } from './server.ts';
import { restoreStore } from './store-backups.ts';
import { StoreChecker } from './store-checker.ts';
import type { World } from './world.ts';

export interface ClusterOptions {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: EventLog;
  readonly servers: number;
  readonly cells: number;
  /** Use one zone and equally sized cells. Otherwise both are random. */
  readonly alike?: boolean | undefined;
  /** Cells have disks for volumes, and containers write to them. */
  readonly hasVolumes?: boolean | undefined;
  /** Enables everything that the leader loops need, and deposes leaders while a loop is writing. */
  readonly hasApplications?: boolean | undefined;
  /** The probability that a cell's request arrives twice. */
  readonly duplicates: number;
  /** The probability that a response from the store is lost. */
  readonly lostAnswers: number;
  /** The initial state. If set, `cells` is ignored. */
  readonly dump?: DumpedCluster | undefined;
  /** The repository for Git deployments. Defaults to that of `site`. */
  readonly git?: Git | undefined;
  fail(message: string): void;
}

export class Cluster {
  readonly world: World;
  readonly network: Network;
  /** The current store, which a restore replaces. */
  store: MemoryStore;
  readonly checker: StoreChecker;
  readonly containers: ContainerChecker;
  /** Absent without volumes. */
  readonly ledger: Ledger | undefined;
  readonly hasApplications: boolean;
  /** Absent without applications. */
  readonly alerts: SimAlerts | undefined;
  readonly servers: readonly SimServer[];
  readonly hosts: readonly SimHost[];
  readonly fail: (message: string) => void;
  readonly #storeProcess: SimProcess;
  readonly #alike: boolean;
  readonly #dump: DumpedCluster | undefined;
  /** How many writes each leader loop has sent. */
  readonly #sentBy = new Map<string, number>();
  #calmSince = Number.POSITIVE_INFINITY;

  constructor(options: ClusterOptions) {
    const { clock, rng, log, fail, dump } = options;
    this.#dump = dump;
    this.fail = fail;
    this.hasApplications = options.hasApplications ?? false;
    this.network = new Network({
      clock,
      rng: seededRng(intBetween(rng, 1, 2 ** 31)),
      duplicates: options.duplicates,
    });
    const images = { ...faultyImages(), ...dump?.images };
    this.world = { clock, rng, log, network: this.network, images, target: new MemoryTarget(clock) };
    this.#storeProcess = new SimProcess('store', clock);
    this.store = new MemoryStore(this.#storeProcess.clock);
    const names = serverNames(options.servers, dump);
    if (dump !== undefined) load(this.store, dump);
    for (const name of names) this.#announce(name);
    const capacities = new Map<string, Resources>();
    const overheadsMb = new Map<string, number>();
    const now = (): number => clock.now();
    this.checker = new StoreChecker({ store: this.store, log, capacities, overheadsMb, now, fail });
    this.ledger = options.hasVolumes === true ? new Ledger(this) : undefined;
    this.containers = new ContainerChecker({ store: this.checker, ledger: this.ledger, log, fail });
    this.alerts = this.hasApplications ? new SimAlerts(this, rng) : undefined;
    this.servers = names.map((name) => this.#server(name, options));
    this.#alike = options.alike ?? false;
    const cells: readonly (CellPresence | undefined)[] = dump?.cells ?? Array.from({ length: options.cells });
    this.hosts = cells.map((real, n) => this.#host(real?.cellId ?? `c${n + 1}`, n, names, real));
    for (const { name, capacity, overheadMemoryMb } of this.hosts) {
      capacities.set(name, capacity);
      overheadsMb.set(name, overheadMemoryMb);
    }
    this.checker.adopt();
  }

  /** Starts the containers that were running when the dump was taken. Call it before `start`. */
  async preload(): Promise<void> {
    for (const host of this.hosts) {
      const mine = this.#dump?.containers.filter(({ cellId }) => cellId === host.cellId) ?? [];
      await host.preload(mine.map(({ spec }) => spec));
    }
  }

  start(): void {
    for (const server of this.servers) server.start();
    for (const host of this.hosts) host.startAgent();
  }

  /** When `calm` was called. Containers started earlier may still misbehave. */
  get calmSince(): number {
    return this.#calmSince;
  }

  /** Stops random faults and makes every image healthy. */
  calm(): void {
    this.#calmSince = this.world.clock.now();
    healImages(this.world.images);
    for (const { faults } of this.servers) faults.lostAnswers = 0;
  }

  /**
   * Cuts all servers off from the store. Leases do not expire meanwhile, as the store has no leader. Returns a function
   * that restores quorum.
   */
  loseQuorum(): () => void {
    const turn = (by: 1 | -1): void => {
      for (const server of this.servers) {
        server.faults.requests += by;
        server.faults.answers += by;
        server.faults.watch += by;
        server.kick();
      }
    };
    this.#storeProcess.pause();
    turn(1);
    return () => {
      this.store.extendLeases();
      this.#storeProcess.resume();
      turn(-1);
    };
  }

  /** Stops all servers, restores the backup into a new store, and starts them on it. Cells and disks stay as they are. */
  async restore(backup: Uint8Array, move?: Move): Promise<void> {
    if (this.ledger !== undefined) throw new Error('the ledger expects that no record ever goes back');
    for (const server of this.servers) server.kill();
    this.world.log.add('store', 'is restored');
    this.store = await restoreStore(backup, this.#storeProcess.clock, move);
    for (const { name } of this.servers) this.#announce(name);
    this.checker.follow(this.store);
    for (const { agent } of this.hosts) if (agent !== undefined) agent.process.seenRevision = 0;
    for (const server of this.servers) server.start();
  }

  #announce(name: string): void {
    const record = {
      server: name,
      apiAddress: `${name}:7400`,
      memberId: name,
      version: '0.6.0',
      startedAt: 0,
      knows: serverWords,
    };
    this.store.commit(
      [{ compare: [], puts: [{ key: serverKey(name), value: encode('server', { v: 1, ...record }) }] }],
      undefined,
    );
  }

  #server(name: string, { lostAnswers, git }: ClusterOptions): SimServer {
    const server = new SimServer({
      world: this.world,
      name,
      store: () => this.store,
      git,
      writing: (writer, fence, write) => this.checker.writing(writer, fence, write),
      loopWriting: (what, write) => checkLoopWrite(this, what, write),
      holdUp: (loop) => {
        const sent = this.#sentBy.get(loop) ?? 0;
        this.#sentBy.set(loop, sent + 1);
        return this.hasApplications ? ambush(this, name, sent) : 0;
      },
      hasApplications: this.hasApplications,
      senderOf: (process) => this.alerts?.senderOf(process),
    });
    server.faults.lostAnswers = lostAnswers;
    return server;
  }

  #host(name: string, place: number, servers: readonly string[], real: CellPresence | undefined): SimHost {
    const alike = { memoryMb: 4_000, diskMb: 10_000, containers: 60 };
    const capacity =
      real?.capacity ?? (this.#alike || this.ledger || this.hasApplications ? alike : this.#drawCapacity());
    const drawnMb = this.#alike || real !== undefined ? 0 : intBetween(this.world.rng, 0, 1) * 16;
    const host = new SimHost({
      world: this.world,
      name,
      zone: real?.zone ?? (this.#alike ? 'z1' : `z${1 + (place % 2)}`),
      real: real && { presence: real, address: addressOf(place) },
      capacity,
      overheadMemoryMb: real?.overheadMemoryMb ?? drawnMb,
      servers,
      // Only cells that support volumes accept applications.
      disk: this.ledger || this.hasApplications ? new SimDisk(this.world) : undefined,
      watch: (who, process, isStopping) => this.containers.watch(who, process, isStopping),
    });
    this.containers.add(host);
    return host;
  }

  #drawCapacity(): Resources {
    const { rng } = this.world;
    return {
      memoryMb: intBetween(rng, 600, 2_400),
      diskMb: 10_000,
      containers: intBetween(rng, 5, 16),
    };
  }
}

/** Server names must differ from cell names, because the network identifies hosts by name. */
function serverNames(count: number, dump: DumpedCluster | undefined): string[] {
  const prefix = dump?.cells.some(({ cellId }) => /^s\d+$/.test(cellId)) ? 'server-' : 's';
  return Array.from({ length: count }, (_, n) => `${prefix}${n + 1}`);
}

function load(store: MemoryStore, { records }: DumpedCluster): void {
  store.commit(
    records.map((record) => ({ compare: [], puts: [record] })),
    undefined,
  );
}
