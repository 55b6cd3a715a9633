/**
 * Compose preserves the data in an image's `VOLUME` even if the file mounts nothing there. So each such directory is
 * treated as an anonymous volume in the file, unless the cell stores it in the enclosing volume.
 */

import type { ApplicationService } from '../../model/application.ts';
import { unnamedVolumeOf } from '../../model/application-names.ts';
import type { Revision } from '../../model/application-record.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { pathIn, plainDirectory, volumeAbove, writesAlone } from '../../model/image-data.ts';
import { imageToRun } from '../../model/image-name.ts';
import { mountsSchema } from '../../model/mount.ts';
import { pathOf, usesOf } from '../../model/secret-use.ts';
import type { Sidecar } from '../../model/sidecar.ts';
import { withoutSidecars } from '../../model/sidecar-use.ts';
import { originalOf } from '../../model/tool.ts';
import { unmounted, volumeMounts } from '../../model/volume-use.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { Adoption } from '../../wording/applications/adoption.ts';
import type { ApiContext } from '../context.ts';
import { findImage } from '../images/early-pull.ts';
import { askable, runningImages } from '../images/images.ts';
import type { MissedData } from '../mounts/moved-mounts.ts';
import { ownLrp } from '../records/applications.ts';
import { type Comparing, compareServices, type ServiceChange, startsAnew } from './compare-services.ts';
import { hasJoined, missedData } from './joined.ts';

type VolumeMount = ReturnType<typeof volumeMounts>[number];
/** An image's `VOLUME`s, or undefined if no responding cell has the image. */
type Declared = readonly string[] | undefined;

interface Compared {
  /** Includes the mounts for the images' `VOLUME`s. */
  readonly target: Revision;
  readonly services: readonly ServiceChange[];
  readonly dataWarnings: readonly string[];
}

/** A service and the `VOLUME`s of its image. */
interface ServiceImage {
  readonly service: ApplicationService;
  readonly declared: Declared;
  /** The mounts that Skep adds for the image's `VOLUME`s. */
  readonly mounts: readonly VolumeMount[];
}

interface ServiceNeeds extends ServiceImage {
  readonly getsNewInstances: boolean;
  /** The paths in `declared` that the cell does not store in an enclosing volume. */
  readonly separate: Declared;
}

/**
 * Compares the services with the running LRPs, and adds a volume for each image `VOLUME`. A new mount would discard the
 * container's data at that path, so it is only added to services that get new instances anyway.
 */
export async function compareKeepingData(
  context: ApiContext,
  comparing: Comparing,
  adoptions: readonly Adoption[],
  signal: AbortSignal,
): Promise<Compared> {
  const existing = await inspectImages(context, comparing, signal);
  const changesSoFar = compareServices({ ...comparing, target: withMounts(comparing.target, existing) });

  const needs = await Promise.all(
    existing.map((image, at) => findNeeds(context, comparing, image, changesSoFar[at], signal)),
  );
  const planned = assignVolumes(comparing.target, needs);
  const target = withMounts(comparing.target, planned);
  const changes = haveSameMounts(existing, planned)
    ? changesSoFar
    : compareServices({ ...comparing, target });

  // The changes are in the order of the services. Removals follow them.
  const missed = planned.map((image) => findMissedData(comparing, image, adoptions));
  return {
    target,
    services: changes.map((change, at) => explainChange(change, planned[at]?.mounts, missed[at])),
    dataWarnings: [
      ...missed.flat().map(({ warning }) => warning),
      ...unknownImageWarnings(comparing, planned),
      ...planned.flatMap(noVolumeWarnings),
    ],
  };
}

/** Queries the cells for each service's `VOLUME`s, and finds the existing mounts for them. */
async function inspectImages(
  context: ApiContext,
  comparing: Comparing,
  signal: AbortSignal,
): Promise<ServiceImage[]> {
  const { target } = comparing;
  const answers = await Promise.all(
    target.services.map(async (service) => ({
      service,
      declared: await askImage(context, target, service, signal),
    })),
  );
  return answers.map(({ service, declared }) => ({
    service,
    declared,
    mounts: existingMounts(comparing, service, declared),
  }));
}

/** Finds the image `VOLUME` paths for which a service needs a volume. */
async function findNeeds(
  context: ApiContext,
  comparing: Comparing,
  image: ServiceImage,
  change: ServiceChange | undefined,
  signal: AbortSignal,
): Promise<ServiceNeeds> {
  const { service, declared } = image;
  const getsNewInstances = change !== undefined && startsAnew(change);
  const candidates = declared?.filter((path) => !staysInVolumeAbove(comparing, image, plainDirectory(path)));
  if (candidates === undefined || !getsNewInstances)
    return { ...image, getsNewInstances, separate: candidates };

  // A new volume would hide data stored in the enclosing volume, which only the cell may still know about.
  const joined: string[] = [];
  for (const path of unkept(candidates, service.lrp).map(plainDirectory)) {
    if (hasOwnVolume(comparing, image, path)) continue;
    if (await hasJoined(context, comparing.target, service, path, signal)) joined.push(path);
  }
  const separate = candidates.filter((path) => !joined.includes(plainDirectory(path)));
  return { ...image, getsNewInstances, separate };
}

/** Gives the services that get new instances a mount for each separate `VOLUME`. The others keep their mounts. */
function assignVolumes({ volumes }: Revision, all: readonly ServiceNeeds[]): ServiceNeeds[] {
  const mounted = all.flatMap(({ service, mounts }) => [...volumeMounts(service.lrp), ...mounts]);
  const taken = new Set([...mounted.map(({ volume }) => volume), ...volumes.map(({ name }) => name)]);

  return all.map((needs) => {
    const { service, separate, mounts, getsNewInstances } = needs;
    if (separate === undefined || !getsNewInstances) return needs;
    // A volume stays mounted even if the image does not declare its path, as when a migration added it.
    const paths = [...separate, ...mounts.map(({ path }) => path)];
    return { ...needs, mounts: chooseMounts(service, paths, mounts, taken) };
  });
}

function haveSameMounts(before: readonly ServiceImage[], after: readonly ServiceImage[]): boolean {
  const text = (images: readonly ServiceImage[]) => JSON.stringify(images.map(({ mounts }) => mounts));
  return text(before) === text(after);
}

/** Finds the `VOLUME`s in which the new instances would not see the data that they have now. */
function findMissedData(
  comparing: Comparing,
  { service, declared = [] }: ServiceImage,
  adoptions: readonly Adoption[],
): MissedData[] {
  if (comparing.dataRollbacks?.includes(service.lrp.guid)) return [];
  return missedData(service, declared.map(plainDirectory), lrpBefore(comparing, service), adoptions);
}

/** Annotates a change with the mounts added for a new service's image, and the directories that will start empty. */
function explainChange(
  change: ServiceChange,
  mounts: readonly VolumeMount[] = [],
  missed: readonly MissedData[] = [],
): ServiceChange {
  const added = (change.action === 'create' ? mounts : []).map(({ path, volume }) => ({
    field: `mount ${path}`,
    after: `volume ${volume}, because the image declares a VOLUME there`,
  }));
  return {
    ...change,
    differences: [...change.differences, ...added],
    ...(missed.length > 0 && { startsWithout: missed.map(({ path }) => path) }),
  };
}

/** The LRP of the service as it runs, or as it ran before `skep down`. */
const lrpBefore = ({ state, current, target }: Comparing, { name, lrp }: ApplicationService) =>
  ownLrp(state, target.name, lrp.guid) ?? current?.services.find((one) => one.name === name)?.lrp;

/** Returns the directories whose data is deleted with the container. */
export function unkept(folders: readonly string[], lrp: DesiredLrpSpec | Sidecar): string[] {
  const carried = usesOf({ secrets: lrp.secrets, files: lrp.files }).map(pathOf);
  const paths = unmounted(folders, lrp).map((folder) => folder.replace(/\/+$/, ''));
  return [...new Set(paths)].filter((path) => !carried.includes(path)).sort();
}

async function askImage(
  context: ApiContext,
  revision: Revision,
  service: ApplicationService,
  signal: AbortSignal,
): Promise<Declared> {
  // Skips jobs, because nothing reads their leftover data and a volume would tie them to one cell.
  if (service.lrp.completes === 'must' || originalOf(service.lrp) !== undefined) return [];
  return (await findServiceImage(context, revision, service, signal)).volumes;
}

/** If a cell is running the service's image, only that cell is queried. */
export function findServiceImage(
  context: ApiContext,
  { digests }: Revision,
  { lrp }: ApplicationService,
  signal: AbortSignal,
) {
  const { state } = context.replica;
  const image = imageToRun({ image: lrp.image, imageDigest: digests[lrp.guid] });
  const runner = runningImages(state, lrp).find(([, running]) => running === image)?.[0];
  return findImage(context, image, runner ? [runner] : askable(context, state), signal);
}

/** Whether the directory has its own volume, either mounted or left over from an earlier mount. */
const hasOwnVolume = (
  { state, target }: Comparing,
  { service, mounts }: ServiceImage,
  path: string,
): boolean =>
  mounts.some((one) => one.path === path) ||
  volumeOf(state, { domain: target.name, name: `${unnamedVolumeOf(service.name, path)}.0` }) !== undefined;

/** Whether the cell stores the directory in the enclosing volume. A directory with its own volume keeps it. */
function staysInVolumeAbove(comparing: Comparing, image: ServiceImage, path: string): boolean {
  const { state, current, target } = comparing;
  const { name, lrp } = image.service;
  const mount = volumeAbove(lrp, path);
  if (mount === undefined || mount.readOnly === true) return false;
  if (hasOwnVolume(comparing, image, path) || hasDriver(comparing, mount.volume)) return false;

  // The data may have been stored there before the volume became shared. A new volume would hide it.
  const first = state.actual.get(lrp.guid)?.get(0)?.ordinary?.value;
  if (first?.imageData?.folders.some((one) => pathIn(one) === path && one.place !== 'container')) return true;
  if (first === undefined && isOnlyUser(current?.services ?? [], name, mount)) return true;

  return isOnlyUser(target.services, name, mount);
}

function hasDriver({ state, target }: Comparing, name: string): boolean {
  const volume =
    target.volumes.find((one) => one.name === name) ?? volumeOf(state, { domain: target.name, name });
  return volume?.driver !== undefined;
}

/** Whether only this service mounts the volume, and no two of its instances share it. */
function isOnlyUser(services: Revision['services'], name: string, mount: VolumeMount): boolean {
  const users = services.filter(({ lrp }) => volumeMounts(lrp).some(({ volume }) => volume === mount.volume));
  return users.length > 0 && users.every((one) => one.name === name && writesAlone(one.lrp, mount));
}

/** The service's existing mounts for image `VOLUME`s. They are kept even if no cell can be queried. */
function existingMounts(
  comparing: Comparing,
  service: ApplicationService,
  declared: Declared,
): VolumeMount[] {
  const { name, lrp } = service;
  const before = lrpBefore(comparing, service);
  if (before === undefined) return [];

  return volumeMounts(withoutSidecars(before)).filter(({ volume, path, each }) => {
    const hasGeneratedName = [volume, volume.replace(/-\d+$/, '')].includes(unnamedVolumeOf(name, path));
    const isMountedByFile = volumeMounts(lrp).some((mount) => mount.volume === volume && mount.each);
    if (each !== true || !hasGeneratedName || isMountedByFile) return false;

    // A mount that was removed from the file is kept only if the image declares it.
    const wasInFile = comparing.current?.volumes.some((one) => one.name === volume) === true;
    return unkept(wasInFile && declared ? declared : [path], lrp).includes(path);
  });
}

/**
 * Chooses a mount for each directory: the existing one, or a new volume with an unused name.
 * @param taken the application's volume names. New names are added to it
 */
function chooseMounts(
  { name, lrp }: ApplicationService,
  declared: readonly string[],
  existing: readonly VolumeMount[],
  taken: Set<string>,
): VolumeMount[] {
  const mounts: VolumeMount[] = [];
  for (const path of unkept(declared, lrp)) {
    let volume = unnamedVolumeOf(name, path);
    for (let number = 2; taken.has(volume); number++) volume = `${unnamedVolumeOf(name, path)}-${number}`;
    const mount = existing.find((one) => one.path === path) ?? { kind: 'volume', volume, each: true, path };

    // An image may declare too many paths, or one that cannot be mounted.
    if (!mountsSchema.safeParse([...(lrp.mounts ?? []), ...mounts, mount]).success) continue;
    taken.add(mount.volume);
    mounts.push(mount);
  }
  return mounts;
}

const lrpWithMounts = ({ service: { lrp }, mounts }: ServiceImage): DesiredLrpSpec =>
  mounts.length === 0 ? lrp : { ...lrp, mounts: [...(lrp.mounts ?? []), ...mounts] };

/** The revision with the mounts that Skep adds to its services. */
const withMounts = (revision: Revision, images: readonly ServiceImage[]): Revision => ({
  ...revision,
  services: images.map((image) =>
    image.mounts.length === 0 ? image.service : { ...image.service, lrp: lrpWithMounts(image) },
  ),
});

/** Warns about services that get new instances of an image whose `VOLUME`s no cell knows. */
function unknownImageWarnings(
  { target, pendingImages = [] }: Comparing,
  all: readonly ServiceNeeds[],
): string[] {
  const unknown = all
    .filter(({ getsNewInstances, declared }) => getsNewInstances && declared === undefined)
    .filter(
      ({ service: { lrp } }) =>
        !pendingImages.includes(imageToRun({ ...lrp, imageDigest: target.digests[lrp.guid] })),
    )
    .map(({ service }) => service.name);
  if (unknown.length === 0) return [];
  return [
    `cannot check which VOLUME paths the image for ${unknown.join(', ')} declares, because no host has reported having the image yet. Data in a VOLUME that is not listed under \`volumes\` may not be carried over when an instance is replaced`,
  ];
}

/** Warns about `VOLUME`s that will still have no volume after the deployment. */
function noVolumeWarnings(needs: ServiceNeeds): string[] {
  const paths = unkept(needs.separate ?? [], lrpWithMounts(needs));
  if (paths.length === 0) return [];
  return [
    `${needs.service.name} stores data in an anonymous volume at ${paths.join(', ')}, and will start without that data after an update or a move to another host. Back up the data, then list the path under \`volumes\``,
  ];
}
