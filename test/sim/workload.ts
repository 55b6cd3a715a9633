/**
 * Simulated operators who make random API calls through the real handlers. Acknowledged writes are checked against the
 * store.
 */

import { pause } from '../../src/base/clock.ts';
import { intBetween, type Rng } from '../../src/base/core/rng.ts';
import { desiredLrpSpecSchema } from '../../src/model/desired-lrp.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../../src/model/ids.ts';
import { taskSpecSchema } from '../../src/model/task.ts';
import { operations } from '../../src/server/http/operations.ts';
import { encode } from '../../src/store/core/codec.ts';
import { desiredKey, taskKey } from '../../src/store/core/keys.ts';
import type { Client } from './client.ts';
import type { Cluster } from './cluster.ts';
import { checkedPort, lrpImages, taskImages, tcpCheck } from './images.ts';

const lrpsMax = 7;
/** Short enough that a stuck restart ends within the recovery period. */
const restartMaxMs = 20_000;
/** Longer than the slow image takes to pull and start. */
const updateMaxMs = 40_000;

export class Workload {
  readonly #client: Client;
  readonly #cluster: Cluster;
  readonly #rng: Rng;
  readonly #lrps: string[] = [];
  /** Recently removed names. The list is short, so that they are soon reused. */
  #removed: string[] = [];
  readonly #tasks: string[] = [];
  #names = 0;

  readonly #isGiven: boolean;
  readonly #hasSidecars: boolean;

  /** @param given existing LRPs. If set, the workload only stops instances and drains cells */
  constructor(client: Client, given?: readonly ProcessGuid[], hasSidecars = false) {
    this.#hasSidecars = hasSidecars;
    this.#client = client;
    this.#cluster = client.cluster;
    this.#rng = client.rng;
    this.#isGiven = given !== undefined;
    this.#lrps.push(...(given ?? []));
  }

  /** Calls the API every few seconds until the signal aborts. */
  async run(meanMs: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#cluster.world;
    while (!signal.aborted) {
      this.#next();
      await pause(clock, Math.floor(this.#rng.next() * 2 * meanMs), signal);
    }
  }

  #next(): void {
    const chance = this.#rng.next();
    const lrp = this.#client.oneOf(this.#lrps) as ProcessGuid | undefined;
    const task = this.#client.oneOf(this.#tasks) as TaskGuid | undefined;
    if (this.#isGiven) {
      if (lrp === undefined || chance < 0.1) this.#drain();
      else this.#retire(lrp);
    } else if (lrp === undefined || (chance < 0.2 && this.#lrps.length < lrpsMax)) this.#desireLrp();
    else if (chance < 0.45) this.#scale(lrp);
    else if (chance < 0.49) this.#retire(lrp);
    else if (chance < 0.52) this.#restart(lrp);
    else if (chance < 0.6) this.#update(lrp);
    else if (chance < 0.62)
      this.#steer(lrp, this.#client.oneOf(['pause', 'continue', 'abort'] as const) ?? 'abort');
    else if (chance < 0.68) this.#remove(lrp);
    else if (task === undefined || chance < 0.9) this.#desireTask();
    else if (chance < 0.93) this.#drain();
    else if (chance < 0.935) this.#rebalance();
    else if (chance < 0.945) this.#forget();
    else if (chance < 0.95) this.#settings();
    else if (chance < 0.97) this.#cancel(task);
    else this.#delete(task);
  }

  #desireLrp(): void {
    // Occasionally reuse a name. It must be rejected, or create a new LRP if the old one was removed.
    const known = this.#rng.next() < 0.2 ? this.#client.oneOf([...this.#lrps, ...this.#removed]) : undefined;
    const guid = known ?? `lrp${++this.#names}`;
    if (!this.#lrps.includes(guid)) this.#lrps.push(guid);
    const image = this.#client.oneOf(lrpImages) ?? 'web';
    const isChecked = image === 'checked' || image === 'sick';
    const rules = this.#rules(guid);
    const everyCell = this.#rng.next() < 0.3;
    const body = desiredLrpSpecSchema.parse({
      guid,
      image,
      ...(everyCell ? { everyCell } : { instances: intBetween(this.#rng, 0, 6) }),
      memoryMb: this.#client.oneOf([0, 64, 128, 256, 700]),
      diskMb: 100,
      ports: isChecked ? [checkedPort] : this.#client.oneOf([[], [8081]]),
      checks: isChecked ? [tcpCheck] : [],
      stopGraceMs: this.#client.oneOf([0, 1_000, 10_000]),
      priority: this.#client.oneOf([0, 0, 0, 5, -5]),
      placement: rules,
      ...(this.#hasSidecars && { sidecars: this.#sidecars() }),
      ...(this.#names % 3 === 0 ? { service: { nameInstances: true } } : {}),
    });
    this.#client.call(
      `run ${guid} ×${everyCell ? 'cells' : body.instances} of ${image}, ${body.memoryMb} MiB ${JSON.stringify(rules)}`,
      async (context, call) => {
        const { revision, desired } = await operations.desireLrp(context, { body }, call);
        this.#cluster.checker.acknowledged(desiredKey(desired.guid), revision, encode('desired', desired));
      },
    );
  }

  #sidecars(): object[] | undefined {
    const sidecar = (name: string, after?: string) => ({
      name,
      after,
      image: this.#client.oneOf(['web', 'web', 'stubborn', 'flaky']),
      memoryMb: 16,
      diskMb: 0,
      stopGraceMs: 1_000,
    });
    const [vpn, proxy] = [sidecar('vpn'), sidecar('proxy', 'started')];
    return this.#client.oneOf([undefined, [vpn], [proxy], [vpn, proxy]]);
  }

  /** Returns random placement rules, usually none. */
  #rules(guid: string): object {
    if (this.#rng.next() < 0.7) return {};
    const other = this.#client.oneOf(this.#lrps.filter((one) => one !== guid));
    return (
      this.#client.oneOf<object>([
        { maxPerCell: 2 },
        { spreadBy: 'rack' },
        { sticky: true },
        { notWith: other === undefined ? [] : [other] },
        other === undefined ? {} : { sameCellAs: other },
      ]) ?? {}
    );
  }

  #scale(guid: ProcessGuid): void {
    const instances = intBetween(this.#rng, 0, 8);
    this.#client.call(`scale ${guid} ${instances}`, async (context, call) => {
      const input = { params: { guid }, query: {}, body: { instances } };
      const { revision, desired } = await operations.updateLrp(context, input, call);
      this.#cluster.checker.acknowledged(desiredKey(guid), revision, encode('desired', desired));
    });
  }

  #retire(guid: ProcessGuid, index = intBetween(this.#rng, 0, 4)): void {
    this.#client.call(`stop ${guid}/${index}`, async (context, call) => {
      await operations.retireInstance(context, { params: { guid, index } }, call);
    });
  }

  /** Starts a restart, or occasionally cancels one. */
  #restart(guid: ProcessGuid): void {
    if (this.#rng.next() < 0.2) {
      this.#client.call(`cancel ${guid}`, async (context, call) => {
        await operations.stopRestart(context, { params: { guid } }, call);
      });
      return;
    }
    const atOnce = intBetween(this.#rng, 1, 3);
    this.#client.call(`restart ${guid}, ${atOnce} at a time`, async (context, call) => {
      const body = { lrps: [{ guid }], atOnce, timeoutMs: restartMaxMs };
      await operations.restart(context, { body }, call);
    });
  }

  /** Updates to a good or bad image, even during another update. Occasionally rolls back instead. */
  #update(guid: ProcessGuid): void {
    const image = this.#client.oneOf(lrpImages) ?? 'web';
    const isChecked = image === 'checked' || image === 'sick';
    const change = {
      image,
      ports: isChecked ? [checkedPort] : [8081],
      checks: isChecked ? [tcpCheck] : [],
    };
    const isBack = this.#rng.next() < 0.25;
    const to = intBetween(this.#rng, 1, 4);
    const canary = this.#rng.next() < 0.2 ? { canary: 1 } : {};
    const body = {
      ...(isBack ? { to } : { change }),
      ...canary,
      message: '',
      takeOver: this.#rng.next() < 0.5,
      atOnce: intBetween(this.#rng, 1, 3),
      steadyMs: this.#client.oneOf([0, 1_000, 3_000]) ?? 0,
      timeoutMs: updateMaxMs,
      watchMs: this.#client.oneOf([0, 5_000]) ?? 0,
      stopFirst: this.#rng.next() < 0.5,
    };
    const what = isBack ? `rollback ${guid} ${to}` : `update ${guid} to ${image}`;
    this.#client.call(`${what}, ${body.atOnce} at a time`, async (context, call) => {
      await operations.startUpdate(context, { params: { guid }, body }, call);
    });
  }

  #steer(guid: ProcessGuid, order: 'pause' | 'continue' | 'abort'): void {
    this.#client.call(`update ${guid} --${order}`, async (context, call) => {
      await operations.steerUpdate(context, { params: { guid, order } }, call);
    });
  }

  /** Performs the manual steps that the cluster needs to recover. */
  mend(): void {
    this.#undrainAll();
    for (const { guid, change } of this.#cluster.checker.rollouts.values()) {
      if (change?.pause === undefined) continue;
      if (change.pause.problem?.code === 'no-place') this.#stopForsaken(guid);
      this.#steer(guid, 'continue');
    }
  }

  /**
   * An instance cannot be replaced once its `sameCellAs` neighbour has left the cell. Skep keeps it until an operator
   * stops it.
   */
  #stopForsaken(guid: ProcessGuid): void {
    const { desired, actual } = this.#cluster.checker;
    const neighbour = desired.get(desiredKey(guid))?.placement.sameCellAs;
    if (neighbour === undefined) return;
    const running = [...actual.values()].filter(({ state }) => state === 'RUNNING');
    const shared = new Set(running.filter((one) => one.guid === neighbour).map(({ cellId }) => cellId));
    for (const one of running)
      if (one.guid === guid && !shared.has(one.cellId)) this.#retire(guid, one.index);
  }

  #remove(guid: ProcessGuid): void {
    this.#client.call(`rm ${guid}`, async (context, call) => {
      await operations.removeLrp(context, { params: { guid }, query: {} }, call);
      // Free the slot for a new LRP, so that a long run does not end with an empty cluster.
      if (this.#lrps.includes(guid)) this.#lrps.splice(this.#lrps.indexOf(guid), 1);
      this.#removed = [...this.#removed.filter((name) => name !== guid), guid].slice(-3);
    });
  }

  #desireTask(): void {
    // Occasionally reuse a name. It must be rejected, or be taken over from a task that failed a while ago.
    const known = this.#rng.next() < 0.3 ? this.#client.oneOf(this.#tasks) : undefined;
    const guid = known ?? `task${++this.#names}`;
    if (known === undefined) this.#tasks.push(guid);
    const image = this.#client.oneOf(taskImages) ?? 'job';
    const memoryMb = this.#client.oneOf([0, 64, 300]) ?? 0;
    const body = taskSpecSchema.parse({ guid, image, memoryMb, diskMb: 10 });
    this.#client.call(`task run ${guid} of ${image}, ${memoryMb} MiB`, async (context, call) => {
      const { revision, task } = await operations.desireTask(context, { body }, call);
      this.#cluster.checker.acknowledged(taskKey(task.guid), revision, encode('task', task));
    });
  }

  #cancel(guid: TaskGuid): void {
    this.#client.call(`task cancel ${guid}`, async (context, call) => {
      await operations.cancelTask(context, { params: { guid } }, call);
    });
  }

  /** Drains a cell, or undrains instead if any is drained, so the cluster is never short of capacity for long. */
  #drain(): void {
    const { hosts, checker } = this.#cluster;
    if (checker.drained.size > 0) return this.#undrainAll();
    const id = this.#client.oneOf(hosts)?.cellId;
    if (id === undefined) return;
    const force = this.#rng.next() < 0.2;
    const deadlineMs = this.#client.oneOf([null, 5_000, 30_000]) ?? null;
    const maxParallel = this.#client.oneOf([undefined, 1, 2]);
    const body = {
      reason: '',
      deadlineMs,
      force,
      anyway: true,
      alongside: [],
      ...(maxParallel === undefined ? {} : { maxParallel }),
    };
    this.#client.call(`drain ${id}`, async (context, call) => {
      await operations.drainCell(context, { params: { id }, body }, call);
    });
  }

  /** Rejected unless the cell is lost and has nothing left to reschedule. */
  #forget(): void {
    const id = this.#client.oneOf(this.#cluster.hosts)?.cellId;
    if (id === undefined) return;
    this.#client.call(`forget ${id}`, async (context, call) => {
      await operations.forgetCell(context, { params: { id } }, call);
    });
  }

  #rebalance(): void {
    if (this.#rng.next() < 0.3) {
      this.#client.call('rebalance --cancel', async (context, call) => {
        await operations.stopRebalance(context, {}, call);
      });
      return;
    }
    const body = { maxMoves: intBetween(this.#rng, 1, 10) };
    this.#client.call('rebalance', async (context, call) => {
      await operations.rebalance(context, { body }, call);
    });
  }

  #settings(): void {
    const body = this.#client.oneOf([
      { preemption: true },
      { preemption: false },
      { maxStarting: 2 },
      { maxStarting: 0 },
      { maxStartingPerCell: 1 },
      { maxStartingPerCell: 0 },
    ]) ?? { preemption: false };
    this.#client.call(`settings ${JSON.stringify(body)}`, async (context, call) => {
      await operations.updateSettings(context, { body }, call);
    });
  }

  #undrainAll(): void {
    for (const id of this.#cluster.checker.drained) {
      this.#client.call(`undrain ${id}`, async (context, call) => {
        await operations.undrainCell(context, { params: { id: id as CellId } }, call);
      });
    }
  }

  #delete(guid: TaskGuid): void {
    this.#cluster.checker.deletable.add(guid);
    this.#client.call(`task rm ${guid}`, async (context, call) => {
      await operations.deleteTask(context, { params: { guid } }, call);
    });
  }
}
