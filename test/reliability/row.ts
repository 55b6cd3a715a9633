/**
 * The context of a running scenario: fault injection, measurements and output. Every fault that can kill a container goes
 * through here, so that the checker knows about it.
 */

import type { Status } from '../../src/api/status/status-shapes.ts';
import { messageOf } from '../../src/base/core/errors.ts';
import { type Rng, seededRng } from '../../src/base/core/rng.ts';
import type { ActualLrp } from '../../src/model/actual-lrp.ts';
import { within } from '../kit/wait.ts';
import type { EngineEvent, Kill, Loss, StoreChange, Write } from './checker/evidence.ts';
import type { RowDescription } from './definition.ts';
import { type Cluster, hosts, servers } from './hosts/cluster.ts';
import type { Engines } from './hosts/engines.ts';
import { type Load, sleeper, startLoad } from './hosts/load.ts';
import type { Marks } from './hosts/marks.ts';
import { rig } from './hosts/rig.ts';
import type { StoreWatch } from './hosts/store-watch.ts';
import { Notes } from './notes.ts';

/** State shared by the scenarios of a session. A scenario that creates a new store replaces the watch. */
export interface Lab {
  readonly cluster: Cluster;
  readonly engines: Engines;
  readonly marks: Marks;
  readonly slowdown: number;
  store: StoreWatch;
}

export interface RowDefinition extends RowDescription {
  /** Set to false to disable the background load, for scenarios that replace the store or count every change. */
  readonly hasLoad?: boolean;
  play(row: Row): Promise<void>;
}

export class Row extends Notes {
  readonly lab: Lab;
  readonly rng: Rng;
  /** The prefix of every name that the scenario creates. */
  readonly prefix: string;
  readonly losses: { -readonly [K in keyof Loss]: Loss[K] }[] = [];
  readonly kills: Kill[] = [];
  /** LRPs whose instances the scenario replaces, so their container starts and exits are expected. */
  readonly replaced = new Set<string>();
  /** Changes requested by the scenario itself. */
  readonly writes: Write[] = [];
  load: Load | undefined;

  constructor(notes: Notes, lab: Lab, id: number, seed: number) {
    super(notes);
    this.lab = lab;
    this.rng = seededRng(seed * 1_000 + id);
    this.prefix = `r${id}x${seed}-${(Date.now() % 1e7).toString(36)}`;
  }

  startLoad(): void {
    const { cluster, marks, slowdown } = this.lab;
    const clients = servers.map((server) => cluster.client(server));
    this.load = startLoad({ clients, rng: this.rng, marks, prefix: this.prefix, slowdown });
  }

  wait(ms: number): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, ms));
  }

  /** Retries `attempt` until it succeeds, and returns the time elapsed since `from`. */
  async took(what: string, from: number, withinMs: number, attempt: () => Promise<unknown>): Promise<number> {
    await within(withinMs, what, attempt);
    return Date.now() - from;
  }

  /** Waits for the cluster to recover, and checks the time since `from` against `limitMs`. */
  async timeWhole(what: string, from: number, withinMs: number, limitMs: number): Promise<void> {
    this.time(what, await this.took('whole', from, withinMs, () => this.lab.cluster.whole()), limitMs);
  }

  /** Creates an LRP and waits until all its instances are running. */
  async runs(name: string, instances: number, memoryMb?: number): Promise<string> {
    const guid = await this.asks(name, instances, memoryMb);
    await this.untilRunning(guid, instances, 60_000);
    return guid;
  }

  /** Creates an LRP without waiting for it to start. */
  async asks(name: string, instances: number, memoryMb?: number): Promise<string> {
    const guid = `${this.prefix}-${name}`;
    const body = sleeper(guid, instances, memoryMb);
    await this.#change(guid, instances, (client) => client.call('desireLrp', { body }, call()));
    return guid;
  }

  async scales(guid: string, instances: number): Promise<void> {
    const update = { params: { guid }, body: { instances } };
    await this.#change(guid, instances, (client) => client.call('updateLrp', update, call()));
  }

  /** Tries each server until one acknowledges the change. */
  async #change(
    guid: string,
    instances: number,
    make: (client: ReturnType<Cluster['client']>) => Promise<{ readonly revision: number }>,
  ): Promise<void> {
    const askedAt = Date.now();
    const reasons: string[] = [];
    for (const server of servers) {
      try {
        const { revision } = await make(this.lab.cluster.client(server));
        this.writes.push({ guid, kind: 'lrp', instances, askedAt, outcome: 'acknowledged', revision });
        return;
      } catch (error) {
        reasons.push(`${server}: ${messageOf(error)}`);
      }
    }
    throw new Error(`no server acknowledges ${guid}: ${reasons.join('; ')}`);
  }

  /** Reads from the first server that is not stale. */
  async instances(guid: string): Promise<ActualLrp[]> {
    const reasons: string[] = [];
    for (const server of servers) {
      try {
        const { stale } = await this.lab.cluster.status(server, 2_000);
        if (stale !== '') throw new Error(stale);
        const client = this.lab.cluster.client(server);
        return (await client.call('listInstances', { query: { guid } }, call(2_000))).rows;
      } catch (error) {
        reasons.push(messageOf(error));
      }
    }
    throw new Error(reasons.join('; '));
  }

  /** @returns the time elapsed since the call */
  async untilRunning(
    guid: string,
    count: number,
    withinMs: number,
    except: readonly string[] = [],
  ): Promise<number> {
    return this.took(`${count} instances of ${guid} run`, Date.now(), withinMs, async () => {
      const rows = await this.instances(guid);
      const good = rows.filter(
        (row) => row.state === 'RUNNING' && row.presence === 'ORDINARY' && !except.includes(row.cellId ?? ''),
      );
      if (good.length !== count)
        throw new Error(rows.map((r) => `${r.index}:${r.state}:${r.cellId}`).join(' '));
    });
  }

  async leader(): Promise<string> {
    const status: Status = await this.lab.cluster.anyStatus();
    return status.leader?.server ?? '';
  }

  /** Tells the checker that the host may be lost, until the returned function is called. */
  lose(host: string, times?: Pick<Loss, 'from' | 'offAt'>): () => void {
    const loss: { -readonly [K in keyof Loss]: Loss[K] } = {
      host,
      from: Date.now(),
      to: undefined,
      ...times,
    };
    this.losses.push(loss);
    return () => {
      loss.to = Date.now();
    };
  }

  /** Cuts the power. The returned function boots the host and its agent again. */
  async cutPower(host: string): Promise<() => Promise<void>> {
    const from = Date.now();
    await rig('kill', host);
    const back = this.lose(host, { from, offAt: Date.now() });
    return async () => {
      await rig('start', host);
      back();
    };
  }

  /** Waits for the instance's first container start after the given time. */
  async startedElsewhere(guid: string, index: number, after: number, withinMs: number): Promise<EngineEvent> {
    return within(withinMs, `${guid}/${index} was started again`, async () => {
      const found = this.lab.engines.events.find(
        (event) =>
          event.guid === guid && event.index === index && event.action === 'start' && event.at > after,
      );
      if (found === undefined) throw new Error('no engine started it');
      return found;
    });
  }

  /** Waits for a matching store change after the time `from`. */
  changed(
    what: string,
    withinMs: number,
    from: number,
    test: (change: StoreChange) => boolean,
  ): Promise<StoreChange> {
    return this.lab.store.until(what, withinMs, from, test);
  }

  /** Waits until a server other than `notHost` becomes the leader after `from`. */
  newLeader(from: number, notHost: string, withinMs = 30_000): Promise<StoreChange> {
    return this.changed('another server leads', withinMs, from, ({ key, value }) => {
      if (key !== '/skep/v1/brain/leader' || value === undefined) return false;
      return (JSON.parse(value) as { server: string }).server !== notHost;
    });
  }

  /** Counts the leader changes since `from`. */
  leaderChanges(from: number): number {
    const { changes } = this.lab.store.history();
    const leaders = changes.flatMap(({ key, value, seenAt }) =>
      key === '/skep/v1/brain/leader' && value !== undefined
        ? [{ seenAt, server: (JSON.parse(value) as { server: string }).server }]
        : [],
    );
    return leaders.filter(({ seenAt, server }, at) => seenAt >= from && leaders[at - 1]?.server !== server)
      .length;
  }

  /** Counts the restarts of the scenario's `steady` instances since `from`. */
  restarts(from: number): number {
    const starts = this.lab.engines.events.filter(
      (event) => event.kind === 'lrp' && event.action === 'start' && event.guid.startsWith(this.prefix),
    );
    const before = new Set(starts.filter(({ at }) => at < from).map(({ guid, index }) => `${guid}/${index}`));
    return starts.filter(
      ({ at, guid, index }) => at >= from && guid.includes('steady') && before.has(`${guid}/${index}`),
    ).length;
  }

  others(...these: readonly string[]): string[] {
    return hosts.filter((host) => !these.includes(host));
  }
}

export const call = (deadlineMs = 6_000): { signal: AbortSignal; deadlineMs: number } => ({
  signal: AbortSignal.timeout(deadlineMs + 2_000),
  deadlineMs,
});
