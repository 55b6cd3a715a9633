/** The interface to the files behind the `VOLUME`s of images: the cell's notes on them, and their way into a volume. */
import type { NotedVolume } from './core/image-volumes.ts';

/** A directory that has joined a volume. The mark lies in the volume, so it follows every move, backup and copy. */
export interface JoinMark {
  /** The instance or task whose directory it is, such as `db/0`. */
  readonly owner: string;
  /** The volume of the engine that its files came from. */
  readonly from?: string | undefined;
}

export interface ImageFiles {
  readNotes(): NotedVolume[];
  writeNotes(notes: readonly NotedVolume[]): Promise<void>;
  /**
   * @param root what a container mounts of a volume
   * @param below the path from there
   */
  markOf(root: string, below: string): Promise<JoinMark | undefined>;
  hasMarks(root: string): Promise<boolean>;
  /** Of the directories that have joined `root` or are in `joined`: those of which `other` has neither a mark nor a file. */
  lackedBy(other: string, root: string | undefined, joined: readonly string[]): Promise<string[]>;
  mark(root: string, below: string, mark: JoinMark): Promise<void>;
  /**
   * Copies a directory to `below`, compares it and syncs it. Nothing may run on either. Resolves with the new name of
   * what lay there before, if anything did.
   */
  copyIn(source: string, root: string, below: string, signal: AbortSignal): Promise<string | undefined>;
}
