/** A cell's restore points in memory, beside its fake volume directories. */

import type { PointDirectories, PointLabel, PointPart } from '../../../src/agent/volumes/points/ports.ts';
import { type FakeSet, type FakeVolumeDirectories, listingOf } from './fake-volume-directories.ts';

export interface FakePointDirectories extends PointDirectories {
  /** The files of each point's volumes, by `pathOf`. */
  readonly parts: Map<string, FakeSet['files']>;
}

export function fakePointDirectories(folders: FakeVolumeDirectories): FakePointDirectories {
  const labels = new Map<string, PointLabel>();
  const parts: FakePointDirectories['parts'] = new Map();
  const pathOf = ({ pointId, volumeId }: PointPart) => `${pointId}/${volumeId}`;
  const filesOf = (part: PointPart) => parts.get(pathOf(part)) ?? new Map<string, string>();
  const proofOf = (files: FakeSet['files']) => JSON.stringify([...files]);

  function setAt(path: string): FakeSet {
    const set = [...folders.sets.values()].find(({ label }) => folders.pathOf(label.id) === path);
    if (set === undefined) throw new Error(`${path} is missing`);
    return set;
  }
  async function store(from: string, to: PointPart) {
    parts.set(pathOf(to), new Map(setAt(from).files));
    return listingOf(filesOf(to));
  }

  return {
    parts,
    pathOf,
    async list() {
      const ids = new Set([...parts.keys()].map((path) => path.split('/')[0] ?? ''));
      return { points: [...labels.values()], drafts: [...ids].filter((id) => !labels.has(id)) };
    },
    read: async (id) => labels.get(id),
    capture: async ({ path }, to) => ({
      proof: proofOf(setAt(path).files),
      changedAt: 0,
      neededBytes: 0,
      write: () => store(path, to),
    }),
    captureLive: async (from, to) => ({ catchUp: async () => undefined, finish: () => store(from, to) }),
    flush: async () => undefined,
    writeLabel: async (label) => void labels.set(label.id, label),
    scan: async (part) => listingOf(filesOf(part)),
    prove: async (part) => proofOf(filesOf(part)),
    async copyOut(part, to) {
      setAt(to).files = new Map(filesOf(part));
    },
    stopSharing: async () => undefined,
    async remove(id) {
      labels.delete(id);
      for (const path of parts.keys()) if (path.startsWith(`${id}/`)) parts.delete(path);
    },
    removePart: async (part) => void parts.delete(pathOf(part)),
  };
}
