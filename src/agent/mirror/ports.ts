/** The host interfaces that mirrors use. */

import { z } from 'zod';
import { exclusionSchema } from '../../api/mirror/protocol.ts';
import type { PostgresData } from '../../api/volumes/postgres-answers.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { type WalMark, walMarkSchema } from '../../model/volume-mirror.ts';
import type { SpecOwner } from '../core/container-spec.ts';
import type { EngineStatus } from '../engine.ts';
import type { Images } from '../images/pulls.ts';
import type { Links } from '../links/links.ts';
import type { Runtime } from '../runtime.ts';
import type { CellVolumes } from '../volumes/cell-volumes.ts';
import type { ImageDefaults } from './postgres/core/command.ts';
import type { DataDirectory } from './postgres/core/qualify.ts';

/** A primary's saved state, which survives an agent restart but not a reboot. */
export const savedPrimarySchema = z.object({
  awaited: z.string().optional(),
  isGateOpen: z.boolean(),
  /** The user's configuration file, which Skep's includes. */
  configFile: z.string(),
  /** The data directory within the volume. Commits may still wait after the record has lost its mirror. */
  subpath: z.string().optional(),
  /** Identifies the run of the server for which the gate was opened. */
  startedAt: z.string().optional(),
  /** The followers that are not known to share this run's history. The tunnel refuses them. */
  excluded: z.array(exclusionSchema).readonly().optional(),
  /** WAL marks, keyed by follower ID. */
  marks: z.record(z.string(), walMarkSchema).optional(),
});
export type SavedPrimary = Readonly<z.infer<typeof savedPrimarySchema>>;

/** A primary's files are outside its volume, so that any copy of the volume starts without Skep. */
export interface PrimaryFiles {
  load(key: string): SavedPrimary | undefined;
  save(key: string, state: SavedPrimary, config: string): Promise<void>;
  /** Creates an empty socket directory, and returns the directories to mount. */
  prepare(key: string): Promise<{ readonly config: string; readonly socket: string }>;
  prune(isKept: (key: string) => boolean): Promise<void>;
}

export interface TunnelRoutes {
  readonly incoming: readonly {
    readonly follower: string;
    readonly certificate: string;
    readonly primaryKey: string;
    readonly port: number;
  }[];
  readonly outgoing: readonly {
    readonly follower: string;
    readonly certificate: string;
    readonly address: string;
  }[];
}

/** Carries replication between hosts, and keeps running without the agent. */
export interface MirrorTunnel {
  certificate(): Promise<string>;
  apply(routes: TunnelRoutes): Promise<void>;
  /** The directory of the socket through which a follower connects to its primary. */
  socketDirectory(follower: string): string;
  /** Whether the primary server responds through the tunnel. */
  probe(follower: string): Promise<boolean>;
}

export interface DatabaseFiles {
  /** Whether a server has run on a data directory near the top of a volume. */
  hasDatabase(root: string): Promise<boolean>;
  /** Undefined unless a server has run on this directory. */
  describe(root: string, subpath: string): Promise<DataDirectory | undefined>;
  /** A file that would make a clone fail, relative to the data directory. */
  findUnreadable(
    root: string,
    subpath: string,
    owner: Pick<DataDirectory, 'uid' | 'gid'>,
  ): Promise<string | undefined>;
  /**
   * Undefined if essential files are missing. PostgreSQL changes neither value: `files` changes if the directory is
   * replaced, and `changedAt` also if it is overwritten in place or gets new permissions.
   */
  identify(
    root: string,
    subpath: string,
  ): Promise<{ readonly files: string; readonly changedAt: string } | undefined>;
  /** Hashes the log just before a position. `recycled`: only later log is left. */
  hashLog(
    root: string,
    subpath: string,
    at: Pick<WalMark, 'file' | 'offset'>,
  ): Promise<{ readonly hash: string } | 'recycled' | 'missing'>;
  readSystemId(root: string, subpath: string): Promise<string | undefined>;
  /** Makes postgresql.auto.conf unreadable, so that PostgreSQL skips it, or restores its permissions. */
  setAutoConfigHidden(root: string, subpath: string, isHidden: boolean): Promise<void>;
  create(root: string, subpath: string, owner: Pick<DataDirectory, 'uid' | 'gid'>): Promise<void>;
}

/**
 * Finds the data directories that a server has run on near the top of a volume, with their owners.
 * @param subpaths further places to look
 */
export type FindPostgresData = (
  root: string,
  subpaths: readonly string[],
) => Promise<(PostgresData & Pick<DataDirectory, 'uid' | 'gid'>)[]>;

export interface MirrorPorts {
  /** Whether an earlier agent may have left containers, files or rules behind. */
  readonly wasUsed: boolean;
  readonly primaryFiles: PrimaryFiles;
  readonly databaseFiles: DatabaseFiles;
  readonly tunnel: MirrorTunnel;
  /** Drops all traffic to and from exactly these container addresses. */
  readonly gate: (addresses: readonly string[]) => Promise<void>;
  imageDefaults(image: string, signal: AbortSignal): Promise<ImageDefaults>;
}

/** The parts of a cell that mirrors use. */
export interface MirrorHost {
  readonly ports: MirrorPorts;
  readonly runtime: Runtime;
  readonly volumes: CellVolumes;
  readonly images: Pick<Images, 'ensure'>;
  readonly links: Pick<Links, 'request'>;
  readonly engine: { readonly status: Pick<EngineStatus, 'remappedTo'> };
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  owner(): SpecOwner;
}
