/** What a row says of itself, and what it runs on. */
import type { Notes } from './notes.ts';
import type { Host } from './quiet/hosts.ts';

export interface RowDescription {
  /** Its number. It never changes. */
  readonly id: number;
  readonly name: string;
  readonly fault: string;
  /** What Skep must do then. It has no measured number. */
  readonly outcome: string;
  /** The manual shows the worst measurement whose name fits. Without it, the manual counts the checks that failed. */
  readonly headline?: RegExp;
  /** Findings of the final check for a quiet cluster whose cause the row leaves in place. */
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
  /** Its rows run in one process on the same hosts, until one breaks off. Otherwise each row gets new hosts. */
  readonly isShared?: boolean;
  /** Makes the hosts that a row runs inside of. Returns the words that run a command there. */
  enter?(): Promise<readonly string[]>;
  /** The hosts that must be quiet after each row. Defaults to those of the rig. */
  readonly quietHosts?: readonly Host[];
}

export interface ListedRow extends Playable {
  readonly testbed: Testbed;
}
