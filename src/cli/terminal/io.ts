/**
 * A command's external dependencies: streams, environment, signals, clock and network. Tests inject their own to run
 * commands in-process.
 */

import type { Clock } from '../../base/clock.ts';
import type { Dial } from '../../base/socket.ts';
import type { Prove } from '../../client/client.ts';
import type { ImageArchive } from '../../model/image-content.ts';
import type { ProjectFlags } from '../core/compose-words.ts';
import type { Backups } from '../hosts/restore/ports.ts';
import type { LocalEngine } from '../session/local-engine.ts';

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
  /** Returns the context file's content, or undefined if it does not exist. */
  read(name: string): string | undefined;
  /** Only the owner can read the file. */
  write(name: string, text: string): void;
  remove(name: string): void;
  /** The default context, if any. */
  readonly current: string | undefined;
  use(name: string | undefined): void;
}

/** An image in the local engine, or an archive. The file `-` means stdin. */
export type ImageSource = { readonly image: string } | { readonly file: string };

export type SignalName = 'SIGINT' | 'SIGTERM' | 'SIGHUP' | 'SIGQUIT' | 'SIGWINCH' | 'SIGUSR1' | 'SIGUSR2';

export interface Io {
  readonly stdout: OutStream;
  readonly stderr: OutStream;
  readonly stdin: InStream;
  /** Whether stdin is a pipe or a file. Does not read from it. */
  hasPipedInput(): boolean;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Handles the signal with `run` instead of the default action. Returns a function that removes the handler. */
  onSignal(name: SignalName, run: () => void): () => void;
  /** Whether a path exists. */
  exists(path: string): boolean;
  /** Pass this to `readText`, whose decoder is too slow to load for every command. */
  readonly readBytes: (path: string) => Uint8Array;
  readonly clock: Clock;
  readonly dial: Dial;
  newRequestId(): string;
  /** The version of this program. */
  readonly version: string;
  /** Creates the file that proves the user's identity to the local agent. */
  readonly prove: Prove;
  readonly contexts: ContextFiles;
  /** Generates a private key and a certificate signing request, both as PEM. */
  makeRequest(name: string): Promise<{ readonly key: string; readonly request: string }>;
  /** Writes a new file readable only by its owner. Throws Node's errors, including when the file exists. */
  writeSecret(path: string, text: string): void;
  /**
   * Disables newline translation until raw mode ends. Node leaves it on, which garbles programs that use a line feed to
   * move the cursor straight down.
   */
  passNewlines(): void;
  /** Reads and checks images. The caller closes the archive. */
  openImages(from: ImageSource, signal: AbortSignal): Promise<ImageArchive>;
  /** Opens the backups of a lost cluster. */
  backups(): Promise<Backups>;
  /** The local Docker engine. The signal aborts its calls. */
  localEngine(signal: AbortSignal): Promise<LocalEngine>;
  /** Returns `Date.getTimezoneOffset` for the given time. */
  offsetMinutes(at: number): number;
}

/** Another command to run in place of this one, as `skep show h1` runs `skep host show h1`. */
interface Delegation {
  readonly words: readonly string[];
  /** Flags of this command that are not passed on. */
  readonly without?: readonly string[];
}

/** How a command ends: with an exit status, or by delegating. */
export type Exit = number | Delegation;

/** What every command is constructed with: its I/O and a callback for the exit status. */
export interface CliProcess {
  readonly io: Io;
  /** Compose flags given before the command name. */
  readonly project?: ProjectFlags | undefined;
  setExit(exit: Exit): void;
}
