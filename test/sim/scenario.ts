/**
 * A simulated cluster without random faults, with helpers for tests that inject their own. The simulation's checkers
 * monitor every scenario.
 */

import { seededRng } from '../../src/base/core/rng.ts';
import type { ActualLrp } from '../../src/model/actual-lrp.ts';
import { desiredLrpSpecSchema } from '../../src/model/desired-lrp.ts';
import type { CellId } from '../../src/model/ids.ts';
import { operations } from '../../src/server/http/operations.ts';
import type { SimHost } from './host.ts';
import type { Path } from './network.ts';
import type { SimServer } from './server.ts';
import { Stage } from './stage.ts';

export const call: { readonly actor: string; readonly signal: AbortSignal } = {
  actor: 'operator',
  signal: new AbortController().signal,
};

export class Scenario extends Stage {
  #lrps = 0;

  static async open(
    options: { readonly servers?: number; readonly cells?: number; readonly hasApplications?: boolean } = {},
  ): Promise<Scenario> {
    const { servers = 3, cells = 3, hasApplications = false } = options;
    const scenario = new Scenario({
      rng: seededRng(7),
      servers,
      cells,
      hasApplications,
      alike: true,
      duplicates: 0,
      lostAnswers: 0,
    });
    scenario.cluster.start();
    const { servers: all, hosts, checker } = scenario.cluster;
    const isUp = (): boolean =>
      all.some(({ isLeading }) => isLeading) && hosts.every(({ cellId }) => checker.isPresent(cellId));
    await scenario.until(isUp, 5_000);
    return scenario;
  }

  get records(): ActualLrp[] {
    return [...this.cluster.checker.actual.values()];
  }

  get leader(): SimServer {
    const leader = this.cluster.servers.find(({ isLeading }) => isLeading);
    if (leader === undefined) throw new Error('nobody leads');
    return leader;
  }

  host(cellId: string | undefined): SimHost {
    const host = this.cluster.hosts.find((one) => one.cellId === cellId);
    if (host === undefined) throw new Error(`no host ${cellId}`);
    return host;
  }

  /** Whether there is a leader. */
  get leads(): boolean {
    return this.cluster.servers.some(({ isLeading }) => isLeading);
  }

  /** Counts the instance records on a cell. */
  holding(cellId: string): number {
    return this.records.filter((lrp) => lrp.cellId === cellId).length;
  }

  /** The running instances, excluding suspect and evacuating ones. */
  get running(): ActualLrp[] {
    return this.records.filter(({ state, presence }) => state === 'RUNNING' && presence === 'ORDINARY');
  }

  /** The total number of container starts on all hosts. */
  get starts(): number {
    return this.cluster.hosts.flatMap(({ engine }) => engine.calls.filter((one) => one.startsWith('start')))
      .length;
  }

  /** Creates an LRP and waits until its instances are running. */
  async run(instances: number, image = 'web'): Promise<void> {
    await this.want(instances, image);
    await this.until(() => this.running.length === instances, 30_000);
  }

  async want(instances: number, image = 'web', server = this.leader, more: object = {}): Promise<void> {
    const api = server.running?.api;
    if (api === undefined) throw new Error('no server to ask');
    const body = desiredLrpSpecSchema.parse({
      guid: `lrp${++this.#lrps}`,
      image,
      instances,
      memoryMb: 10,
      diskMb: 10,
      ...more,
    });
    await this.asked(operations.desireLrp(api, { body }, call));
  }

  /** Lets time pass until the API has answered. */
  async asked(answer: Promise<unknown>): Promise<void> {
    let isDone = false;
    const done = answer.then(() => (isDone = true));
    await this.until(() => isDone, 10_000);
    await done;
  }

  /** Both directions between a host and every server. */
  paths(host: SimHost): Path[] {
    const { network, servers } = this.cluster;
    return servers.flatMap(({ name }) => [network.path(host.name, name), network.path(name, host.name)]);
  }

  cut(host: SimHost): void {
    for (const path of this.paths(host)) this.cluster.network.cut(path);
  }

  heal(host: SimHost): void {
    for (const path of this.paths(host)) this.cluster.network.heal(path);
  }
}

/** Requests a drain, by default from the leader, without waiting for it to finish. */
export async function drain(
  scenario: Scenario,
  cellId: string,
  how: object = {},
  server = scenario.leader,
): Promise<void> {
  const api = server.running?.api;
  if (api === undefined) throw new Error('no server to ask');
  const params = { id: cellId as CellId };
  const body = { reason: '', deadlineMs: null, force: false, anyway: false, alongside: [], ...how };
  await scenario.asked(operations.drainCell(api, { params, body }, call));
}
