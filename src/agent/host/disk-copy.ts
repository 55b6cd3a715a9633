/**
 * Copies a directory within one host: live passes while programs write to it, then a final pass for the remaining
 * changes.
 */
import type { Clock } from '../../base/clock.ts';
import type { Copier, Listed, ListOptions } from '../volumes/copier.ts';
import { type Changes, changesBetween, confirmDirectory } from '../volumes/core/changes.ts';
import { runsFor } from '../volumes/core/copy-runs.ts';
import { type Directory, type Listing, totalsOf } from '../volumes/core/listing.ts';
import type { LocalCopy } from '../volumes/directories.ts';
import { eachDirectory, tallyContent } from '../volumes/each-directory.ts';
import { cloneAll, cloneChanges } from './clone-changes.ts';
import { mountIdOf } from './mount-id.ts';
import { copyOnHost, rsyncCopier } from './rsync-copier.ts';

const livePassesMax = 4;
const shortPassMs = 500;
/** The final pass can copy this many entries almost instantly. */
const fewEntries = 1_000;

export class DiskCopy implements LocalCopy {
  readonly #clock: Clock;
  readonly #copier: Copier;
  readonly #from: string;
  readonly #to: string;
  readonly #isSnapshot: boolean;
  #source: Listed | undefined;
  #target: Listed | undefined;
  /** The target's contents. Undefined if it has been written to since its last listing. */
  #held: Listing | undefined = new Map();
  /** The target's files include every change before this time. */
  #since = 0;
  #hasLinks = false;
  #mountId: string | undefined;

  /** @param to an empty directory */
  constructor(clock: Clock, from: string, to: string, isSnapshot: boolean) {
    this.#clock = clock;
    this.#copier = rsyncCopier(clock);
    this.#from = from;
    this.#to = to;
    this.#isSnapshot = isSnapshot;
  }

  async catchUp(signal: AbortSignal): Promise<void> {
    // Without rsync a snapshot can still be made, in one pass.
    if (this.#isSnapshot && !(await this.#hasRsync(signal))) return;
    for (let passes = 1; passes <= livePassesMax; passes++) {
      const begunAt = this.#clock.monotonic();
      await this.#startOverIfRemounted();
      const since = await this.#copier.flush(this.#from, signal);
      const { files } = await this.#pass({ isLive: true }, signal);
      this.#since = since;
      await this.#checkTarget(signal);
      if (this.#clock.monotonic() - begunAt < shortPassMs) break;
      if (passes > 1 && totalsOf(files).entries < fewEntries) break;
    }
    // Flush now, since cloning a file first writes its dirty pages, which would lengthen the pause.
    await this.#copier.flush(this.#to, signal);
  }

  async finish(pids: readonly number[], signal: AbortSignal): Promise<Listing> {
    await this.#startOverIfRemounted();
    return (await this.#pass({ pids }, signal)).source;
  }

  /** A crash between two passes may have lost the source's timestamps. */
  async #startOverIfRemounted(): Promise<void> {
    const mountId = await mountIdOf(this.#from);
    if (this.#mountId !== undefined && mountId !== this.#mountId) {
      this.#source = this.#target = this.#held = undefined;
      this.#since = 0;
    }
    this.#mountId = mountId;
  }

  async #pass(options: ListOptions, signal: AbortSignal): Promise<Changes & { readonly source: Listing }> {
    const held = { listing: this.#held ?? (await this.#checkTarget(signal)), since: this.#since };
    this.#source = await this.#copier.list(this.#from, { ...options, before: this.#source }, signal);
    const { listing: source, mapped } = this.#source;
    const changes = changesBetween(held, source, mapped);
    const step = { changes, source, isLive: options.isLive === true, isFirst: held.listing.size === 0 };
    this.#held = undefined;
    await (this.#isSnapshot ? this.#clone(step, signal) : this.#copy(step, signal));
    return { ...changes, source };
  }

  #clone(step: Step, signal: AbortSignal): Promise<void> {
    const cloning = { ...step, from: this.#from, to: this.#to };
    return (step.isFirst ? cloneAll : cloneChanges)(cloning, { clock: this.#clock, signal });
  }

  async #copy({ changes, source, isLive, isFirst }: Step, signal: AbortSignal): Promise<void> {
    const content = await tallyContent(changes.files, this.#clock, signal);
    this.#hasLinks ||= totalsOf(source).hasLinks;
    for (const run of runsFor(changes, content, isFirst ? 'unknown' : 'listed'))
      await copyOnHost(
        this.#from,
        this.#to,
        { ...run, isLive, hasLinks: this.#hasLinks },
        this.#clock,
        signal,
      );
  }

  /** Lists the target, so only what actually arrived is treated as copied. */
  async #checkTarget(signal: AbortSignal): Promise<Listing> {
    this.#target = await this.#copier.list(this.#to, { before: this.#target }, signal);
    const held = new Map<string, Directory>();
    for await (const directory of eachDirectory(this.#target.listing, this.#clock, signal))
      held.set(directory.path, confirmDirectory(this.#source?.listing.get(directory.path), directory));
    this.#hasLinks ||= totalsOf(this.#target.listing).hasLinks;
    this.#held = held;
    return held;
  }

  #hasRsync(signal: AbortSignal): Promise<boolean> {
    return this.#copier.check(signal).then(
      () => true,
      () => false,
    );
  }
}

interface Step {
  readonly changes: Changes;
  readonly source: Listing;
  readonly isLive: boolean;
  /** The target is empty. */
  readonly isFirst: boolean;
}
