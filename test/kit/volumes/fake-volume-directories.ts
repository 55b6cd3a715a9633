/** A cell's volume directories in memory. Like a disk, they outlive the agent. */

import { textHash } from '../../../src/agent/core/text-hash.ts';
import { type Listing, makeDirectory } from '../../../src/agent/volumes/core/listing.ts';
import type { SetLabel } from '../../../src/agent/volumes/core/set-label.ts';
import { keepsAge } from '../../../src/agent/volumes/core/set-state.ts';
import type { VolumeDirectories } from '../../../src/agent/volumes/directories.ts';
import type { HostPaths } from '../../../src/agent/volumes/host-paths.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import { type HostMounts, noHostMounts } from '../../../src/model/host-mounts.ts';
import { type PoolStatus } from '../../../src/model/volume-disk.ts';

export interface FakeSet {
  label: SetLabel;
  /** Contents by path. */
  files: Map<string, string>;
  /** Its data directory was deleted, but not its label. */
  lacksDirectory?: boolean;
}

export interface FakeVolumeDirectories extends VolumeDirectories {
  readonly sets: Map<string, FakeSet>;
  /** Change it to inject faults. */
  readonly state: { isMounted: boolean; canSnapshot: boolean; freeBytes: number; pool?: PoolStatus };
}

/** Each file gets a new inode, so a sync always copies it. Its mtime follows its content, and blocks are one byte. */
export function listingOf(files: FakeSet['files'], changedAt = 0, ctime = 0): Listing {
  const record = (kind: string, name: string, text: string) =>
    `${++inodes} 1 0 ${ctime / 1_000} ${kind} ${text.length} ${textHash(text) % 2 ** 31} 644,0:0 ${encodeURIComponent(name)}/`;
  const records = [...files].map(([name, text]) => record('f', name, text));
  const diskBytes = [...files.values()].reduce((sum, text) => sum + text.length, 0);
  return new Map([
    ['', { ...makeDirectory({ path: '', record: record('d', 'data', '') }, records), diskBytes, changedAt }],
  ]);
}
let inodes = 0;

export function fakeVolumeDirectories(clock: Pick<Clock, 'now'>): FakeVolumeDirectories {
  const sets = new Map<string, FakeSet>();
  /** Stands in for ctimes, since tests write to the files directly. */
  const completedWith = new Map<string, string>();
  const contentOf = (id: string) => JSON.stringify([...existing(id).files]);
  const pauses = new Set<string>();
  const state: FakeVolumeDirectories['state'] = {
    isMounted: true,
    canSnapshot: true,
    freeBytes: 50 * 2 ** 30,
  };
  const root = '/fake/volumes';
  const find = (id: string) => (state.isMounted && !sets.get(id)?.lacksDirectory ? sets.get(id) : undefined);
  const existing = (id: string): FakeSet => find(id) ?? fail('ResourceNotFound', `set ${id} is missing`);
  const requireMounted = () => state.isMounted || fail('Unavailable', `${root} is not mounted`);
  const change = async (id: string, fields: Partial<SetLabel>) => {
    existing(id).label = {
      ...existing(id).label,
      ...fields,
      ...(!keepsAge(fields) && { at: clock.now() }),
    };
  };
  return {
    sets,
    state,
    root,
    pathOf: (id) => `${root}/${id}/data`,
    list: async () => (state.isMounted ? [...sets.values()].map(({ label }) => label) : []),
    read: async (id) => find(id)?.label,
    async begin({ id, volumeId, domain, name, epoch }) {
      requireMounted();
      const old = sets.get(id);
      if (old !== undefined && (old.label.hasCounted === true || old.label.volumeId !== volumeId))
        fail('InvalidStateTransition', `set ${id} contains data that must not be overwritten`);
      if (state.freeBytes === 0) fail('InsufficientResources', 'No space left on device');
      const label = { id, volumeId, domain, name, epoch, isComplete: false, at: clock.now() };
      sets.set(id, { label, files: old?.files ?? new Map() });
    },
    async adopt(names, docker) {
      await this.begin(names);
      await change(names.id, { isComplete: true, hasCounted: true, docker });
    },
    async detach(id) {
      const { docker } = existing(id).label;
      if (docker) await change(id, { docker: { ...docker, movedTo: this.pathOf(id) } });
    },
    async attach(id) {
      const { docker } = existing(id).label;
      if (docker) await change(id, { docker: { ...docker, movedTo: undefined } });
      return docker !== undefined;
    },
    follow: async (id, path) => find(id)?.label.docker?.path === path,
    sizeAt: async () => 4_096,
    async rename(id, newId) {
      if (sets.has(newId)) fail('Unavailable', `set ${newId} exists`);
      await this.begin(existing(id).label);
      sets.set(newId, existing(id));
      sets.delete(id);
      await change(newId, { id: newId });
    },
    async complete(id) {
      completedWith.set(id, contentOf(id));
      await change(id, { isComplete: true });
    },
    async scan(id) {
      const isChanged = completedWith.has(id) && completedWith.get(id) !== contentOf(id);
      return listingOf(existing(id).files, isChanged ? clock.now() : 0);
    },
    stamp: change,
    async copy(from, to, { isSnapshot }) {
      if (existing(to).label.isComplete) fail('InvalidStateTransition', `set ${to} is complete`);
      if (isSnapshot && !state.canSnapshot) fail('Unavailable', 'failed to clone: Operation not supported');
      existing(to).files = new Map(existing(from).files);
    },
    async copyInPasses(from, to, isSnapshot) {
      const pass = (signal: AbortSignal) => this.copy(from, to, { isSnapshot, signal });
      return {
        catchUp: pass,
        finish: (_pids, signal) => pass(signal).then(() => listingOf(existing(from).files)),
      };
    },
    importInPasses: () => Promise.reject(new Error('the fake disk has no host directories')),
    async moveAside(id, below) {
      const { files } = existing(id);
      for (const name of files.keys()) if (below === '' || name.startsWith(`${below}/`)) files.delete(name);
      return `${root}/${id}/unfinished-fill`;
    },
    remove: async (id) => void (state.isMounted && sets.delete(id)),
    size: async (id) => [...existing(id).files.values()].reduce((sum, text) => sum + text.length, 0),
    async disk() {
      requireMounted();
      return {
        freeBytes: state.freeBytes,
        totalBytes: 100 * 2 ** 30,
        freeInodes: 1e6,
        canSnapshot: state.canSnapshot,
      };
    },
    pool: async () => state.pool,
    notePause: async (id, isPaused) => void (isPaused ? pauses.add(id) : pauses.delete(id)),
    notedPauses: async () => [...pauses],
  };
}

/** A host on which every path exists. A test may change `links` at any time. */
export function fakeHostPaths(
  allowed: Partial<HostMounts> = {},
  links = new Map<string, string>(),
): HostPaths {
  return {
    allowed: async () => ({ ...noHostMounts, ...allowed }),
    resolve: async (path) => ({
      path: links.get(path) ?? path,
      inode: path.endsWith('/missing') ? undefined : (links.get(path) ?? path),
    }),
    makeFolder: async () => undefined,
    ownerOf: async () => ({ uid: 0, gid: 0 }),
    give: async () => undefined,
    fingerprint: async (path) => path,
    describe: async () => ({ kind: 'directory' }),
    isEmptyFolder: async () => false,
  };
}

function fail(code: SkepError['code'], message: string): never {
  throw new SkepError(code, message);
}
