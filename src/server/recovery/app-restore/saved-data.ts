/** The volumes and images that an application gets from a cluster backup. */

import { SkepError } from '../../../base/core/errors.ts';
import { plural, someOf } from '../../../base/core/text.ts';
import type { Gap, ManifestVolume } from '../../../model/backup-manifest.ts';
import { repositoryOfVolume } from '../../../model/backup-manifest.ts';
import type { CellId } from '../../../model/ids.ts';
import { restorableFrom, restoredTogether } from '../../../model/restorable.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumeKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { imageWarnings } from '../../../wording/volumes/backup-text.ts';
import { readContents } from '../../backups/check.ts';
import { withoutBackups } from '../../backups/core/coverage.ts';
import { shortName } from '../../backups/images.ts';
import { notedSettings } from '../../backups/volume-settings.ts';
import { backupPoint } from '../../backups/volumes/points.ts';
import type { RestoreItem } from '../../backups/volumes/restore.ts';
import { itemWarnings } from '../../backups/volumes/restore.ts';
import { receivingCell, volumeOrNew } from '../../backups/volumes/restore-job.ts';
import type { ApiContext, Call, HandlerInput } from '../../context.ts';
import type { RestoredDefinition, SavedApplication } from './saved-application.ts';
import { savedRecord } from './saved-application.ts';
import { type ImageLoad, imagesOf, locateImages, planImageLoad } from './saved-images.ts';

type Request = HandlerInput<'planAppRestore'>['body'];

export interface SavedData {
  readonly items: readonly RestoreItem[];
  readonly images: readonly ImageLoad[];
  readonly warnings: readonly string[];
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
  const needed = spec.services.flatMap((service) => imagesOf(definition, service));
  const located = await locateImages(context, saved, needed, call.signal);
  const warnings = gapWarnings(saved, needed);

  const entries = saved.manifest.volumes.filter(({ domain }) => domain === spec.name);
  const manifest = { ...saved.manifest, images: located, directories: [], volumes: entries };
  const until = request.at ?? (request.backup === undefined ? Infinity : -Infinity);
  const contents = await readContents(context, call, target, [manifest], snapshots);
  // An image that a host still has does not need to be in the target.
  const required = located.filter(({ holders }) => holders.length === 0);
  const { volumes, missing } = restorableFrom({ ...manifest, images: required }, contents, until);
  if (missing[0] !== undefined)
    throw new SkepError(
      'ResourceNotFound',
      `cannot restore ${spec.name} from backup ${manifest.id}: ${missing[0].text}`,
      { hint: 'choose an earlier backup with --at' },
    );

  const items: RestoreItem[] = [];
  const writers = spec.services.map(({ lrp: { guid, image } }) => ({ guid, image, definition: 0 }));
  for (const { entry, backup, skipped, earlier } of volumes.filter((one) => 'backup' in one)) {
    const into = destinationOf(context, saved, entry);
    const beside = items.find((item) => entry.mountedWith.includes(item.into.name))?.to;
    const to = receivingCell(
      state,
      request.as ? { ...into, home: undefined } : into,
      request.cell ?? beside ?? hostFor(state, entry, restoredTogether(manifest, entry), request),
    );
    const origin = {
      volumeId: entry.id,
      repository: repositoryOfVolume(target.target, target.login, entry),
      isDeleted: false,
    };
    items.push({ ...backupPoint(origin, to, backup), backups: [backup, ...earlier], into, to });

    const mounting = writers.filter(({ guid }) => backup.writers.some((one) => one.guid === guid));
    warnings.push(...imageWarnings(backup, mounting));
    if (skipped.length > 0)
      warnings.push(
        `volume ${entry.name} has ${plural(skipped.length, 'newer backup')}, which this restore does not use`,
      );
  }

  const instants = new Set(
    volumes.flatMap((one) => ('backup' in one ? (one.backup.group ?? one.backup.id) : [])),
  );
  if (instants.size > 1)
    warnings.push('the volumes were not all backed up at the same instant, so their data may not match');

  const stored = restorableFrom(manifest, contents).images;
  const images: ImageLoad[] = [];
  for (const image of located) {
    const { load, warnings: own } = planImageLoad(state, definition, items, image);
    warnings.push(...own);
    if (load.hosts.length === 0) continue;
    if (stored.includes(image)) images.push(load);
    else
      warnings.push(
        `image ${image.names[0]} cannot be read from the backup, and is only on ${someOf(image.holders, 3)}`,
      );
  }
  return { items, images, warnings: [...warnings, ...items.flatMap((item) => itemWarnings(state, item))] };
}

/** Returns the volume to restore into. A deleted volume gets its dump commands and retention back. */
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
function hostFor(
  state: ClusterState,
  entry: ManifestVolume,
  group: readonly ManifestVolume[],
  { as }: Request,
): CellId | undefined {
  const names = [entry.name, ...entry.mountedWith, ...group.map(({ name }) => name)];
  const homes = names.map((name) => volumeOf(state, { ...entry, name })?.home);
  if (as === undefined && homes[0] !== undefined) return homes[0];
  return [...homes, entry.home as CellId].find(
    (cellId) => cellId !== undefined && state.cells.has(cellId) && !state.cellSpecs.get(cellId)?.value.drain,
  );
}

function gapWarnings({ manifest, application }: SavedApplication, images: readonly string[]): string[] {
  // Manifests from before 0.5.0 name the services only in the text.
  const isOwn = ({ kind, name, text, users = text.split(/[ ,]/) }: Gap): boolean =>
    kind !== 'empty' &&
    (name.startsWith(`${application.name}/`) ||
      images.map(shortName).includes(name) ||
      application.services.some(({ guid }) => users.includes(guid)));
  return manifest.gaps.filter(isOwn).map(({ text }) => `not fully covered by this backup: ${text}`);
}
