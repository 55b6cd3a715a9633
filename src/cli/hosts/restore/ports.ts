/** The port to backups. The adapter is run/restore/read-backup.ts. */
import type { Writable } from 'node:stream';
import type { Moment, Saved, Source } from './core/saved.ts';

/** Root's shell on a host. */
export interface HostShell {
  readonly destination: string;
  run(
    script: string,
    options?: { readonly input?: string; readonly output?: Writable; readonly deadlineMs?: number },
  ): Promise<{ readonly code: number; readonly stdout: string; readonly stderr: string }>;
}

export type OldCluster = Pick<Saved, 'clusterId' | 'servers'>;

export interface Reading {
  readonly source: Source;
  /** Undefined: the newest. */
  readonly moment: Moment | undefined;
  /** It runs restic. Nothing stays there. */
  readonly host: HostShell;
  /** An empty directory of this machine. The caller removes it. */
  readonly scratch: string;
  /** Undefined: nobody gives one. */
  passphrase(): Promise<string | undefined>;
  /** For secrets that were encrypted with another passphrase than the target's. */
  readonly oldPassphrase?: string | undefined;
  /** Called as soon as the store is read. The other parts are looked for afterwards. */
  readonly onStore: (cluster: OldCluster) => void;
  readonly signal: AbortSignal;
}

export interface OpenedBackup {
  readonly saved: Saved;
  /** The backup of the store, on this machine. */
  readonly file: string;
  /** They open its secrets. */
  readonly keys: readonly string[];
}

export interface Backups {
  /** Writes nothing to the target. @throws SkepError when the backup cannot be restored */
  open(reading: Reading): Promise<OpenedBackup>;
  /** Those of the addresses at which a server of this cluster answers. */
  answering(clusterId: string, addresses: readonly string[]): Promise<string[]>;
  /** Those of the addresses that accept a TCP connection. */
  listening(addresses: readonly string[]): Promise<string[]>;
}
