/** The interface to the programs that copy a directory to another host. agent/host/rsync-copier.ts implements it. */
import type { Container } from '../runtime.ts';
import type { Changes } from './core/changes.ts';
import type { Digests, Proof, ReadOptions } from './core/copy-proof.ts';
import type { CopyRun } from './core/copy-runs.ts';
import type { Listing } from './core/listing.ts';

/** The connection between one `send` and one `receive`. */
export interface Line {
  /** Resolves when the connection has accepted the bytes. */
  write(bytes: Uint8Array): Promise<void>;
  /** Ends when the remote program exits. Must be fully consumed. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Signals that the local program has exited. */
  end(): Promise<void>;
}

export interface Listed {
  readonly listing: Listing;
  /** Inodes of files that a process has mapped for writing. */
  readonly mapped: ReadonlySet<string>;
  /** When the listing started, in wall-clock and monotonic time. */
  readonly begunAt: { readonly now: number; readonly monotonic: number };
}

export interface ListOptions {
  /** The previous listing of the directory. Reduces the cost to little more than a stat per file. */
  readonly before?: Listed | undefined;
  /** Whether the directory is being written to, so files may vanish. */
  readonly isLive?: boolean | undefined;
  /** One PID for each container that uses the directory. */
  readonly pids?: readonly number[] | undefined;
}

export interface CopyFiles {
  readonly path: string;
  /** Holds the copy's label and saved digests. */
  readonly setFolder: string;
}

/** Computes proofs (checksums) of one directory. */
export interface Prover extends Pick<Digests, 'sample' | 'findMismatch'> {
  /** Whether this directory inode was at this path in every proof since the given time. */
  wasThere(since: number, path: string, inode: string): boolean;
  /**
   * Hashes the files that have no known digest, so `prove` does not have to read them.
   * @param options `clones`: an alternative directory to read the files from
   */
  read(
    files: Listing,
    options: ReadOptions & { readonly clones?: string },
    signal: AbortSignal,
  ): Promise<void>;
  /** Safe to call after writes resume, provided `read` has covered every changed file in the listing. */
  prove(listing: Listing, settledAt: number, signal: AbortSignal): Promise<Proof>;
  /** Whether the listing is exactly that of the last remembered proof, and that proof had no recent or mapped files. */
  isUnchanged(listing: Listing, signal: AbortSignal): Promise<boolean>;
  /** Saves the digests from the last proof for the copy's next prover. */
  remember(): Promise<void>;
}

/** Calls settle only after their processes have exited. They throw `InsufficientResources` when the disk is full. */
export interface Copier {
  /** Throws `InvalidConfig` when a program is missing. */
  check(signal: AbortSignal): Promise<void>;
  /**
   * Flushes the directory to disk. Every change after the returned time updates a ctime, including writes through a
   * shared mapping.
   */
  flush(path: string, signal: AbortSignal): Promise<number>;
  list(path: string, options: ListOptions, signal: AbortSignal): Promise<Listed>;
  /** Whether the containers could change a listed file without changing its ctime. True if that cannot be determined. */
  mayHideWrites(
    path: string,
    listing: Listing,
    containers: readonly Pick<Container, 'id' | 'pid'>[],
  ): Promise<boolean>;
  /**
   * @param setFolder holds the copy's label and saved digests
   * @param isAnew ignore the digests saved by earlier provers
   */
  prover(path: string, setFolder: string, isAnew: boolean): Promise<Prover>;
  /** Returns a key for the saved digests if they predate the current mount of the file system. It survives a rename. */
  findOldDigests(files: CopyFiles): Promise<string | undefined>;
  /**
   * Compares every file with its saved digest, and updates the ctime of those that differ. Returns their number. Safe
   * during writes and transfers.
   */
  reread(files: CopyFiles, signal: AbortSignal): Promise<number>;
  /** Clones the changed files into an empty directory, sharing blocks with the originals. */
  clone(from: string, to: string, changes: Changes, source: Listing, signal: AbortSignal): Promise<void>;
  send(path: string, run: CopyRun, line: Line, signal: AbortSignal): Promise<void>;
  /** Writes only inside `path`, regardless of what the sender requests. */
  receive(path: string, line: Line, signal: AbortSignal): Promise<void>;
}
