/** The interface to the programs that copy a folder to another host. agent/host/rsync-copier.ts implements it. */
import type { CopyRun, Survey, SurveyOptions } from '../core/copy-survey.ts';

/** The connection between one `send` and one `receive`. */
export interface Line {
  /** Resolves when the connection has taken the bytes. */
  write(bytes: Uint8Array): Promise<void>;
  /** Ends when the program at the other end has ended. Read it to its end. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The program at this end has ended. */
  end(): Promise<void>;
}

/** A call settles only when its programs have ended. It throws `InsufficientResources` when the disk is full. */
export interface Copier {
  /** Throws `InvalidConfig` when a program is missing. */
  check(signal: AbortSignal): Promise<void>;
  /**
   * Writes the data of the folder to the disk. Each change from the returned time on shows in a survey, also one through
   * a shared mapping.
   */
  flush(path: string, signal: AbortSignal): Promise<number>;
  /** @param pids a process of each container that uses the folder. Files that they map count as changed */
  survey(
    path: string,
    options: Omit<SurveyOptions, 'mapped'> & { readonly pids?: readonly number[] },
    signal: AbortSignal,
  ): Promise<Survey>;
  send(path: string, run: CopyRun, line: Line, signal: AbortSignal): Promise<void>;
  /** Writes only inside `path`, whatever the sender says. */
  receive(path: string, line: Line, signal: AbortSignal): Promise<void>;
}
