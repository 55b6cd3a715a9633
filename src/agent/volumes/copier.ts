/** The interface to the programs that copy a directory to another host. agent/host/rsync-copier.ts implements it. */
import type { CopyRun, Survey, SurveyOptions } from './core/copy-survey.ts';

/** The connection between one `send` and one `receive`. */
export interface Line {
  /** Resolves when the connection has taken the bytes. */
  write(bytes: Uint8Array): Promise<void>;
  /** Ends when the program at the other end has ended. Read it to its end. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The program at this end has ended. */
  end(): Promise<void>;
}

/**
 * Makes the proofs of one directory. `settledAt`: each change from this time on shows in the ctime of a file. Undefined: only
 * copies write to the directory, and none runs now.
 */
export interface Prover {
  /** Whether this very directory was at this path in every proof since that time. */
  wasThere(since: number, path: string, inode: string): boolean;
  /** Reads the settled files while programs write, so that a proof need not. */
  readAhead(settledAt: number | undefined, signal: AbortSignal): Promise<void>;
  /** The same text for directories that hold the same. Nothing may write meanwhile. */
  prove(settledAt: number | undefined, pids: readonly number[], signal: AbortSignal): Promise<string>;
  /** Lists the directory now, in a pause. The result makes the proof of that moment, with the content of the snapshot. */
  proveLater(
    settledAt: number,
    snapshot: string,
    signal: AbortSignal,
  ): Promise<(signal: AbortSignal) => Promise<string>>;
  /** Keeps what the last proof has read for the next prover of the set. */
  remember(): Promise<void>;
}

/** A call settles only when its programs have ended. It throws `InsufficientResources` when the disk is full. */
export interface Copier {
  /** Throws `InvalidConfig` when a program is missing. */
  check(signal: AbortSignal): Promise<void>;
  /**
   * Writes the data of the directory to the disk. Each change from the returned time on shows in a survey, also one through
   * a shared mapping.
   */
  flush(path: string, signal: AbortSignal): Promise<number>;
  /** @param pids a process of each container that uses the directory. Files that they map count as changed */
  survey(
    path: string,
    options: Omit<SurveyOptions, 'mapped'> & { readonly pids?: readonly number[] },
    signal: AbortSignal,
  ): Promise<Survey>;
  /**
   * @param setFolder holds the label of the set, and what its provers remember
   * @param isAnew it trusts nothing that earlier provers have read
   */
  prover(path: string, setFolder: string, isAnew: boolean): Promise<Prover>;
  send(path: string, run: CopyRun, line: Line, signal: AbortSignal): Promise<void>;
  /** Writes only inside `path`, whatever the sender says. */
  receive(path: string, line: Line, signal: AbortSignal): Promise<void>;
}
