/** The volumes and images that an application gets from a cluster backup. */

import { z } from 'zod';
import { imageWarnings } from '../../../api/volumes/backup-text.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { readJson } from '../../../base/core/read-json.ts';
import { plural } from '../../../base/core/text.ts';
import type { Gap, ManifestImage, ManifestVolume } from '../../../model/backup-manifest.ts';
import { imagesPath, repositoryOfVolume } from '../../../model/backup-manifest.ts';
import type { CellId } from '../../../model/ids.ts';
import { platformText } from '../../../model/image-content.ts';
import { imagesToRun, isExact } from '../../../model/image-name.ts';
import { restorableFrom } from '../../../model/restorable.ts';
import type { Volume } from '../../../model/volume.ts';
import { pushedImageKey, volumeKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import type { ApiContext, Call, HandlerInput } from '../../context.ts';
import { askForCopies } from '../../images/holders.ts';
import { pushedSchema } from '../../images/pushed.ts';
import { backupPoint } from '../../volumes/backups/points.ts';
import { askAboutBackups } from '../../volumes/backups/repository.ts';
import type { RestoreItem } from '../../volumes/backups/restore.ts';
import { itemWarnings } from '../../volumes/backups/restore.ts';
import { receivingCell, volumeOrNew } from '../../volumes/backups/restore-job.ts';
import { write } from '../../write.ts';
import { readContents } from '../check.ts';
import { withoutBackups } from '../core/coverage.ts';
import { shortName } from '../images.ts';
import { repositoryIn } from '../target.ts';
import { notedSettings } from '../volume-settings.ts';
import type { RestoredDefinition, SavedApplication } from './saved-application.ts';
import { savedRecord } from './saved-application.ts';

type Request = HandlerInput<'planAppRestore'>['body'];

export interface SavedData {
  readonly items: readonly RestoreItem[];
  /** Those that no host has. */
  readonly images: readonly ManifestImage[];
  readonly warnings: readonly string[];
}

const askDeadlineMs = 15_000;

async function findAbsentImages(
  context: ApiContext,
  saved: SavedApplication,
  { spec, digests }: RestoredDefinition,
  signal: AbortSignal,
) {
  const needed = spec.services.flatMap(({ lrp }) => imagesToRun({ ...lrp, imageDigest: digests[lrp.guid] }));
  const absent: ManifestImage[] = [];
  const warnings = gapWarnings(saved, needed);

  for (const image of saved.manifest.images) {
    const names = image.names.filter((name) => needed.includes(name));
    if (names.length === 0) continue;
    const answers = await askForCopies(
      context,
      [...context.replica.state.cells.keys()],
      names,
      signal,
      askDeadlineMs,
    );
    if (answers.every(({ copies }) => copies.length < names.length)) absent.push({ ...image, names });
    else if (!names.every(isExact))
      warnings.push(`image ${names[0]} is not pinned to a digest, so the hosts' current copy is used`);
  }
  return { absent, warnings };
}

export async function findSavedData(
  context: ApiContext,
  call: Call,
  saved: SavedApplication,
  definition: RestoredDefinition,
  request: Request,
): Promise<SavedData> {
  const { state } = context.replica;
  const { target, snapshots } = saved;
  const { spec } = definition;
  const { absent, warnings } = await findAbsentImages(context, saved, definition, call.signal);

  const manifest = {
    ...saved.manifest,
    images: absent,
    volumes: saved.manifest.volumes.filter(({ domain }) => domain === spec.name),
  };
  const until = request.at ?? (request.backup === undefined ? Infinity : -Infinity);
  const { volumes, images, missing } = restorableFrom(
    manifest,
    await readContents(context, call, target, [manifest], snapshots),
    until,
  );
  if (missing[0] !== undefined)
    throw new SkepError(
      'ResourceNotFound',
      `cannot restore ${spec.name} from backup ${manifest.id}: ${missing[0].text}`,
      { hint: 'choose an earlier backup with --at' },
    );

  const items: RestoreItem[] = [];
  const writers = spec.services.map(({ lrp: { guid, image } }) => ({ guid, image, definition: 0 }));
  for (const { entry, backup, skipped } of volumes.filter((one) => 'backup' in one)) {
    const into = destinationOf(context, saved, entry);
    const beside = items.find((item) => entry.mountedWith.includes(item.into.name))?.to;
    const to = receivingCell(
      state,
      request.as ? { ...into, home: undefined } : into,
      request.cell ?? beside ?? hostFor(state, entry, request),
    );
    const origin = {
      volumeId: entry.id,
      repository: repositoryOfVolume(target.target, target.login, entry),
      isDeleted: false,
    };
    items.push({ ...backupPoint(origin, to, backup), into, to });

    const mounting = writers.filter(({ guid }) => backup.writers.some((one) => one.guid === guid));
    warnings.push(...imageWarnings(backup, mounting));
    if (skipped.length > 0)
      warnings.push(
        `volume ${entry.name} has ${plural(skipped.length, 'newer backup')}, which this restore does not use`,
      );
  }
  return { items, images, warnings: [...warnings, ...items.flatMap((item) => itemWarnings(state, item))] };
}

/** A deleted volume comes back with its dump commands and retention. */
function destinationOf(
  context: ApiContext,
  { records, snapshots }: SavedApplication,
  { id, domain, name }: ManifestVolume,
): Volume {
  const volume = volumeOrNew(context, { domain, name });
  if (volumeOf(context.replica.state, volume) !== undefined) return volume;
  const earlier = savedRecord(records, 'volume', volumeKey(volume));
  return {
    ...volume,
    suspendedBackup: notedSettings(id, snapshots) ?? (earlier && withoutBackups(earlier).suspendedBackup),
  };
}

/** Only the user moves a live volume away from a host that is down. */
function hostFor(state: ClusterState, entry: ManifestVolume, { as }: Request): CellId | undefined {
  const homes = [entry.name, ...entry.mountedWith].map((name) => volumeOf(state, { ...entry, name })?.home);
  if (as === undefined && homes[0] !== undefined) return homes[0];
  return [...homes, entry.home as CellId].find(
    (cellId) => cellId !== undefined && state.cells.has(cellId) && !state.cellSpecs.get(cellId)?.value.drain,
  );
}

function gapWarnings({ manifest, application }: SavedApplication, images: readonly string[]): string[] {
  const isOwn = ({ kind, name, text }: Gap): boolean =>
    kind !== 'empty' &&
    (name.startsWith(`${application.name}/`) ||
      images.map(shortName).includes(name) ||
      application.services.some(({ guid }) => text.split(/[ ,]/).includes(guid)));
  return manifest.gaps.filter(isOwn).map(({ text }) => `not fully covered by this backup: ${text}`);
}

/** Loads each image on one host, from which the others copy it. No tag of a pushed image is moved. */
export async function loadImages(
  context: ApiContext,
  call: Call,
  { target, records, application }: SavedApplication,
  images: readonly ManifestImage[],
): Promise<void> {
  const repository = repositoryIn(target, imagesPath);
  for (const image of images) {
    const { id, names, snapshot } = image;
    const cellId = hostForImage(context.replica.state, image);
    await askAboutBackups(
      { context, signal: call.signal },
      cellId,
      { action: 'restoreImage', repository, snapshot, id, names },
      z.unknown(),
    );

    const keys = names
      .filter(isExact)
      .flatMap((name) => [pushedImageKey(name), pushedImageKey(name, application.name)]);
    const puts = [...new Set(keys)].flatMap((key) => {
      const pushed = readJson(pushedSchema, records.get(key) ?? '');
      return pushed ? { key, value: JSON.stringify({ ...pushed, cells: [cellId] }) } : [];
    });
    await write(context, call, [], () => ({ puts, result: undefined }));
  }
}

export function hostForImage({ cells }: ClusterState, { platform, names }: ManifestImage): CellId {
  const host = [...cells.values()].find(
    ({ value }) => value.engine.ok && value.rootless === undefined && platformText(value) === platform,
  );
  if (host !== undefined) return host.value.cellId;
  throw new SkepError(
    'InsufficientResources',
    `image ${shortName(names[0] ?? '')} requires a ${platform} host`,
  );
}
