/** The interface for reading backups, implemented by run/restore/read-backup.ts. */
import type { Writable } from 'node:stream';
import type { Moment, Saved, Source } from './core/saved.ts';

/** A root shell on a host. */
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
  /** Defaults to the latest backup. */
  readonly moment: Moment | undefined;
  /** The host that runs restic. Nothing is left behind on it. */
  readonly host: HostShell;
  /** An empty local directory, which the caller removes. */
  readonly scratch: string;
  /** Resolves to undefined if no passphrase is provided. */
  passphrase(): Promise<string | undefined>;
  /** For secrets encrypted with a passphrase that differs from the target's. */
  readonly oldPassphrase?: string | undefined;
  /** Called as soon as the store is read, before the rest of the backup is located. */
  readonly onStore: (cluster: OldCluster) => void;
  readonly signal: AbortSignal;
}

export interface OpenedBackup {
  readonly saved: Saved;
  /** The local path of the store backup. */
  readonly file: string;
  /** Keys that decrypt the backup's secrets. */
  readonly keys: readonly string[];
}

export interface Backups {
  /** Writes nothing to the target. @throws SkepError when the backup cannot be restored */
  open(reading: Reading): Promise<OpenedBackup>;
  /** Returns the addresses at which a server of this cluster responds. */
  answering(clusterId: string, addresses: readonly string[]): Promise<string[]>;
  /** Returns the addresses that accept a TCP connection. */
  listening(addresses: readonly string[]): Promise<string[]>;
}
