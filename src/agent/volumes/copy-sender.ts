/** Sends volumes from their home: passes while their containers run, and a last one while those are paused or stopped. */

import type { SendAsk } from '../../api/volumes/copy-asks.ts';
import type { CopyMessageOf, CopyWire } from '../../base/copy-wire.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { CellContext } from '../cell-context.ts';
import type { Copier, Prover } from './copier.ts';
import { isWorthAnotherPass, runsFor, type Survey } from './core/copy-survey.ts';
import type { DirectLines, SendingLine } from './direct-line.ts';
import type { ImageFiles } from './image-files.ts';
import { PauseTooLong } from './pauses.ts';

export interface Copying extends Pick<CellContext, 'volumes' | 'clock' | 'rng'> {
  readonly images: Pick<CellContext['images'], 'ensure'>;
  readonly copier: Copier;
  readonly imageFiles?: Pick<ImageFiles, 'hasMarks'> | undefined;
  /** Absent: all bytes go through the server. */
  readonly direct?: DirectLines | undefined;
  readonly wire: CopyWire;
  readonly signal: AbortSignal;
}

/** A snapshot of more files takes longer than to send those that changed. */
export const snapshotEntriesMax = 5_000;

interface Source {
  readonly volume: SendAsk['volumes'][number];
  readonly path: string;
  /** Its place in the lists of the messages. */
  readonly set: number;
  /** The receiver has every change before this time. */
  since: number;
  known?: Survey['folders'];
  hasLinks: boolean;
  readonly prover: Prover;
}

type Surveyed = readonly (readonly [Source, Survey])[];
type Proved = { readonly surveyed: Surveyed; readonly proofs: readonly string[] };
type Last<T = Proved> = Pick<CopyMessageOf<'sent'>, 'at' | 'pausedMs'> & { readonly result: T };

/** Runs the work inside all the wrappers. */
export function inAll<T, R>(
  all: readonly T[],
  wrap: (one: T, work: () => Promise<R>) => Promise<R>,
  work: () => Promise<R>,
): Promise<R> {
  return all.reduce((inner, one) => () => wrap(one, inner), work)();
}

/** Reads beside a run, which mostly waits. When one of the two fails, the other is ended first. */
export async function beside<T>(
  signal: AbortSignal,
  run: (signal: AbortSignal) => Promise<unknown>,
  read: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const failed = new AbortController();
  const either = AbortSignal.any([signal, failed.signal]);
  const [running, reading] = [run(either), read(either)];
  await Promise.all([running, reading].map((one) => one.catch((error: unknown) => failed.abort(error))));
  failed.signal.throwIfAborted();
  return await reading;
}

export function sendVolumes(copying: Copying, ask: SendAsk): Promise<void> {
  return inAll(
    ask.volumes,
    ({ data }, work) => copying.volumes.using(data, work),
    () => new Sender(copying).serve(ask),
  );
}

class Sender {
  readonly #copying: Copying;
  readonly #sources: Source[] = [];
  #isHomeChecked = false;
  #direct: SendingLine | undefined;

  constructor(copying: Copying) {
    this.#copying = copying;
  }

  async serve(ask: SendAsk): Promise<void> {
    const { volumes, copier, wire, signal } = this.#copying;
    this.#isHomeChecked = ask.isHomeChecked === true;
    await copier.check(signal);
    const sizes: Survey[] = [];
    for (const volume of ask.volumes)
      sizes.push(await copier.survey(await volumes.dataPath(volume), { since: 0, isLive: true }, signal));
    const isSmall = sizes.reduce((sum, { entries }) => sum + entries, 0) <= snapshotEntriesMax;
    const canSnapshot = await Promise.all(ask.volumes.map(({ data }) => volumes.canSnapshot(data)));
    const bySnapshot = ask.maySnapshot && isSmall && canSnapshot.every(Boolean);
    await wire.send({ kind: 'offer', bytes: sizes.map(({ bytes }) => bytes) });
    const { sets, direct } = await wire.receive('targets');
    for (const [set, volume] of ask.volumes.entries()) {
      const { since = 0, hasLinks = true } = sets[set] ?? {};
      const path = volumes.folders.pathOf(volume.data);
      const prover = await copier.prover(path, `${volumes.folders.root}/${volume.data}`, since === 0);
      this.#sources.push({ volume, path, set, since, hasLinks, prover });
    }
    this.#direct = direct && (await this.#copying.direct?.dial(direct, wire, signal));
    await this.#obey(bySnapshot).finally(() => this.#direct?.close());
  }

  async #obey(bySnapshot: boolean): Promise<void> {
    const { wire } = this.#copying;
    let order = await wire.receive('live', 'last');
    for (; order.kind === 'live'; order = await wire.receive('live', 'last')) {
      if (!bySnapshot) await this.#livePasses();
      await wire.send({ kind: 'passed', since: this.#sources.map(({ since }) => since) });
    }
    await this.#last(order.pauseLimitMs, bySnapshot);
  }

  async #livePasses(): Promise<void> {
    const { wire, clock, signal } = this.#copying;
    for (const tookMs: number[] = []; isWorthAnotherPass(tookMs); ) {
      const begunAt = clock.monotonic();
      await wire.send({ kind: 'pass' });
      const since = await this.#flush();
      const surveyed = await this.#survey(true, [], signal);
      await beside(
        signal,
        (inner) => this.#send(surveyed, true, inner),
        (inner) => this.#each(({ prover }) => prover.readAhead(since, inner)),
      );
      // Otherwise the last pass would wait for the disk of the receiver.
      await wire.send({ kind: 'flush' });
      await wire.receive('flushed');
      for (const [source, { folders }] of surveyed) Object.assign(source, { since, known: folders });
      tookMs.push(clock.monotonic() - begunAt);
    }
  }

  async #last(limitMs: number | undefined, bySnapshot: boolean): Promise<void> {
    const { wire } = this.#copying;
    let last: Last;
    try {
      if (limitMs === undefined) last = await this.#whileStopped();
      else if (bySnapshot) last = await this.#bySnapshot(limitMs);
      else last = await this.#whilePaused(limitMs, (signal, pids) => this.#rest(pids, signal));
    } catch (error) {
      if (!(error instanceof PauseTooLong)) throw error;
      return await wire.send({ kind: 'late', pausedMs: error.pausedMs });
    }
    // After a move, this data is the source of no other copy.
    if (limitMs !== undefined) await this.#each(({ prover }) => prover.remember());
    const { surveyed, proofs } = last.result;
    const sets = surveyed.map(([{ set, since }, { fingerprint, bytes }]) => ({
      fingerprint,
      proof: proofs[set],
      bytes,
      since,
    }));
    await wire.send({ kind: 'sent', at: last.at, pausedMs: last.pausedMs, sets });
  }

  async #rest(pids: readonly number[], signal: AbortSignal): Promise<Proved> {
    const surveyed = await this.#survey(false, pids, signal);
    const proofs = await beside(
      signal,
      (inner) => this.#send(surveyed, false, inner),
      (inner) => this.#each(({ prover, since }) => prover.prove(since, pids, inner)),
    );
    return { surveyed, proofs };
  }

  #whileStopped(): Promise<Last> {
    const { volumes, clock, signal } = this.#copying;
    const work = async () => {
      if (!this.#isHomeChecked) await this.#refuseJoined();
      return { at: clock.now(), pausedMs: 0, result: await this.#rest([], signal) };
    };
    return inAll(this.#volumeIds, (id, inner) => volumes.whileStopped(id, signal, inner), work);
  }

  /** An older cell would start empty on such a directory. It may join only as its container stops, so this comes late. */
  async #refuseJoined(): Promise<void> {
    const marked = await this.#each(async ({ path }) => await this.#copying.imageFiles?.hasMarks(path));
    if (!marked.includes(true)) return;
    throw new SkepError(
      'InvalidStateTransition',
      'the volume holds a VOLUME of its image, and the leader runs an older release, which may move that to a cell that hides it; finish `skep upgrade` first',
    );
  }

  /** One pause for all volumes, because a program may need them as they were at one moment. */
  #whilePaused<T>(
    limitMs: number,
    work: (signal: AbortSignal, pids: number[]) => Promise<T>,
  ): Promise<Last<T>> {
    const { volumes, signal } = this.#copying;
    return volumes.whilePaused(this.#volumeIds, { limitMs, signal }, (inTime, all) =>
      work(
        inTime,
        all.map(({ pid }) => pid),
      ),
    );
  }

  /** The snapshots stay incomplete, so the cell removes those that a crash leaves behind. */
  async #bySnapshot(limitMs: number): Promise<Last> {
    const { volumes, rng, signal } = this.#copying;
    const { folders } = volumes;
    const snapshots = this.#sources.map(({ volume }) => ({ volume, id: randomName(rng, 16) }));
    const work = async (): Promise<Last> => {
      for (const { volume, id } of snapshots) {
        const label = await folders.read(volume.data);
        if (label !== undefined) await folders.begin({ ...label, id });
      }
      const since = await this.#flush();
      const paths = snapshots.map(({ id }) => folders.pathOf(id));
      const last = await this.#whilePaused(limitMs, async (inTime, pids) => {
        for (const { volume, id } of snapshots)
          await folders.copy(volume.data, id, { isSnapshot: true, signal: inTime });
        const later = await this.#each(({ prover, set }) =>
          prover.proveLater(since, paths[set] ?? '', inTime),
        );
        return { later, surveyed: await this.#survey(false, pids, inTime) };
      });
      const { later, surveyed } = last.result;
      await this.#send(surveyed, false, signal, paths);
      const proofs: string[] = [];
      for (const prove of later) proofs.push(await prove(signal));
      for (const source of this.#sources) source.since = since;
      return { ...last, result: { surveyed, proofs } };
    };
    try {
      return await inAll(snapshots, ({ id }, inner) => volumes.using(id, inner), work);
    } finally {
      const anyway = { signal: new AbortController().signal };
      await Promise.allSettled(snapshots.map(({ id }) => folders.remove(id, anyway)));
    }
  }

  /** In one order for all, so that two copies never wait for each other. */
  get #volumeIds(): string[] {
    return this.#sources.map(({ volume }) => volume.id).sort();
  }

  async #flush(): Promise<number> {
    const { copier, signal } = this.#copying;
    return Math.min(...(await Promise.all(this.#sources.map(({ path }) => copier.flush(path, signal)))));
  }

  async #each<T>(work: (source: Source) => Promise<T>): Promise<T[]> {
    const results: T[] = [];
    for (const source of this.#sources) results.push(await work(source));
    return results;
  }

  #survey(isLive: boolean, pids: readonly number[], signal: AbortSignal): Promise<Surveyed> {
    return this.#each(async (source) => {
      const { path, since, known, prover } = source;
      const wasThere = (name: string, inode: string): boolean => prover.wasThere(since, name, inode);
      const options = { since, known, wasThere, pids, isLive };
      return [source, await this.#copying.copier.survey(path, options, signal)] as const;
    });
  }

  async #send(
    surveyed: Surveyed,
    isLive: boolean,
    signal: AbortSignal,
    from: readonly string[] = [],
  ): Promise<void> {
    const { copier, wire } = this.#copying;
    for (const [source, survey] of surveyed) {
      const { set, path } = source;
      source.hasLinks ||= survey.hasLinks;
      for (const run of runsFor(survey)) {
        const line = this.#direct?.line();
        await wire.send({ kind: 'run', set, isDirect: line !== undefined });
        await copier.send(
          from[set] ?? path,
          { ...run, isLive, hasLinks: source.hasLinks },
          line ?? wire.line(),
          signal,
        );
      }
    }
  }
}
