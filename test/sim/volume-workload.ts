/**
 * Simulated operators of a cluster with volumes. They pause before confirming prompts, and record in the ledger what
 * they were told and what they asked to delete.
 */

import { pause } from '../../src/base/clock.ts';
import { SkepError } from '../../src/base/core/errors.ts';
import { intBetween } from '../../src/base/core/rng.ts';
import { desiredLrpSpecSchema } from '../../src/model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../src/model/ids.ts';
import { taskSpecSchema } from '../../src/model/task.ts';
import type { Volume } from '../../src/model/volume.ts';
import { operations } from '../../src/server/http/operations.ts';
import { desiredKey } from '../../src/store/core/keys.ts';
import type { Client } from './client.ts';
import type { Ledger } from './ledger.ts';

const mount = (volume: string, more: object = {}) => ({
  kind: 'volume',
  volume,
  path: `/${volume}`,
  ...more,
});

/** Covers a single volume, a pair of volumes, a shared volume and per-instance volumes. */
const lrps: Readonly<Record<string, object>> = {
  db: { instances: 1, mounts: [mount('data')] },
  pg: { instances: 1, mounts: [mount('base'), mount('wal')] },
  app: { instances: 2, mounts: [mount('files')], sharedMounts: [mount('files').path] },
  reader: { instances: 1, mounts: [mount('files', { readOnly: true })] },
  shard: { instances: 2, mounts: [mount('part', { each: true })] },
};
const images = ['web', 'web', 'stubborn', 'flaky', 'slow'];
const mendEveryMs = 5_000;
/** The errors after which a request has certainly had no effect. */
const rejections = new Set(['InvalidStateTransition', 'ResourceConflict', 'ResourceNotFound']);

const paramsOf = ({ domain, name }: Volume) => ({ domain, name });

export class VolumeWorkload {
  readonly #client: Client;
  readonly #ledger: Ledger;
  readonly #guids: readonly ProcessGuid[];
  #tasks = 0;
  #mendedAt = 0;

  constructor(client: Client, ledger: Ledger) {
    this.#client = client;
    this.#ledger = ledger;
    const drawn = Object.keys(lrps).filter(() => client.rng.next() < 0.4);
    this.#guids = (drawn.length > 0 ? drawn : ['pg']) as ProcessGuid[];
  }

  /** Calls the API every few seconds until the signal aborts. */
  async run(meanMs: number, signal: AbortSignal): Promise<void> {
    const { cluster, rng } = this.#client;
    while (!signal.aborted) {
      this.#next();
      await pause(cluster.world.clock, Math.floor(rng.next() * (meanMs + 1_000)), signal);
    }
  }

  /** Performs the manual steps that the cluster needs to recover. */
  mend(): void {
    const { checker, world } = this.#client.cluster;
    if (world.clock.now() < this.#mendedAt + mendEveryMs) return;
    this.#mendedAt = world.clock.now();
    this.#undrainAll();
    for (const { guid, change } of checker.rollouts.values()) {
      if (change?.pause === undefined) continue;
      this.#client.call(`resume ${guid}`, (context, call) =>
        operations.steerUpdate(context, { params: { guid, order: 'continue' } }, call),
      );
    }
    for (const volume of this.#ledger.volumes.values()) {
      if (!this.#ledger.burnt.has(volume.data) || volume.isNew === true) continue;
      if (this.#client.rng.next() < 0.7) this.#takeOver(volume);
      else this.#remove(volume, true);
    }
    const [base, wal] = ['base', 'wal'].map((name) => this.#ledger.volumes.get(name));
    if (!base?.home || !wal?.home || base.home === wal.home) return;
    const [goes, to] = this.#client.rng.next() < 0.5 ? [base, wal.home] : [wal, base.home];
    if (goes.isNew === true) this.#remove(goes, false);
    else this.#move(goes, to);
  }

  #next(): void {
    const { cluster, rng } = this.#client;
    const all = [...this.#ledger.volumes.values()];
    const lost = all.filter(
      ({ home = '', data }) => !cluster.checker.presences.has(home) || this.#ledger.burnt.has(data),
    );
    const isWorried = lost.length > 0 && rng.next() < 0.5;
    const volume = this.#client.oneOf(isWorried ? lost : all);
    const guid = this.#client.oneOf(this.#guids) as ProcessGuid;
    const chance = rng.next();
    if (!cluster.checker.desired.has(desiredKey(guid)) && chance < 0.7) this.#run(guid);
    else if (volume === undefined) return;
    else if (isWorried) {
      if (chance < 0.8) this.#takeOver(volume);
      else if (chance < 0.95) this.#use(volume);
      else this.#remove(volume, true);
    } else if (volume.standby === undefined && chance < 0.6) this.#standby(volume);
    else if (volume.job !== undefined && chance < 0.1) this.#cancel(volume);
    else this.#any(volume, guid);
  }

  #any(volume: Volume, guid: ProcessGuid): void {
    const chance = this.#client.rng.next();
    if (chance < 0.27) this.#move(volume, this.#cell());
    else if (chance < 0.37) this.#standby(volume);
    else if (chance < 0.4) this.#takeOver(volume);
    else if (chance < 0.53) this.#update(guid);
    else if (chance < 0.65) this.#undo(guid);
    else if (chance < 0.73) this.#use(volume);
    else if (chance < 0.81) this.#task(volume);
    else if (chance < 0.85) this.#removeSet(volume);
    else if (chance < 0.89) this.#remove(volume, chance < 0.86);
    else if (chance < 0.92) this.#removeLrp(guid);
    else if (chance < 0.95) this.#stop(guid);
    else if (chance < 0.96) this.#forget();
    else this.#drain();
  }

  #cell(): CellId {
    return this.#client.oneOf(this.#client.cluster.hosts)?.cellId as CellId;
  }

  /** Confirms a prompt after a short delay, possibly through another server. */
  #afterThought(answer: () => void): void {
    const { cluster, rng } = this.#client;
    cluster.world.clock.after(Math.floor(3_000 ** rng.next()), answer);
  }

  #run(guid: ProcessGuid): void {
    const image = this.#client.oneOf(images);
    const stopGraceMs = this.#client.oneOf([0, 1_000, 5_000]);
    const body = desiredLrpSpecSchema.parse({
      guid,
      image,
      memoryMb: 64,
      diskMb: 10,
      stopGraceMs,
      ...lrps[guid],
    });
    this.#client.call(`run ${guid} of ${image}`, (context, call) =>
      operations.desireLrp(context, { body }, call),
    );
  }

  #removeLrp(guid: ProcessGuid): void {
    this.#client.call(`rm ${guid}`, (context, call) =>
      operations.removeLrp(context, { params: { guid }, query: {} }, call),
    );
  }

  #stop(guid: ProcessGuid): void {
    this.#client.call(`stop ${guid}/0`, (context, call) =>
      operations.retireInstance(context, { params: { guid, index: 0 } }, call),
    );
  }

  #update(guid: ProcessGuid): void {
    const image = this.#client.oneOf(images) ?? 'web';
    const change = { image, memoryMb: intBetween(this.#client.rng, 32, 128) };
    const body = {
      change,
      message: '',
      takeOver: true,
      atOnce: 1,
      steadyMs: 1_000,
      timeoutMs: 40_000,
      watchMs: 0,
      stopFirst: false,
    };
    this.#client.call(`update ${guid} to ${image}`, (context, call) =>
      operations.startUpdate(context, { params: { guid }, body }, call),
    );
  }

  #task({ name }: Volume): void {
    const image = this.#client.oneOf(['job', 'job', 'failing-job', 'long-job']);
    const guid = `task${++this.#tasks}`;
    const body = taskSpecSchema.parse({ guid, image, memoryMb: 0, diskMb: 10, mounts: [mount(name)] });
    this.#client.call(`task run ${guid} of ${image} on ${name}`, (context, call) =>
      operations.desireTask(context, { body }, call),
    );
  }

  #move(volume: Volume, cell: CellId): void {
    this.#client.call(`volume move ${volume.name} ${cell}`, (context, call) =>
      operations.moveVolume(context, { params: paramsOf(volume), body: { cell } }, call),
    );
  }

  #cancel(volume: Volume): void {
    this.#client.call(`volume cancel ${volume.name}`, (context, call) =>
      operations.cancelVolumeJob(context, { params: paramsOf(volume) }, call),
    );
  }

  #standby(volume: Volume): void {
    const params = paramsOf(volume);
    const chance = this.#client.rng.next();
    if (chance < 0.1) {
      this.#client.call(`volume standby ${volume.name} --off`, (context, call) =>
        operations.removeStandby(context, { params }, call),
      );
      return;
    }
    const body = {
      everyMs: this.#client.oneOf([15_000, 60_000]),
      pauseLimitMs: this.#client.oneOf([1_000, 5_000, 5_000]),
      cell: chance < 0.3 ? this.#cell() : null,
      now: chance > 0.5,
    };
    this.#client.call(`volume standby ${volume.name} ${JSON.stringify(body)}`, (context, call) =>
      operations.setStandby(context, { params, body }, call),
    );
  }

  #takeOver(volume: Volume): void {
    const params = paramsOf(volume);
    this.#client.call(`volume takeover ${volume.name}?`, async (asked, asking) => {
      const { copies, warnings } = await operations.getTakeover(asked, { params }, asking);
      const isTold = (words: string) => warnings.some((warning) => warning.includes(words));
      if (new Set(copies.map(({ at }) => at)).size > 1 && !isTold('different times'))
        this.#client.cluster.fail(`the copies for ${volume.name} are of different times, and nobody is told`);
      for (const { id, at, volume: name } of copies)
        this.#ledger.stated.set(id, { at, isOlder: isTold(`The standby copy of ${name} predates`) });
      const body = { copies: copies.map(({ id }) => id) };
      this.#afterThought(() =>
        this.#client.call(`volume takeover ${volume.name}`, (context, call) =>
          operations.takeOverVolume(context, { params, body }, call),
        ),
      );
    });
  }

  #undo(guid: ProcessGuid): void {
    const params = { guid };
    this.#client.call(`rollback ${guid} --data?`, async (asked, asking) => {
      const { from, to, volumes } = await operations.planUndo(asked, { params, query: {} }, asking);
      const snapshots = volumes.flatMap(({ snapshot }) => snapshot ?? []);
      for (const { id, at } of snapshots) this.#ledger.stated.set(id, { at });
      const body = { from, to, snapshots: snapshots.map(({ id }) => id) };
      this.#afterThought(() =>
        this.#client.call(`rollback ${guid} ${to} --data`, (context, call) =>
          operations.startUndo(context, { params, body }, call),
        ),
      );
    });
  }

  #use(volume: Volume): void {
    const set = this.#client.oneOf(volume.sets.filter(({ kind }) => kind !== 'standby'));
    if (set === undefined) return;
    this.#ledger.stated.set(set.id, set.kind === 'snapshot' ? { at: set.at } : {});
    this.#afterThought(() =>
      this.#client.call(`volume use ${volume.name} ${set.id}`, (context, call) =>
        operations.useVolumeSet(context, { params: paramsOf(volume), body: { set: set.id } }, call),
      ),
    );
  }

  #remove(volume: Volume, lost: boolean): void {
    const { unwanted, lostRemovals } = this.#ledger;
    const request = { volumeId: volume.id };
    unwanted.add(volume.id);
    if (lost) lostRemovals.add(request);

    const input = { params: paramsOf(volume), query: { lost, ifId: volume.id } };
    this.#client.call(`volume rm ${volume.name}${lost ? ' --lost' : ''}`, (context, call) =>
      operations.removeVolume(context, input, call).catch((error: unknown) => {
        if (error instanceof SkepError && rejections.has(error.code)) lostRemovals.delete(request);
        throw error;
      }),
    );
  }

  #removeSet(volume: Volume): void {
    const set = this.#client.oneOf(volume.sets)?.id;
    if (set === undefined) return;
    this.#afterThought(() => {
      this.#ledger.unwanted.add(set);
      this.#client.call(`volume rm ${volume.name}@${set}`, (context, call) =>
        operations.removeVolume(context, { params: paramsOf(volume), query: { lost: false, set } }, call),
      );
    });
  }

  #forget(): void {
    const id = this.#cell();
    this.#client.call(`forget ${id}`, (context, call) =>
      operations.forgetCell(context, { params: { id } }, call),
    );
  }

  /** As `skep host drain --move-volumes`, but it does not wait for the moves. */
  #drain(): void {
    if (this.#client.cluster.checker.drained.size > 0) return this.#undrainAll();
    const id = this.#cell();
    for (const volume of this.#ledger.volumes.values())
      if (volume.home === id) this.#move(volume, this.#cell());
    const deadlineMs = this.#client.oneOf([null, 5_000, 30_000]) ?? null;
    const body = { reason: '', deadlineMs, force: false, anyway: true, alongside: [] };
    this.#client.call(`drain ${id}`, (context, call) =>
      operations.drainCell(context, { params: { id }, body }, call),
    );
  }

  #undrainAll(): void {
    for (const id of this.#client.cluster.checker.drained) {
      this.#client.call(`undrain ${id}`, (context, call) =>
        operations.undrainCell(context, { params: { id: id as CellId } }, call),
      );
    }
  }
}
