/**
 * Compose keeps the data in a `VOLUME` of the image, also when the file mounts nothing there. So each such directory gets
 * the volume that it would get if the file listed it without a name, unless the cell stores it in the volume above.
 */

import type { Adoption } from '../../api/applications/adoption.ts';
import type { ApplicationService } from '../../model/application.ts';
import { unnamedVolumeOf } from '../../model/application-names.ts';
import type { Revision } from '../../model/application-record.ts';
import { capabilities } from '../../model/capabilities.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { type CellId } from '../../model/ids.ts';
import { pathIn, plainDirectory, volumeAbove, writesAlone } from '../../model/image-data.ts';
import { imageToRun } from '../../model/image-name.ts';
import { mountsSchema } from '../../model/mount.ts';
import { pathOf, usesOf } from '../../model/secret-use.ts';
import { type Sidecar } from '../../model/sidecar.ts';
import { withoutSidecars } from '../../model/sidecar-use.ts';
import { unmounted, volumeMounts } from '../../model/volume-use.ts';
import { hasOlderHost } from '../../store/core/older-hosts.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { ApiContext } from '../context.ts';
import { askable, runningImages } from '../images/images.ts';
import { type Comparing, compareServices, type ServiceChange } from './compare-services.ts';
import { hasJoined, missedData } from './joined.ts';
import { ownLrp } from './records.ts';

type VolumeMount = ReturnType<typeof volumeMounts>[number];
/** The `VOLUME`s of an image. Undefined: no cell that answered has it. */
type Declared = readonly string[] | undefined;

/** A cell has only a second for its answer, and data depends on it. */
const triesMax = 3;

interface Compared {
  /** With the mounts that the images ask for. */
  readonly target: Revision;
  readonly services: readonly ServiceChange[];
  readonly dataWarnings: readonly string[];
}

/** A new mount would delete what a container has there. So only a service whose instances start anew gets one. */
export async function compareKeepingData(
  context: ApiContext,
  comparing: Comparing,
  adoptions: readonly Adoption[],
  signal: AbortSignal,
): Promise<Compared> {
  const { target: wished } = comparing;
  const asked = await Promise.all(wished.services.map((one) => askImage(context, wished, one, signal)));
  const kept = wished.services.map((service, at) => keptMounts(comparing, service, asked[at]));
  const first = compareServices({ ...comparing, target: withMounts(wished, kept) });
  const isAnew = first.map(({ action, update }) => action === 'create' || update !== undefined);
  const declared = await Promise.all(
    wished.services.map(async (service, at): Promise<Declared> => {
      const had = kept[at] ?? [];
      const apart = asked[at]?.filter(
        (folder) => !staysBelow(comparing, service, plainDirectory(folder), had),
      );
      if (apart === undefined || !isAnew[at]) return apart;
      const joined: string[] = [];
      for (const path of unkept(apart, service.lrp).map(plainDirectory)) {
        if (hasOwn(comparing, service, path, had)) continue;
        if (await hasJoined(context, wished, service, path, signal)) joined.push(path);
      }
      return apart.filter((folder) => !joined.includes(plainDirectory(folder)));
    }),
  );
  const taken = new Set(
    [...wished.services.flatMap(({ lrp }) => volumeMounts(lrp)), ...kept.flat()].map(({ volume }) => volume),
  );
  for (const { name } of wished.volumes) taken.add(name);
  const mounts = wished.services.map((service, at) => {
    const [folders, had = []] = [declared[at], kept[at]];
    return folders && isAnew[at] ? mountsFor(service, folders, had, taken) : had;
  });
  const target = withMounts(wished, mounts);
  const isSame = JSON.stringify(mounts) === JSON.stringify(kept);
  const missed = wished.services.map((service, at) =>
    missedData(service, (asked[at] ?? []).map(plainDirectory), lrpBefore(comparing, service), adoptions),
  );
  const services = (isSame ? first : compareServices({ ...comparing, target })).map((change, at) => {
    const told = (change.action === 'create' ? (mounts[at] ?? []) : []).map(({ path, volume }) => ({
      field: `mount ${path}`,
      after: `volume ${volume}, because the image keeps data there`,
    }));
    const startsWithout = (missed[at] ?? []).map(({ path }) => path);
    return {
      ...change,
      differences: [...change.differences, ...told],
      ...(startsWithout.length > 0 && { startsWithout }),
    };
  });
  const dataWarnings = [
    ...missed.flat().map(({ warning }) => warning),
    ...warningsOf(target, declared, isAnew),
  ];
  return { target, services, dataWarnings };
}

const lrpBefore = ({ state, current, target }: Comparing, { name, lrp }: ApplicationService) =>
  ownLrp(state, target.name, lrp.guid) ?? current?.services.find((one) => one.name === name)?.lrp;

/** Those of the directories whose data goes with the container. */
export function unkept(folders: readonly string[], lrp: DesiredLrpSpec | Sidecar): string[] {
  const carried = usesOf({ secrets: lrp.secrets, files: lrp.files }).map(pathOf);
  const paths = unmounted(folders, lrp).map((folder) => folder.replace(/\/+$/, ''));
  return [...new Set(paths)].filter((path) => !carried.includes(path)).sort();
}

async function askImage(
  context: ApiContext,
  { digests }: Revision,
  { lrp }: ApplicationService,
  signal: AbortSignal,
): Promise<Declared> {
  // Nothing reads what a job leaves there, and a volume would tie it to one cell.
  if (lrp.completes === 'must') return [];
  const { state } = context.replica;
  const image = imageToRun({ image: lrp.image, imageDigest: digests[lrp.guid] });
  const runner = runningImages(state, lrp).find(([, running]) => running === image)?.[0];
  return await declaredBy(context, image, runner ? [runner] : askable(context, state), signal);
}

export async function declaredBy(
  context: ApiContext,
  image: string,
  cells: readonly CellId[],
  signal: AbortSignal,
): Promise<Declared> {
  if (context.images === undefined) return [];
  let silent = cells;
  for (let tries = 0; tries < triesMax && silent.length > 0; tries++) {
    const held = await context.images.held(silent, image, signal);
    const found = [...held.values()].filter((one) => one !== undefined);
    if (found.length > 0) return found.flatMap(({ volumes }) => volumes);
    silent = silent.filter((cellId) => !held.has(cellId));
  }
  return undefined;
}

const hasOwn = (
  { state, target }: Comparing,
  { name }: ApplicationService,
  path: string,
  kept: readonly VolumeMount[],
): boolean =>
  kept.some((one) => one.path === path) ||
  volumeOf(state, { domain: target.name, name: `${unnamedVolumeOf(name, path)}.0` }) !== undefined;

/** Whether the cell stores the directory in the volume above it. One that has a volume of its own keeps that. */
function staysBelow(
  comparing: Comparing,
  service: ApplicationService,
  path: string,
  kept: readonly VolumeMount[],
): boolean {
  const { state, current, target } = comparing;
  const { name, lrp } = service;
  const mount = volumeAbove(lrp, path);
  const record = (volume: string) => volumeOf(state, { domain: target.name, name: volume });
  if (mount === undefined || mount.readOnly === true || hasOwn(comparing, service, path, kept)) return false;
  if ((target.volumes.find((one) => one.name === mount.volume) ?? record(mount.volume))?.driver) return false;
  const isAlone = (services: Revision['services']): boolean => {
    const users = services.filter((one) =>
      volumeMounts(one.lrp).some(({ volume }) => volume === mount.volume),
    );
    return users.length > 0 && users.every((one) => one.name === name && writesAlone(one.lrp, mount));
  };
  // It may have joined before others came to share the volume. A new volume would hide that data.
  const first = state.actual.get(lrp.guid)?.get(0)?.ordinary?.value;
  if (first?.imageData?.folders.some((one) => pathIn(one) === path && one.place !== 'container')) return true;
  if (first === undefined && isAlone(current?.services ?? [])) return true;
  return isAlone(target.services) && !hasOlderHost(state, capabilities.imageData);
}

/** The mounts that the service has for its image so far. They stay, even if no cell can be asked now. */
function keptMounts(comparing: Comparing, service: ApplicationService, declared: Declared): VolumeMount[] {
  const [{ current }, { name, lrp }] = [comparing, service];
  const before = lrpBefore(comparing, service);
  return (before ? volumeMounts(withoutSidecars(before)) : []).filter(({ volume, path, each }) => {
    const isNamedSo = [volume, volume.replace(/-\d+$/, '')].includes(unnamedVolumeOf(name, path));
    const isMoved = volumeMounts(lrp).some((mount) => mount.volume === volume && mount.each);
    const wasInFile = current?.volumes.some((one) => one.name === volume) === true;
    const wanted = unkept(wasInFile && declared ? declared : [path], lrp);
    return each === true && isNamedSo && !isMoved && wanted.includes(path);
  });
}

/** @param taken the names of the application's volumes. It gets the new ones */
function mountsFor(
  { name, lrp }: ApplicationService,
  declared: readonly string[],
  kept: readonly VolumeMount[],
  taken: Set<string>,
): VolumeMount[] {
  const mounts: VolumeMount[] = [];
  for (const path of unkept(declared, lrp)) {
    let volume = unnamedVolumeOf(name, path);
    for (let number = 2; taken.has(volume); number++) volume = `${unnamedVolumeOf(name, path)}-${number}`;
    const mount = kept.find((one) => one.path === path) ?? { kind: 'volume', volume, each: true, path };
    // An image may name a path that cannot be mounted, or too many.
    if (!mountsSchema.safeParse([...(lrp.mounts ?? []), ...mounts, mount]).success) continue;
    taken.add(mount.volume);
    mounts.push(mount);
  }
  return mounts;
}

const withMounts = (revision: Revision, mounts: readonly (readonly VolumeMount[])[]): Revision => ({
  ...revision,
  services: revision.services.map((service, at) => {
    const { lrp } = service;
    const more = mounts[at] ?? [];
    return more.length === 0
      ? service
      : { ...service, lrp: { ...lrp, mounts: [...(lrp.mounts ?? []), ...more] } };
  }),
});

function warningsOf(
  { services }: Revision,
  declared: readonly Declared[],
  isAnew: readonly boolean[],
): string[] {
  const unknown = services
    .filter((_, at) => isAnew[at] && declared[at] === undefined)
    .map(({ name }) => name);
  const atStake = services.flatMap(({ name, lrp }, at) => {
    const folders = unkept(declared[at] ?? [], lrp);
    return folders.length === 0
      ? []
      : `${name} keeps data in ${folders.join(', ')} without a volume, and starts without it after an update or on another cell. Save that data, then list the directory under \`volumes\``;
  });
  if (unknown.length === 0) return atStake;
  return [
    `Skep cannot see the VOLUMEs of the image of ${unknown.join(', ')}: no cell that answered has it yet. Data in a VOLUME that the file does not list under \`volumes\` may stay behind when an instance is replaced`,
    ...atStake,
  ];
}
