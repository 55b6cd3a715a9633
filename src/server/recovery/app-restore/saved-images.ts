/** Decides which hosts need an application's images from a cluster backup, and loads them there. */

import { z } from 'zod';
import { uncheckedImageText } from '../../../api/images/image-copies.ts';
import { allEnded } from '../../../base/all-ended.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { readJson } from '../../../base/core/read-json.ts';
import { someOf } from '../../../base/core/text.ts';
import type { ManifestImage } from '../../../model/backup-manifest.ts';
import { imagesPath } from '../../../model/backup-manifest.ts';
import type { CellId } from '../../../model/ids.ts';
import { platformText } from '../../../model/image-content.ts';
import { imagesToRun, isExact } from '../../../model/image-name.ts';
import { volumeMounts } from '../../../model/volume-use.ts';
import { pushedImageKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { shortName } from '../../backups/images.ts';
import { repositoryIn } from '../../backups/target.ts';
import type { RestoreItem } from '../../backups/volumes/restore.ts';
import type { ApiContext, Call } from '../../context.ts';
import { askForCopies, batchesOf, silentAmong } from '../../images/holders.ts';
import { pushedSchema } from '../../images/pushed.ts';
import { possibleCells } from '../../mounts/data-places.ts';
import { askAboutBackups } from '../../volumes/backup-asks.ts';
import { write } from '../../write.ts';
import type { RestoredDefinition, SavedApplication } from './saved-application.ts';

interface LocatedImage extends ManifestImage {
  readonly holders: readonly CellId[];
  /** Hosts that did not report whether they have it. */
  readonly silent: readonly CellId[];
}

export interface ImageLoad extends ManifestImage {
  readonly hosts: readonly CellId[];
}

type Service = RestoredDefinition['spec']['services'][number];

const askDeadlineMs = 15_000;

export const imagesOf = ({ digests }: RestoredDefinition, { lrp }: Service): readonly string[] =>
  imagesToRun({ ...lrp, imageDigest: digests[lrp.guid] });

/** Asks the hosts about the backup's images that have one of the needed names. */
export async function locateImages(
  context: ApiContext,
  { manifest }: SavedApplication,
  needed: readonly string[],
  signal: AbortSignal,
): Promise<LocatedImage[]> {
  const cells = [...context.replica.state.cells.keys()];
  const located: LocatedImage[] = [];

  for (const image of manifest.images) {
    const names = image.names.filter((name) => needed.includes(name));
    if (names.length === 0) continue;
    const answers = await askForCopies(context, cells, names, signal, askDeadlineMs);
    const holders = answers.flatMap(({ cellId, copies }) => (copies.length < names.length ? [] : cellId));
    located.push({ ...image, names, holders, silent: silentAmong(cells, answers) });
  }
  return located;
}

/** A service runs where its restored volumes go, or else on any host that meets its constraints. */
function hostsOf(state: ClusterState, { lrp }: Service, items: readonly RestoreItem[]): string[] {
  const mounted = items.filter(({ into }) => volumeMounts(lrp).some(({ volume }) => volume === into.name));
  return mounted.length > 0 ? mounted.map(({ to }) => to) : possibleCells(state, lrp);
}

/** The hosts that can load the image, limited to those that can run its services if there are any. */
function candidatesFor(
  state: ClusterState,
  definition: RestoredDefinition,
  items: readonly RestoreItem[],
  { names, platform }: ManifestImage,
): CellId[] {
  const compatible = [...state.cells.values()].flatMap(({ value }) =>
    value.engine.ok && value.rootless === undefined && platformText(value) === platform ? value.cellId : [],
  );
  const users = definition.spec.services.filter((one) =>
    imagesOf(definition, one).some((name) => names.includes(name)),
  );
  const wanted = new Set(users.flatMap((service) => hostsOf(state, service, items)));

  const preferred = compatible.filter((cellId) => wanted.has(cellId));
  return preferred.length > 0 ? preferred : compatible;
}

/** Hosts copy an image from each other only by digest, so a plain tag is loaded wherever its services may run. */
export function planImageLoad(
  state: ClusterState,
  definition: RestoredDefinition,
  items: readonly RestoreItem[],
  image: LocatedImage,
): { load: ImageLoad; warnings: string[] } {
  const isPinned = image.names.every(isExact);
  if (isPinned && image.holders.length > 0) return { load: { ...image, hosts: [] }, warnings: [] };

  const name = shortName(image.names[0] ?? '');
  const candidates = candidatesFor(state, definition, items, image);
  if (candidates.length + image.holders.length === 0)
    throw new SkepError('InsufficientResources', `image ${name} requires a ${image.platform} host`);

  const {
    held,
    silent,
    absent = [],
  } = Object.groupBy(candidates, (cellId) => {
    if (image.holders.includes(cellId)) return 'held';
    return image.silent.includes(cellId) ? 'silent' : 'absent';
  });
  if (silent?.length === candidates.length)
    throw new SkepError('Timeout', uncheckedImageText(name, silent), { hint: 'try again' });
  if (isPinned) return { load: { ...image, hosts: absent.slice(0, 1) }, warnings: [] };

  const warnings = [
    ...(held
      ? [`image ${name} is not pinned to a digest, so the current copy is used on ${someOf(held, 3)}`]
      : []),
    ...(silent ? [`image ${name} will not be loaded on ${someOf(silent, 3)}, which did not respond`] : []),
  ];
  return { load: { ...image, hosts: absent }, warnings };
}

/** No tag of a pushed image is moved. */
export async function loadImages(
  context: ApiContext,
  call: Call,
  { target, records, application }: SavedApplication,
  images: readonly ImageLoad[],
): Promise<void> {
  const repository = repositoryIn(target, imagesPath);
  for (const { id, names, snapshot, hosts } of images) {
    const ask = { action: 'restoreImage', repository, snapshot, id, names } as const;
    for (const batch of batchesOf(hosts))
      await allEnded(
        batch.map((cellId) => askAboutBackups({ context, signal: call.signal }, cellId, ask, z.unknown())),
      );

    const keys = names
      .filter(isExact)
      .flatMap((name) => [pushedImageKey(name), pushedImageKey(name, application.name)]);
    const puts = [...new Set(keys)].flatMap((key) => {
      const pushed = readJson(pushedSchema, records.get(key) ?? '');
      return pushed ? { key, value: JSON.stringify({ ...pushed, cells: hosts }) } : [];
    });
    await write(context, call, [], () => ({ puts, result: undefined }));
  }
}
