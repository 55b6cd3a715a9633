/** Copies between in-memory directories. Each run sends all files as JSON. */
import { text } from 'node:stream/consumers';
import type { Copier } from '../../../src/agent/volumes/copier.ts';
import type { Listing } from '../../../src/agent/volumes/core/listing.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import { type FakeVolumeDirectories, listingOf } from './fake-volume-directories.ts';

export interface FakeCopier extends Copier {
  /**
   * Change it to inject faults. `runMs`: how long each run takes, after it has read the files. Without `hasCtimes`, every
   * scan finds changes.
   */
  readonly state: { isInstalled: boolean; runMs: number; hasCtimes: boolean };
}

export function fakeCopier(folders: FakeVolumeDirectories, clock: Clock): FakeCopier {
  const state = { isInstalled: true, runMs: 0, hasCtimes: false };
  const setAt = (path: string) => {
    const set = [...folders.sets.values()].find(({ label }) => folders.pathOf(label.id) === path);
    if (set !== undefined && folders.state.isMounted) return set;
    throw new SkepError('Unavailable', `${path}: No such file or directory`);
  };
  const bytesOf = (files: Iterable<[string, string]>) =>
    [...files].reduce((sum, [, content]) => sum + content.length, 0);
  const sumAt = (path: string): string => {
    let sum = 0;
    for (const char of [...setAt(path).files].map(String).sort().join())
      sum = (sum * 31 + char.charCodeAt(0)) % 2 ** 40;
    return String(sum);
  };
  const sums = new WeakMap<Listing, string>();
  const [scanned, remembered] = [new Map<string, Listing>(), new Map<string, Listing | undefined>()];

  /** A change is dated to just before the first scan that finds it. */
  function scan(path: string): Listing {
    const [{ files, label }, last] = [setAt(path), scanned.get(path)];
    if (!state.hasCtimes || !label.hasCounted) return listingOf(files);
    if (last !== undefined && sums.get(last) === sumAt(path)) return last;

    const listing = listingOf(files, clock.now() - 1, clock.now() - 1);
    scanned.set(path, listing);
    return listing;
  }

  return {
    state,
    async check() {
      if (!state.isInstalled) throw new SkepError('InvalidConfig', 'rsync is not installed');
    },
    flush: async () => clock.now(),
    async list(path) {
      const listing = scan(path);
      sums.set(listing, sumAt(path));
      return { listing, mapped: new Set(), begunAt: { now: clock.now(), monotonic: clock.monotonic() } };
    },
    mayHideWrites: async () => false,
    prover: async (path, _folder, isAnew) => ({
      isUnchanged: async (listing) => !isAnew && remembered.get(path) === listing,
      wasThere: () => true,
      sample: () => [],
      findMismatch: () => undefined,
      read: async () => undefined,
      prove: async (listing) => ({ text: sums.get(listing) ?? '', fingerprint: sums.get(listing) ?? '' }),
      remember: async () => void remembered.set(path, scanned.get(path)),
    }),
    findOldDigests: async () => undefined,
    reread: async () => 0,
    async clone(from, to) {
      setAt(to).files = new Map(setAt(from).files);
    },
    async send(path, _run, line, signal) {
      const bytes = Buffer.from(JSON.stringify([...setAt(path).files]));
      if (state.runMs > 0) await clock.sleep(state.runMs, signal);
      await line.write(bytes);
      await line.end();
      await text(line.chunks);
    },
    async receive(path, line, signal) {
      const files = JSON.parse(await text(line.chunks)) as [string, string][];
      signal.throwIfAborted();
      if (bytesOf(files) > folders.state.freeBytes)
        throw new SkepError('InsufficientResources', 'its disk is full');
      setAt(path).files = new Map(files);
      await line.end();
    },
  };
}
