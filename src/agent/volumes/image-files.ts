/** The interface to image `VOLUME` data on disk: stores the cell's records of it, and copies it into volumes. */
import type { NotedVolume } from './core/image-volumes.ts';

/** Marks a directory that was moved into a volume. Stored in the volume, so every move, backup and copy includes it. */
export interface JoinMark {
  /** The instance or task that owns the directory, such as `db/0`. */
  readonly owner: string;
  /** The Docker volume that the files came from. */
  readonly from?: string | undefined;
}

export interface ImageFiles {
  readNotes(): NotedVolume[];
  writeNotes(notes: readonly NotedVolume[]): Promise<void>;
  /**
   * @param root the volume directory that a container mounts
   * @param below a path relative to `root`
   */
  markOf(root: string, below: string): Promise<JoinMark | undefined>;
  /** Returns the directories marked in `root` or listed in `joined` for which `other` has neither a mark nor files. */
  lackedBy(other: string, root: string | undefined, joined: readonly string[]): Promise<string[]>;
  mark(root: string, below: string, mark: JoinMark): Promise<void>;
  /**
   * Copies a directory to `below`, then verifies and syncs it. Neither may be in use. Returns where any previous
   * contents were moved.
   */
  copyIn(source: string, root: string, below: string, signal: AbortSignal): Promise<string | undefined>;
}
