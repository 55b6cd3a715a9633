/** Asks the hosts where bind-mounted directories are, and how large. */

import { z } from 'zod';
import { type DirectoryFacts, directoryFactsSchema } from '../../../api/volumes/backup-asks.ts';
import { withDeadline } from '../../../base/clock.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { someOf } from '../../../base/core/text.ts';
import type { Gap, ManifestDirectory } from '../../../model/backup-manifest.ts';
import type { DataUser } from '../../../model/data-places.ts';
import type { CellId } from '../../../model/ids.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { directorySizeText } from '../../../wording/backups/directory-text.ts';
import type { ApiContext, Call } from '../../context.ts';
import { askAboutBackups } from '../../volumes/backup-asks.ts';
import {
  type BindMount,
  bindMountGap,
  bindMounts,
  bindMountsOf,
  hostsOfWriters,
  whySkipped,
} from '../core/bind-mounts.ts';

const inspectDeadlineMs = 30_000;
/** How long a plan waits for a directory's size. */
export const measureMs = { target: 20_000, deployment: 5_000 };

export async function inspectOn(
  context: ApiContext,
  host: CellId,
  request: { paths: string[]; measureMs?: number | undefined },
  signal: AbortSignal,
): Promise<DirectoryFacts[]> {
  if (!context.replica.state.cells.has(host)) throw new SkepError('Unavailable', `host ${host} is down`);

  const late = () => new SkepError('Timeout', `host ${host} did not respond in time`);
  const ask = { action: 'inspectDirectories', ...request } as const;
  return await withDeadline(
    context.clock,
    inspectDeadlineMs + (request.measureMs ?? 0),
    signal,
    late,
    (within) => askAboutBackups({ context, signal: within }, host, ask, z.array(directoryFactsSchema)),
  );
}

interface Place extends BindMount {
  readonly host: CellId;
}
export type FoundDirectory = Place & Pick<DirectoryFacts, 'realPath' | 'bytes' | 'hasFiles'>;

export interface Findings {
  readonly found: FoundDirectory[];
  /** Directories that should have data, but cannot be read. */
  readonly failed: (Place & { readonly reason: string })[];
  /** Those that Skep does not back up. */
  readonly gaps: Gap[];
}

const skipReasons: Partial<Record<DirectoryFacts['kind'], string>> = {
  file: 'is not a directory',
  network: 'is on a network file system',
  system: 'is a system path',
};

/** @param earlier the directories in the previous backup */
export async function findDirectories(
  context: ApiContext,
  mounts: readonly BindMount[],
  { earlier = [], measureMs }: { earlier?: readonly ManifestDirectory[] | undefined; measureMs?: number },
  signal: AbortSignal,
): Promise<Findings> {
  const { state } = context.replica;
  const places = mounts.flatMap((mount) => {
    const { known, mayBeElsewhere } = hostsOfWriters(state, mount);
    const before = earlier.flatMap(({ path, host }) => (path === mount.path ? (host as CellId) : []));
    const isMember = (host: CellId) => state.roster?.value.cells[host] !== undefined;
    const hosts = new Set([
      ...known,
      ...(mayBeElsewhere ? [...state.cells.keys(), ...before.filter(isMember)] : []),
    ]);
    return [...hosts].map((host) => ({
      ...mount,
      host,
      isInUse: known.has(host),
      hadData: before.includes(host),
    }));
  });

  const findings: Findings = { found: [], failed: [], gaps: [] };
  const inspectHost = async ([host, own]: [CellId, typeof places]): Promise<void> => {
    const request = { paths: own.map(({ path }) => path), measureMs };
    const answers = await inspectOn(context, host, request, signal).catch(messageOf);
    for (const [index, { isInUse, hadData, ...place }] of own.entries()) {
      const facts = typeof answers === 'string' ? undefined : answers[index];
      const skipReason = facts && skipReasons[facts.kind];
      if (facts?.kind === 'directory')
        findings.found.push({
          ...place,
          realPath: facts.realPath,
          bytes: facts.bytes,
          hasFiles: facts.hasFiles,
        });
      else if (skipReason !== undefined) findings.gaps.push(bindMountGap(place, skipReason));
      else if (typeof answers === 'string' && (isInUse || hadData))
        findings.failed.push({ ...place, reason: answers });
      else if (isInUse && (hadData || facts?.kind === 'forbidden'))
        findings.failed.push({ ...place, reason: 'it is missing, or not in cell.allowFolders' });
    }
  };
  await Promise.all([...Map.groupBy(places, ({ host }) => host)].map(inspectHost));
  signal.throwIfAborted();

  const isOn = (all: readonly Place[], path: string) => all.some((place) => place.path === path);
  const gaps = mounts.flatMap((mount) => {
    const gap = findings.gaps.find(({ name }) => name === mount.path);
    if (gap !== undefined || isOn(findings.found, mount.path) || isOn(findings.failed, mount.path))
      return gap ?? [];
    return { ...bindMountGap(mount, 'has no data yet'), kind: 'empty' as const };
  });
  return { ...findings, gaps };
}

interface Deployment {
  readonly services: readonly { readonly guid: string; readonly next?: DataUser | undefined }[];
  /** The cluster with the deployment's volumes. */
  readonly state: ClusterState;
}

/** Tells a deployment's plan which bind mounts it adds to the backups. */
export async function newBindMountNotes(
  context: ApiContext,
  { services, state: withVolumes }: Deployment,
  { signal }: Call,
): Promise<string[]> {
  const { state } = context.replica;
  const backup = state.clusterBackup?.value;
  if (backup?.bindMounts === undefined) return [];

  const covered = bindMounts(state).flatMap(({ path, isWritten }) => (isWritten ? path : []));
  const added = bindMountsOf(
    withVolumes,
    services.flatMap(({ guid, next }) => (next ? { user: guid, work: next } : [])),
  ).filter((mount) => !covered.includes(mount.path) && whySkipped(mount, backup) === undefined);
  const { found, gaps } = await findDirectories(context, added, { measureMs: measureMs.deployment }, signal);
  const names = [
    ...found.map(directorySizeText),
    ...added.flatMap(({ path }) =>
      found.some((other) => other.path === path) ||
      gaps.some(({ kind, name }) => kind === 'host' && name === path)
        ? []
        : path,
    ),
  ];
  return names.length === 0
    ? []
    : [
        `cluster backups will include ${someOf(names, 10)}. To leave one out: skep backup to TARGET --exclude PATH`,
      ];
}
