/** The backup information needed to restore on new hosts. */

import type { ManifestDirectory, ManifestImage, TargetLogin } from '../../../../model/backup-manifest.ts';
import type { Move } from '../../../../model/recovery.ts';
import type { Backup, Repository } from '../../../../model/volume-backup.ts';

/** A target configured with `skep backup to`, or a file from `skep backup save`. */
export type Source = { readonly target: string; readonly login: TargetLogin } | { readonly file: string };

/** A backup by its id, or the newest one up to a time. `isResumed`: an interrupted restore chose the id, not the user. */
export type Moment = { readonly id: string; readonly isResumed?: boolean } | { readonly until: number };

/** An LRP, or a schedule that has its own image. */
export interface SavedWork {
  readonly name: string;
  readonly constraints: readonly string[];
  readonly tags: readonly string[];
  readonly arch: string | undefined;
  readonly images: readonly string[];
  /** The volumes mounted by each instance. */
  readonly volumes: readonly (readonly string[])[];
}

export interface SavedVolume {
  readonly domain: string;
  readonly name: string;
  readonly home: string | undefined;
  /** True for a per-host volume, whose name ends with the host's name because its LRP runs on every cell. */
  readonly isOfHost: boolean;
  /** The backup to restore, or why there is none. `skipped` lists newer backups, newest first. */
  readonly data:
    | { readonly from: Repository; readonly backup: Backup; readonly skipped?: readonly Backup[] }
    | { readonly lack: string };
}

export interface Saved {
  readonly clusterId: string;
  readonly at: number;
  /** The backup's ID in the target, or undefined for a backup file. */
  readonly snapshot: string | undefined;
  /** How many backups in that target are newer. */
  readonly newer: number;
  readonly hosts: readonly { readonly name: string; readonly labels: Readonly<Record<string, string>> }[];
  /** `HOST:PORT` of the old servers, outside of a mesh. */
  readonly servers: readonly string[];
  readonly meshRange: string | undefined;
  /** Users and their roles, such as `ann (admin)`. */
  readonly users: readonly string[];
  /** What the target says was revoked after the backup. `users` above omits these users. */
  readonly revoked?: Move['revoked'];
  readonly work: readonly SavedWork[];
  /** Only volumes that contained data. */
  readonly volumes: readonly SavedVolume[];
  readonly images: readonly (ManifestImage & { readonly from: Repository })[];
  readonly directories?: readonly (ManifestDirectory & { readonly from: Repository })[] | undefined;
  /** Known damage in the repositories that the restore reads. */
  readonly damage?: readonly string[] | undefined;
  /** Required images that are in neither a registry nor the backup. */
  readonly lostImages: readonly string[];
  /** Secrets and credentials that the passphrase cannot decrypt. */
  readonly closedSecrets: readonly string[];
  /** Data that no backup holds, such as `host directory /srv/www of shop_web`. */
  readonly uncovered: readonly string[];
  /** Restrictions that a drill puts on services, such as `vpn runs without privileges`. */
  readonly drillLacks: readonly string[];
  /** The hostnames of the cluster's routes. */
  readonly siteNames: readonly string[];
  /** Empty if the servers acted as edge hosts. */
  readonly edgeHosts: readonly string[];
  readonly publicAddresses: readonly string[];
  /** A line for each volume whose backup settings may be outdated. */
  readonly revertedSettings: readonly string[];
  /** Applications that track a Git repository. */
  readonly follows: readonly string[];
}
