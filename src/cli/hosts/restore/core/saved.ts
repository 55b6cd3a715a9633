/** What a restore on new hosts must know of a backup. */
import type { ManifestImage, TargetLogin } from '../../../../model/backup-manifest.ts';
import type { Backup, Repository } from '../../../../model/volume-backup.ts';

/** The backups of `skep backup to`, or a file of `skep backup save`. */
export type Source = { readonly target: string; readonly login: TargetLogin } | { readonly file: string };

/** A backup by its id, or the newest one up to a time. `isResumed`: an interrupted restore chose the id, not the user. */
export type Moment = { readonly id: string; readonly isResumed?: boolean } | { readonly until: number };

/** An LRP, or a schedule with an image of its own. */
export interface SavedWork {
  readonly name: string;
  readonly constraints: readonly string[];
  readonly tags: readonly string[];
  readonly arch: string | undefined;
  readonly images: readonly string[];
  /** For each instance: the volumes that it mounts. */
  readonly volumes: readonly (readonly string[])[];
}

export interface SavedVolume {
  readonly domain: string;
  readonly name: string;
  readonly home: string | undefined;
  /** `true`: its name ends with that of its home, because its LRP runs on every cell. */
  readonly isOfHost: boolean;
  /** Where its data is, or why it is nowhere. `skipped`: its newer backups, the newest first. */
  readonly data:
    | { readonly from: Repository; readonly backup: Backup; readonly skipped?: readonly Backup[] }
    | { readonly lack: string };
}

export interface Saved {
  readonly clusterId: string;
  readonly at: number;
  /** The id of the backup in its target. Undefined: it is a file. */
  readonly snapshot: string | undefined;
  /** How many backups in that target are newer. */
  readonly newer: number;
  readonly hosts: readonly { readonly name: string; readonly labels: Readonly<Record<string, string>> }[];
  /** `HOST:PORT` of the old servers, outside of a mesh. */
  readonly servers: readonly string[];
  readonly meshRange: string | undefined;
  /** Such as `ann (admin)`. */
  readonly users: readonly string[];
  readonly work: readonly SavedWork[];
  /** Those that had data. */
  readonly volumes: readonly SavedVolume[];
  readonly images: readonly (ManifestImage & { readonly from: Repository })[];
  /** Known damage in the repositories that the restore reads. */
  readonly damage?: readonly string[] | undefined;
  /** Needed images that no registry has, and that the backup lacks. */
  readonly lostImages: readonly string[];
  /** Secrets and logins that the passphrase does not open. */
  readonly closedSecrets: readonly string[];
  /** Data that no backup holds, such as `host directory /srv/www of shop_web`. */
  readonly uncovered: readonly string[];
  /** What a drill takes from its services, such as `vpn runs without privileges`. */
  readonly drillLacks: readonly string[];
  /** The host names of its routes. */
  readonly siteNames: readonly string[];
  /** Empty: the servers took the clients. */
  readonly edgeHosts: readonly string[];
  readonly publicAddresses: readonly string[];
  /** A line for each volume whose backup settings may be outdated. */
  readonly revertedSettings: readonly string[];
  /** The applications that follow a repository. */
  readonly follows: readonly string[];
}
