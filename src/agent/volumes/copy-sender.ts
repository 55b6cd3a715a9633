/**
 * Sends volumes from their home cell: live passes while the containers run, then a final pass while they are paused or
 * stopped.
 */

import type { SendAsk } from '../../api/volumes/copy-asks.ts';
import type { CopyMessageOf, CopyWire } from '../../base/copy-wire.ts';
import { randomName } from '../../base/core/rng.ts';
import type { CellContext } from '../cell-context.ts';
import type { Copier, Listed } from './copier.ts';
import { CopySource } from './copy-source.ts';
import { afterPasses, type CopyRun, isWorthAnotherPass, type LivePass } from './core/copy-runs.ts';
import { totalsOf } from './core/listing.ts';
import type { DirectLines, SendingLine } from './direct-line.ts';
import { beside, inAll } from './nesting.ts';
import { PauseTooLong, pidsOf } from './pauses.ts';
import type { Rereads } from './rereads.ts';

export interface Copying extends Pick<CellContext, 'volumes' | 'clock' | 'rng'> {
  readonly images: Pick<CellContext['images'], 'ensure'>;
  readonly copier: Copier;
  readonly rereads: Rereads;
  /** If unset, all data is relayed through the server. */
  readonly direct?: DirectLines | undefined;
  readonly wire: CopyWire;
  readonly signal: AbortSignal;
}

/** Even clones need some space. With less, the changes are sent during the pause. */
const cloneSpaceMin = 16 * 2 ** 20;

type Moment = Pick<CopyMessageOf<'sent'>, 'at' | 'pausedMs' | 'isUnchanged'>;

export function sendVolumes(copying: Copying, ask: SendAsk): Promise<void> {
  return inAll(
    ask.volumes,
    ({ data }, work) => copying.volumes.using(data, work),
    () => new Sender(copying, ask).serve(),
  );
}

class Sender {
  readonly #copying: Copying;
  readonly #ask: SendAsk;
  /** In the same order as the lists in the protocol messages. */
  readonly #sources: CopySource[] = [];
  /** Whether changed files are only cloned during the pause, and sent afterwards. */
  #byClones = false;
  #direct: SendingLine | undefined;
  #passes: LivePass[] = [];
  #sentBytes = 0;

  constructor(copying: Copying, ask: SendAsk) {
    this.#copying = copying;
    this.#ask = ask;
  }

  async serve(): Promise<void> {
    const { wire, signal } = this.#copying;
    const direct = await this.#offer();
    this.#direct = direct && (await this.#copying.direct?.dial(direct, wire, signal));
    await this.#runPasses().finally(() => this.#direct?.close());
  }

  /** Sends the volume sizes and learns what the receiver already has. Returns the receiver's direct address. */
  async #offer(): Promise<CopyMessageOf<'targets'>['direct']> {
    const { volumes, copier, rereads, clock, wire, signal } = this.#copying;
    await copier.check(signal);
    const offered: { data: string; path: string; listed: Listed }[] = [];
    for (const volume of this.#ask.volumes) {
      const path = await volumes.dataPath(volume);
      offered.push({ data: volume.data, path, listed: await copier.list(path, { isLive: true }, signal) });
    }
    const canSnapshot = await Promise.all(offered.map(({ data }) => volumes.canSnapshot(data)));
    const { freeBytes } = await volumes.folders.disk();
    this.#byClones = this.#ask.maySnapshot && freeBytes >= cloneSpaceMin && canSnapshot.every(Boolean);

    await wire.send({
      kind: 'offer',
      bytes: offered.map(({ listed }) => totalsOf(listed.listing).diskBytes),
    });
    const { sets, direct } = await wire.receive('targets');

    for (const [set, { data, path, listed }] of offered.entries()) {
      const { since: baseline = 0, hasLinks = true } = sets[set] ?? {};
      const setFolder = `${volumes.folders.root}/${data}`;
      const isStandby = this.#ask.maySkipPause === true;
      const mayResume =
        baseline > 0 && (await rereads.mayTrustTimestamps(copier, { path, setFolder }, isStandby));
      const since = mayResume ? baseline : 0;
      const prover = await copier.prover(path, setFolder, !mayResume);
      const send = (from: string, run: CopyRun, inner: AbortSignal) => this.#send(set, from, run, inner);
      this.#sources.push(new CopySource({ copier, clock, path, prover, listed, since, hasLinks, send }));
    }
    return direct;
  }

  /** Runs live passes for as long as the receiver requests them, then the final pass. */
  async #runPasses(): Promise<void> {
    const { wire } = this.#copying;
    let order = await wire.receive('live', 'last');
    for (; order.kind === 'live'; order = await wire.receive('live', 'last')) {
      for (this.#passes = []; isWorthAnotherPass(this.#passes); ) await this.#livePass();
      await wire.send({ kind: 'passed', since: this.#sources.map(({ since }) => since) });
    }

    const limitMs = order.pauseLimitMs;
    const last = limitMs === undefined ? this.#lastWhileStopped() : this.#lastInPause(limitMs);
    await wire.send(await last);
  }

  /** Sends what has changed while the containers run, and records how long that took. */
  async #livePass(): Promise<void> {
    const { wire, clock } = this.#copying;
    const begunAt = clock.monotonic();
    const bytesBefore = this.#sentBytes;
    const heldSince = Math.min(...this.#sources.map(({ since }) => since));

    await wire.send({ kind: 'pass' });
    const since = await this.#flush();
    const flushedAt = clock.monotonic();
    await this.#sendLiveChanges(since);
    const copiedMs = clock.monotonic() - flushedAt;
    await this.#flushReceiver();
    for (const source of this.#sources) source.endPass(since);

    const periodMs = heldSince === 0 ? undefined : since - heldSince;
    const sentBytes = this.#sentBytes - bytesBefore;
    this.#passes.push({ tookMs: clock.monotonic() - begunAt, copiedMs, sentBytes, periodMs });
  }

  async #sendLiveChanges(since: number): Promise<void> {
    const { signal } = this.#copying;
    await this.#each((source) => source.findChanges({ isLive: true }, signal));
    if (this.#byClones) await this.#each((source) => source.leaveLargeFiles(signal));
    await beside(
      signal,
      (inner) => this.#each((source) => source.sendChanges(true, inner)),
      (inner) => this.#each((source) => source.readAhead(since, inner)),
    );
  }

  /** Waits for the receiver to flush to disk, to keep the final pass short. */
  async #flushReceiver(): Promise<void> {
    await this.#copying.wire.send({ kind: 'flush' });
    await this.#copying.wire.receive('flushed');
  }

  /** Runs the final pass of a move. This data will not be sent again, so its digests are not saved. */
  #lastWhileStopped(): Promise<CopyMessageOf<'sent'>> {
    const { volumes, clock, signal } = this.#copying;
    const work = async () => {
      const at = clock.now();
      await this.#sendRest([], signal);
      return await this.#prove({ at, pausedMs: 0 });
    };
    return inAll(this.#volumeIds, (id, inner) => volumes.whileStopped(id, signal, inner), work);
  }

  /** Runs the final pass of a standby copy, or returns `late` if it does not fit within the pause limit. */
  async #lastInPause(limitMs: number): Promise<CopyMessageOf<'sent' | 'late'>> {
    const unchanged = this.#ask.maySkipPause ? await this.#confirmUnchanged() : undefined;
    if (unchanged !== undefined) return await this.#prove(unchanged);

    const expectedMs = this.#byClones ? undefined : await this.#passUntilItFits(limitMs);
    if (expectedMs !== undefined) return { kind: 'late', pausedMs: 0, expectedMs };

    let moment: Moment;
    try {
      if (this.#byClones) moment = await this.#cloneAndSendRest(limitMs);
      else moment = await this.#whilePaused(limitMs, (pids, inTime) => this.#sendRest(pids, inTime));
    } catch (error) {
      if (!(error instanceof PauseTooLong)) throw error;
      return { kind: 'late', pausedMs: error.pausedMs };
    }

    const sent = await this.#prove(moment);
    await this.#each((source) => source.remember());
    return sent;
  }

  /** Every volume is scanned after the returned moment, so all of them were still unchanged at that instant. */
  async #confirmUnchanged(): Promise<Moment | undefined> {
    const { volumes, clock, signal } = this.#copying;
    for (const source of this.#sources) if (!(await source.looksUnchanged(signal))) return undefined;

    const at = clock.now();
    for (const [place, { id }] of this.#ask.volumes.entries()) {
      const containers = await volumes.mounting(id, signal);
      if (!(await this.#sources[place]?.confirmUnchanged(containers, signal))) return undefined;
    }
    return { at, pausedMs: 0, isUnchanged: true };
  }

  /**
   * Returns the expected pause duration if no pass gets close to the limit. The limit does not apply if no container is
   * running.
   */
  async #passUntilItFits(limitMs: number): Promise<number | undefined> {
    const { volumes, signal } = this.#copying;
    if (afterPasses(this.#passes, limitMs) === 'pause' || !(await volumes.isInUse(this.#volumeIds, signal)))
      return undefined;
    while (afterPasses(this.#passes, limitMs) === 'pass') await this.#livePass();
    return afterPasses(this.#passes, limitMs) === 'pause' ? undefined : this.#passes.at(-1)?.copiedMs;
  }

  async #sendRest(pids: readonly number[], signal: AbortSignal): Promise<void> {
    await this.#each((source) => source.findChanges({ pids }, signal));
    await beside(
      signal,
      (inner) => this.#each((source) => source.sendChanges(false, inner)),
      (inner) => this.#each((source) => source.readChanges(inner)),
    );
  }

  /**
   * Clones the changed files during the pause and sends them afterwards. The clones stay marked incomplete, so the cell
   * cleans them up after a crash.
   */
  async #cloneAndSendRest(limitMs: number): Promise<Moment> {
    const { volumes, rng, signal } = this.#copying;
    const { folders } = volumes;
    const sets = this.#ask.volumes.map(({ data }) => ({ data, id: randomName(rng, 16) }));
    const clonesOf = (source: CopySource) => folders.pathOf(sets[this.#sources.indexOf(source)]?.id ?? '');
    const work = async (): Promise<Moment> => {
      for (const { data, id } of sets) {
        const label = await folders.read(data);
        if (label !== undefined) await folders.begin({ ...label, id });
      }

      // Cloning a file first flushes its dirty pages, so do that before the pause.
      await this.#flush();
      const moment = await this.#whilePaused(limitMs, async (pids, inTime) => {
        await this.#each((source) => source.findChanges({ pids }, inTime));
        await this.#each((source) => source.cloneChanges(clonesOf(source), inTime));
      });
      await beside(
        signal,
        (inner) => this.#each((source) => source.sendClones(clonesOf(source), inner)),
        (inner) => this.#each((source) => source.readChanges(inner, clonesOf(source))),
      );
      return moment;
    };
    try {
      return await inAll(sets, ({ id }, inner) => volumes.using(id, inner), work);
    } finally {
      const anyway = { signal: new AbortController().signal };
      await Promise.allSettled(sets.map(({ id }) => folders.remove(id, anyway)));
    }
  }

  async #prove({ at, pausedMs, isUnchanged }: Moment): Promise<CopyMessageOf<'sent'>> {
    const sets = await this.#each((source) => source.prove(this.#copying.signal));
    return { kind: 'sent', at, pausedMs, isUnchanged, sets };
  }

  /** Pauses all volumes together, because an application may need them to be from the same point in time. */
  #whilePaused(
    limitMs: number,
    work: (pids: number[], signal: AbortSignal) => Promise<void>,
  ): Promise<Moment> {
    const { volumes, signal } = this.#copying;
    return volumes.whilePaused(this.#volumeIds, { limitMs, signal }, (inTime, all) =>
      work(pidsOf(all), inTime),
    );
  }

  /** Sorted, so that two transfers cannot deadlock. */
  get #volumeIds(): string[] {
    return this.#ask.volumes.map(({ id }) => id).sort();
  }

  async #flush(): Promise<number> {
    const { copier, signal } = this.#copying;
    return Math.min(...(await Promise.all(this.#sources.map(({ path }) => copier.flush(path, signal)))));
  }

  async #each<T>(work: (source: CopySource) => Promise<T>): Promise<T[]> {
    const results: T[] = [];
    for (const source of this.#sources) results.push(await work(source));
    return results;
  }

  async #send(set: number, from: string, run: CopyRun, signal: AbortSignal): Promise<void> {
    const { copier, wire } = this.#copying;
    const direct = this.#direct?.line();
    await wire.send({ kind: 'run', set, isDirect: direct !== undefined });
    const line = direct ?? wire.line();
    const write = (bytes: Uint8Array): Promise<void> => {
      this.#sentBytes += bytes.length;
      return line.write(bytes);
    };
    await copier.send(from, run, { write, chunks: line.chunks, end: () => line.end() }, signal);
  }
}
