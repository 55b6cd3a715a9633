/** The interface to the programs that copy a directory to another host. agent/host/rsync-copier.ts implements it. */
import type { Changes } from './core/changes.ts';
import type { Digests, Proof, ReadOptions } from './core/copy-proof.ts';
import type { CopyRun } from './core/copy-runs.ts';
import type { Listing } from './core/listing.ts';

/** The connection between one `send` and one `receive`. */
export interface Line {
  /** Resolves when the connection has taken the bytes. */
  write(bytes: Uint8Array): Promise<void>;
  /** Ends when the program at the other end has ended. Read it to its end. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The program at this end has ended. */
  end(): Promise<void>;
}

export interface Listed {
  readonly listing: Listing;
  /** Inodes of files that a process has mapped for writing. */
  readonly mapped: ReadonlySet<string>;
  /** When the listing began, by both clocks. */
  readonly begunAt: { readonly now: number; readonly monotonic: number };
}

export interface ListOptions {
  /** With the last listing of the same directory, it takes little more than to stat each file. */
  readonly before?: Listed | undefined;
  /** `true`: programs write meanwhile, so files may vanish. */
  readonly isLive?: boolean | undefined;
  /** A process of each container that uses the directory. */
  readonly pids?: readonly number[] | undefined;
}

/** Makes the proofs of one directory. */
export interface Prover extends Pick<Digests, 'sample' | 'findMismatch'> {
  /** Whether this very directory was at this path in every proof since that time. */
  wasThere(since: number, path: string, inode: string): boolean;
  /**
   * Reads those of these files whose content it does not know, so that a proof need not.
   * @param options `clones`: the directory that holds them in place of the prover's own
   */
  read(
    files: Listing,
    options: ReadOptions & { readonly clones?: string },
    signal: AbortSignal,
  ): Promise<void>;
  /** Programs may run again, if `read` has got each file that had changed when this was listed. */
  prove(listing: Listing, settledAt: number, signal: AbortSignal): Promise<Proof>;
  /** Keeps what the last proof has read for the next prover of the set. */
  remember(): Promise<void>;
}

/** A call settles only when its programs have ended. It throws `InsufficientResources` when the disk is full. */
export interface Copier {
  /** Throws `InvalidConfig` when a program is missing. */
  check(signal: AbortSignal): Promise<void>;
  /**
   * Writes the data of the directory to the disk. Each change from the returned time on shows in a ctime, also one through
   * a shared mapping.
   */
  flush(path: string, signal: AbortSignal): Promise<number>;
  list(path: string, options: ListOptions, signal: AbortSignal): Promise<Listed>;
  /**
   * @param setFolder holds the label of the set, and what its provers remember
   * @param isAnew it trusts nothing that earlier provers have read
   */
  prover(path: string, setFolder: string, isAnew: boolean): Promise<Prover>;
  /** Puts the changed files into an empty directory, where they share their blocks with the originals. */
  clone(from: string, to: string, changes: Changes, source: Listing, signal: AbortSignal): Promise<void>;
  send(path: string, run: CopyRun, line: Line, signal: AbortSignal): Promise<void>;
  /** Writes only inside `path`, whatever the sender says. */
  receive(path: string, line: Line, signal: AbortSignal): Promise<void>;
}
