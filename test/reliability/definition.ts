/** Describes a reliability scenario (a "row") and the testbed it runs on. */
import type { Notes } from './notes.ts';
import type { Host } from './quiet/hosts.ts';

export interface RowDescription {
  /** The row's number, which never changes. */
  readonly id: number;
  readonly name: string;
  readonly fault: string;
  /** How Skep must respond to the fault. Must not contain measured figures. */
  readonly outcome: string;
  /** The manual shows the worst measurement whose name matches. If unset, it shows the number of failed checks. */
  readonly headline?: RegExp;
  /** Findings to ignore in the final quiet-cluster check, because the row leaves their cause in place. */
  readonly expectedNoise?: RegExp;
  /** Debian packages, beyond those of its testbed. */
  readonly packages?: readonly string[];
}

export interface Playable extends RowDescription {
  play(notes: Notes, seed: number): Promise<void> | void;
}

export interface Testbed {
  readonly name: string;
  readonly packages: readonly string[];
  /** Run the rows in one process on the same hosts, until one aborts. Otherwise each row gets new hosts. */
  readonly isShared?: boolean;
  /** Creates the hosts for a scenario. Returns the command prefix for running there. */
  enter?(): Promise<readonly string[]>;
  /** The hosts that must be quiet after each row. Defaults to those of the rig. */
  readonly quietHosts?: readonly Host[];
}

export interface ListedRow extends Playable {
  readonly testbed: Testbed;
}
