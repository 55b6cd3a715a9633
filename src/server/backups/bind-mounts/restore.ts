/** Restores bind-mounted directories. A host refuses a directory that has files, so nothing is ever overwritten. */

import { z } from 'zod';
import { authorize } from '../../../api/access.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';
import {
  directoryText,
  type Manifest,
  type ManifestDirectory,
  repositoryOfVolume,
} from '../../../model/backup-manifest.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { CellId } from '../../../model/ids.ts';
import { clipReason } from '../../../model/workload.ts';
import { sizeText } from '../../../wording/volumes/volume-text.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../../context.ts';
import { askAboutBackups } from '../../volumes/backup-asks.ts';
import { putEvent, write } from '../../write.ts';
import { manifestsOf, openTarget, snapshotsAt, storedTarget, type Target } from '../target.ts';
import { inspectOn } from './find.ts';

export interface DirectoryRestore {
  readonly entry: ManifestDirectory;
  readonly host: CellId;
  readonly path: string;
}

/** These directories and the bind mounts inside them, which their backups omit. Outer directories come first. */
const withNested = (
  { directories = [] }: Manifest,
  outer: readonly ManifestDirectory[],
): ManifestDirectory[] =>
  directories
    .filter(({ host, path }) => outer.some((other) => other.host === host && isWithin(path, other.path)))
    .toSorted((a, b) => a.path.length - b.path.length);

export async function restoreDirectories(
  context: ApiContext,
  call: Call,
  { target, login }: Target,
  restores: readonly DirectoryRestore[],
): Promise<void> {
  for (const { entry, host, path } of restores) {
    const repository = repositoryOfVolume(target, login, entry);
    const ask = { action: 'restoreDirectory', path, repository, backupId: entry.backup.id } as const;
    await askAboutBackups({ context, signal: call.signal }, host, ask, z.unknown());

    const message = clipReason(
      `restored bind mount ${directoryText(entry)} to ${directoryText({ host, path })}`,
    );
    await write(context, call, [], () => ({
      puts: [putEvent(context, call, { type: 'backup.changed', subject: 'backups', message })],
      result: undefined,
    }));
  }
}

export const restoreDirectory: Handler<'restoreDirectory'> = async (context, { body }, call) => {
  if (call.caller) authorize(call.caller, 'console');
  const state = await currentState(context, call.signal);
  const { path, from, to = path, backup, at = Infinity } = body;
  const { target, snapshots } = await openTarget(context, call.signal);

  for await (const manifest of manifestsOf(context, target, snapshots, call.signal)) {
    if (!(backup?.startsWith(manifest.id) ?? manifest.at <= at)) continue;
    const matches = (manifest.directories ?? []).filter(
      (entry) => entry.path === path && (from ?? entry.host) === entry.host,
    );
    const entries = withNested(manifest, matches);
    if (!entries.some((entry) => entry.backup.bytes > 0 || backup !== undefined)) continue;
    if (matches.length > 1)
      throw new SkepError('InvalidRequest', `${path} was backed up from several hosts`, {
        field: 'from',
        hint: `choose one with --from: ${matches.map(({ host }) => host).join(', ')}`,
      });

    const host = body.cell ?? (matches[0]?.host as CellId);
    if (!state.cells.has(host))
      throw new SkepError('Unavailable', `host ${host} is not online`, {
        hint: 'choose another with --host',
      });
    const restores = entries.map((entry) => ({ entry, host, path: to + entry.path.slice(path.length) }));
    await restoreDirectories(context, call, target, restores);
    return { restored: restores.map((done) => ({ host, path: done.path, backup: done.entry.backup })) };
  }
  throw new SkepError('ResourceNotFound', `no matching backup has data for ${path}`, {
    hint: "specify the bind mount's path on the host. To list the backups: skep backup show",
  });
};

/** A backup that was deleted to make room must not prevent the restore of the volumes beside it. */
async function isDeleted(
  context: ApiContext,
  entry: ManifestDirectory,
  signal: AbortSignal,
): Promise<boolean> {
  const { target, login } = await storedTarget(context, signal);
  const stored = await snapshotsAt(context, repositoryOfVolume(target, login, entry), signal);
  return stored.every(({ id }) => id !== entry.backup.id);
}

/** Plans the bind mounts of an application restore: those without files are restored, and the others are kept. */
export async function planDirectories(
  context: ApiContext,
  manifest: Manifest,
  { services, cell }: { readonly services: readonly string[]; readonly cell: CellId | undefined },
  signal: AbortSignal,
): Promise<{ restores: DirectoryRestore[]; notes: string[] }> {
  const own = (manifest.directories ?? []).filter(({ users }) =>
    users.some((user) => services.includes(user)),
  );
  const restores: DirectoryRestore[] = [];
  const notes: string[] = [];

  for (const entry of withNested(manifest, own)) {
    const { path } = entry;
    const host = cell ?? (entry.host as CellId);
    const name = `bind mount ${directoryText({ host, path })}`;
    if (entry.backup.bytes === 0) {
      notes.push(
        `${name} is empty in this backup. To get the latest files that were backed up: skep backup restore-dir ${shellWord(path)}`,
      );
      continue;
    }

    const refusal = (why: string, hint: string) =>
      new SkepError('InvalidStateTransition', `cannot restore ${name}: ${why}`, { hint });
    const [facts] = await inspectOn(context, host, { paths: [path] }, signal).catch((error: unknown) => {
      throw refusal(messageOf(error), 'choose another host with --host');
    });

    if (facts?.kind === 'forbidden')
      throw refusal('the host does not allow it', 'add it to cell.allowFolders');
    if (facts?.kind !== 'missing' && facts?.hasFiles !== false) {
      notes.push(
        `${name} keeps its current files. To get its backup: skep backup restore-dir ${shellWord(path)} --to PATH`,
      );
      continue;
    }
    if (await isDeleted(context, entry, signal)) {
      notes.push(
        `${name} is no longer in this backup. To get the latest files that were backed up: skep backup restore-dir ${shellWord(path)}`,
      );
      continue;
    }
    if (facts.writers?.length)
      throw refusal('it is empty, but in use', `first run: skep stop ${entry.users.join(' ')}`);

    restores.push({ entry, host, path });
    notes.push(`${name} has no files, and is restored from the backup (${sizeText(entry.backup.bytes)})`);
  }
  return { restores, notes };
}
