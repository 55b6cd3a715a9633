/**
 * The sending side of one volume in a transfer. Tracks what the receiver has, to determine what each pass must send.
 */
import type { Clock } from '../../base/clock.ts';
import type { Container } from '../runtime.ts';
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
  /** The receiver has every change made before this time. 0 if its contents are unknown. */
  readonly since: number;
  /** Whether the receiver has hard-linked files. */
  readonly hasLinks: boolean;
  /** Runs the copy program once from this directory. */
  send(from: string, run: CopyRun, signal: AbortSignal): Promise<void>;
}

export class CopySource {
  readonly path: string;
  readonly #options: SourceOptions;
  #listed: Listed;
  /** Undefined until the first pass completes. */
  #held: Held | undefined;
  #changes: Changes = { files: new Map(), busy: [], gone: [] };
  #hasLinks: boolean;
  /** Live passes defer files above this size until the pause. */
  #maxBytes: number | undefined;

  constructor(options: SourceOptions) {
    this.path = options.path;
    this.#options = options;
    this.#listed = options.listed;
    this.#hasLinks = options.hasLinks;
  }

  /** The receiver has every change made before this time, except in files deferred until the pause. */
  get since(): number {
    return this.#held?.since ?? this.#options.since;
  }

  /** Finds the changes that the other steps operate on. */
  async findChanges(options: Omit<ListOptions, 'before'>, signal: AbortSignal): Promise<void> {
    const { copier, prover } = this.#options;
    this.#listed = await copier.list(this.path, { ...options, before: this.#listed }, signal);
    const { listing, mapped } = this.#listed;
    const wasThere = (path: string, inode: string): boolean => prover.wasThere(this.since, path, inode);
    this.#changes = changesBetween(this.#held ?? heldSince(this.since, listing, wasThere), listing, mapped);
    this.#hasLinks ||= totalsOf(listing).hasLinks;
  }

  /** Whether the last scan found the volume exactly as the previous sync did. */
  looksUnchanged(signal: AbortSignal): Promise<boolean> {
    return this.#options.prover.isUnchanged(this.#listed.listing, signal);
  }

  /** Scans again, to confirm that the receiver has everything and that nothing was written while it was sent. */
  async confirmUnchanged(containers: readonly Container[], signal: AbortSignal): Promise<boolean> {
    if (await this.#options.copier.mayHideWrites(this.path, this.#listed.listing, containers)) return false;

    await this.findChanges({ isLive: true }, signal);
    return this.#changes.files.size === 0 && (await this.looksUnchanged(signal));
  }

  /**
   * Defers large files until the pause, which clones them quickly. They are then read and sent only once, however often
   * they change.
   */
  async leaveLargeFiles(signal: AbortSignal): Promise<void> {
    // The receiver's spare is one sync behind. Deferring what it lacks would force a pause.
    if (await this.looksUnchanged(signal)) return;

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

  /** Hashes files that have stopped changing, to keep the pause short. */
  readAhead(settledAt: number, signal: AbortSignal): Promise<void> {
    const options = { settledAt, isLive: true, maxBytes: this.#maxBytes };
    return this.#options.prover.read(this.#listed.listing, options, signal);
  }

  /** Call once the receiver has flushed the changes to disk. */
  endPass(since: number): void {
    const [{ listing }, maxBytes] = [this.#listed, this.#maxBytes];
    const copied = maxBytes ? withoutChanges(listing, this.#changes, ({ size }) => size > maxBytes) : listing;
    this.#held = { listing: copied, since };
  }

  /** The volume must not be written to during this call. */
  cloneChanges(to: string, signal: AbortSignal): Promise<void> {
    return this.#options.copier.clone(this.path, to, this.#changes, this.#listed.listing, signal);
  }

  async sendClones(clones: string, signal: AbortSignal): Promise<void> {
    const content = await tallyContent(this.#changes.files, this.#options.clock, signal);
    const runs = runsFromClones(this.#changes, content, this.#listed.listing);
    await this.#send(clones, runs, { isLive: false }, signal);
  }

  /** @param clones if omitted, reads the volume itself, which must not be written to during the call */
  readChanges(signal: AbortSignal, clones?: string): Promise<void> {
    const options = { settledAt: this.since, isLive: false, mapped: this.#listed.mapped };
    return this.#options.prover.read(this.#changes.files, { ...options, ...(clones && { clones }) }, signal);
  }

  /** Computes the proof as of the last listing. Safe to call after writes resume. */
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
