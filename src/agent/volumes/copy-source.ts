/** One volume of a copy, at its home. It knows what the receiver has, and so what each pass must send. */
import type { Clock } from '../../base/clock.ts';
import type { Copier, Listed, ListOptions, Prover } from './copier.ts';
import { type Changes, changesBetween, type Held, heldSince, withoutChanges } from './core/changes.ts';
import { type CopyRun, cloneLimit, type PlannedRun, runsFor, runsFromClones } from './core/copy-runs.ts';
import { filesOf, totalsOf } from './core/listing.ts';
import { eachDirectory, tallyContent } from './each-directory.ts';

export interface SourceOptions {
  readonly copier: Copier;
  readonly clock: Clock;
  readonly path: string;
  readonly prover: Prover;
  readonly listed: Listed;
  /** The receiver has every change before this time. 0: nothing is known about its files. */
  readonly since: number;
  /** Some file of the receiver has several names. */
  readonly hasLinks: boolean;
  /** Makes one run of the copying program from this directory. */
  send(from: string, run: CopyRun, signal: AbortSignal): Promise<void>;
}

export class CopySource {
  readonly path: string;
  readonly #options: SourceOptions;
  #listed: Listed;
  /** Absent: no pass has ended yet. */
  #held: Held | undefined;
  #changes: Changes = { files: new Map(), busy: [], gone: [] };
  #hasLinks: boolean;
  /** The live passes leave larger files to the pause. */
  #maxBytes: number | undefined;

  constructor(options: SourceOptions) {
    this.path = options.path;
    this.#options = options;
    this.#listed = options.listed;
    this.#hasLinks = options.hasLinks;
  }

  /** The receiver has every change before this time, except in the files that were left to the pause. */
  get since(): number {
    return this.#held?.since ?? this.#options.since;
  }

  /** The other steps work on what this finds. */
  async findChanges(options: Omit<ListOptions, 'before'>, signal: AbortSignal): Promise<void> {
    const { copier, prover } = this.#options;
    this.#listed = await copier.list(this.path, { ...options, before: this.#listed }, signal);
    const { listing, mapped } = this.#listed;
    const wasThere = (path: string, inode: string): boolean => prover.wasThere(this.since, path, inode);
    this.#changes = changesBetween(this.#held ?? heldSince(this.since, listing, wasThere), listing, mapped);
    this.#hasLinks ||= totalsOf(listing).hasLinks;
  }

  /** The pause clones them in a moment. They are then read and sent once, however often they change before. */
  async leaveLargeFiles(signal: AbortSignal): Promise<void> {
    const sizes: number[] = [];
    for await (const directory of eachDirectory(this.#changes.files, this.#options.clock, signal))
      for (const { size } of filesOf(directory)) sizes.push(size);
    this.#maxBytes = cloneLimit(sizes);
  }

  async sendChanges(isLive: boolean, signal: AbortSignal): Promise<void> {
    const content = await tallyContent(this.#changes.files, this.#options.clock, signal);
    const before = this.since === 0 ? 'unknown' : 'earlier';
    const runs = runsFor(this.#changes, content, this.#held === undefined ? before : 'listed');
    await this.#send(this.path, runs, { isLive, maxBytes: isLive ? this.#maxBytes : undefined }, signal);
  }

  /** Reads the files that no longer change, so that the pause need not. */
  readAhead(settledAt: number, signal: AbortSignal): Promise<void> {
    const options = { settledAt, isLive: true, maxBytes: this.#maxBytes };
    return this.#options.prover.read(this.#listed.listing, options, signal);
  }

  /** The changes are on the disk of the receiver. */
  endPass(since: number): void {
    const [{ listing }, maxBytes] = [this.#listed, this.#maxBytes];
    const copied = maxBytes ? withoutChanges(listing, this.#changes, ({ size }) => size > maxBytes) : listing;
    this.#held = { listing: copied, since };
  }

  /** Nothing may write meanwhile. */
  cloneChanges(to: string, signal: AbortSignal): Promise<void> {
    return this.#options.copier.clone(this.path, to, this.#changes, this.#listed.listing, signal);
  }

  async sendClones(clones: string, signal: AbortSignal): Promise<void> {
    const content = await tallyContent(this.#changes.files, this.#options.clock, signal);
    const runs = runsFromClones(this.#changes, content, this.#listed.listing);
    await this.#send(clones, runs, { isLive: false }, signal);
  }

  /** @param clones absent: it reads the volume itself, to which nothing may write meanwhile */
  readChanges(signal: AbortSignal, clones?: string): Promise<void> {
    const options = { settledAt: this.since, isLive: false, mapped: this.#listed.mapped };
    return this.#options.prover.read(this.#changes.files, { ...options, ...(clones && { clones }) }, signal);
  }

  /** Of the moment of the last listing. Programs may run again. */
  async prove(signal: AbortSignal) {
    const { listing } = this.#listed;
    const { text, fingerprint } = await this.#options.prover.prove(listing, this.since, signal);
    // The files of the last pass are the most likely to differ.
    const samples = this.#options.prover.sample([this.#changes.files, listing]);
    return { proof: text, fingerprint, samples, bytes: totalsOf(listing).diskBytes, since: this.since };
  }

  remember(): Promise<void> {
    return this.#options.prover.remember();
  }

  async #send(
    from: string,
    runs: readonly PlannedRun[],
    how: Pick<CopyRun, 'isLive' | 'maxBytes'>,
    signal: AbortSignal,
  ): Promise<void> {
    for (const run of runs)
      await this.#options.send(from, { ...how, ...run, hasLinks: this.#hasLinks }, signal);
  }
}
