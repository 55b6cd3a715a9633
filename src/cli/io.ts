/**
 * What a command gets from outside: streams, environment, signals, time and a way to connect. Tests pass their own
 * and run commands in the same process.
 */

import type { Clock } from '../base/clock.ts';
import type { Dial } from '../base/socket.ts';
import type { Prove } from '../client/client.ts';
import type { ImageArchive } from '../model/image-content.ts';
import type { ProjectFlags } from './core/compose-words.ts';
import type { Backups } from './hosts/restore/ports.ts';
import type { LocalEngine } from './local-engine.ts';

/** An output stream. The optional parts exist only on a terminal. */
export interface OutStream {
  write(data: string | Uint8Array): boolean;
  once(event: 'drain', listener: () => void): unknown;
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
  readonly rows?: number | undefined;
}

export interface InStream {
  readonly isTTY?: boolean | undefined;
  setRawMode?(raw: boolean): unknown;
  on(event: 'data', listener: (chunk: Uint8Array | string) => void): unknown;
  on(event: 'end', listener: () => void): unknown;
  off(event: 'data', listener: (chunk: Uint8Array | string) => void): unknown;
  off(event: 'end', listener: () => void): unknown;
  resume(): unknown;
  pause(): unknown;
}

/** Stores contexts. The adapter is run/context-files.ts. */
export interface ContextFiles {
  /** The names, sorted. */
  list(): readonly string[];
  /** The text of a context; undefined when it does not exist. */
  read(name: string): string | undefined;
  /** Only the owner can read the file. */
  write(name: string, text: string): void;
  remove(name: string): void;
  /** The context that commands use by default; undefined: none. */
  readonly current: string | undefined;
  use(name: string | undefined): void;
}

/** An image of this machine's engine, or an archive. The file `-` is the input. */
export type ImageSource = { readonly image: string } | { readonly file: string };

export type SignalName = 'SIGINT' | 'SIGTERM' | 'SIGHUP' | 'SIGQUIT' | 'SIGWINCH' | 'SIGUSR1' | 'SIGUSR2';

export interface Io {
  readonly stdout: OutStream;
  readonly stderr: OutStream;
  readonly stdin: InStream;
  /** Whether standard input is a pipe or a file. It reads nothing. */
  hasPipedInput(): boolean;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Calls `run` on each such signal instead of the default action. Returns a function that stops this. */
  onSignal(name: SignalName, run: () => void): () => void;
  /** Whether a path exists. */
  exists(path: string): boolean;
  readFile(path: string): string;
  readonly clock: Clock;
  readonly dial: Dial;
  newRequestId(): string;
  /** The version of this program. */
  readonly version: string;
  /** Makes the file that proves to the agent of this host which user we are. */
  readonly prove: Prove;
  readonly contexts: ContextFiles;
  /** Makes a new key and a certificate request signed with it, both as PEM. */
  makeRequest(name: string): Promise<{ readonly key: string; readonly request: string }>;
  /** Writes a new file that only its owner can read. Throws as Node does, also when the file exists. */
  writeSecret(path: string, text: string): void;
  /**
   * Has the raw terminal pass newlines as they are, until raw mode ends. Node leaves it to begin a line with each, which
   * misplaces what programs draw that mean "one down".
   */
  passNewlines(): void;
  /** Reads and checks images. The caller closes the archive. */
  openImages(from: ImageSource, signal: AbortSignal): Promise<ImageArchive>;
  /** Opens the backups of a cluster that is lost. */
  backups(): Promise<Backups>;
  /** The Docker of this machine. Its calls end with the signal. */
  localEngine(signal: AbortSignal): Promise<LocalEngine>;
  /** `Date.getTimezoneOffset` at a time. */
  offsetMinutes(at: number): number;
}

/** Another command to run in place of this one, as `skep show h1` runs `skep host show h1`. */
interface Delegation {
  readonly words: readonly string[];
  /** It inherits the flags of this command, except these. */
  readonly without?: readonly string[];
}

/** How a command ends: with an exit status, or by delegating. */
export type Exit = number | Delegation;

/** What a command is built with: the outside world, and a place for its exit status. */
export interface Host {
  readonly io: Io;
  /** Compose's flags, if they stand before the command. */
  readonly project?: ProjectFlags | undefined;
  setExit(exit: Exit): void;
}
