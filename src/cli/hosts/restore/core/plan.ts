/** Maps old hosts to their replacements and decides where each volume and image goes. */

import type { RecoveryView, VolumeOrder } from '../../../../api/recovery/recovery-routes.ts';
import { SkepError } from '../../../../base/core/errors.ts';
import { formatBytes, someOf } from '../../../../base/core/text.ts';
import { hostIn, meets, parseConstraint, withHeirs } from '../../../../model/constraint.ts';
import { defaultDomain } from '../../../../model/defaults.ts';
import type { CellId } from '../../../../model/ids.ts';
import { fullImageName, isExact } from '../../../../model/image-name.ts';
import { type Heirs, heirOf, type Move } from '../../../../model/recovery.ts';
import { volumeText } from '../../../../model/volume-use.ts';
import { homesOf, planDirectories, type SavedDirectory } from './directories.ts';
import type { Saved, SavedVolume, SavedWork } from './saved.ts';

/** Disk space reserved for Skep, Docker and registry images. */
const reserveBytes = 1_024 ** 3;
/** The same number of copies as a push. Other hosts copy the image from these, but only if it is pinned to a digest. */
const imageCopies = 2;

export interface NewHost {
  readonly name: string;
  readonly destination: string;
  readonly arch: string;
  readonly isServer: boolean;
  readonly freeBytes: number;
  /** The directory backup targets that exist on this host. */
  readonly folders: readonly string[];
}

export interface VolumePlan extends Omit<SavedVolume, 'home'> {
  readonly oldHome: string | undefined;
  /** The destination host, or undefined if the volume has no backup. */
  readonly home: string | undefined;
  /** Only `waiting` volumes get a restore request. An earlier run handled the rest. */
  readonly state: RecoveryView['volumes'][number]['state'] | 'empty';
}

/** A workload that cannot run on any new host. */
export interface Misfit {
  readonly work: string;
  /** A placement constraint, such as `node.hostname == db1`. */
  readonly rule: string;
  /** The old host that `--map` would need to replace, or undefined if mapping would not help. */
  readonly oldHost: string | undefined;
}

export interface RestorePlan {
  readonly move: Move;
  /** Volumes, under their new names. */
  readonly volumes: readonly VolumePlan[];
  readonly images: readonly { readonly image: Saved['images'][number]; readonly hosts: readonly NewHost[] }[];
  /** Empty in a drill, whose containers have no bind mounts. */
  readonly directories: readonly { readonly directory: SavedDirectory; readonly host: NewHost }[];
  readonly misfits: readonly Misfit[];
  /** Workloads whose constraints now refer to a different host. */
  readonly remapped: readonly string[];
}

export interface PlanInput {
  readonly saved: Saved;
  readonly hosts: readonly NewHost[];
  /** `--map` pairs: an old host's name and its replacement, as typed by the user. */
  readonly maps: readonly (readonly [string, string])[];
  readonly isDrill: boolean;
  /** The progress of an interrupted run. */
  readonly begun: Pick<RecoveryView, 'recovery' | 'volumes'> | undefined;
}

/** @throws SkepError if the backup cannot be restored on these hosts */
export function planRestore(input: PlanInput): RestorePlan {
  const { saved, hosts } = input;
  const move = { ...moveOf(saved, heirsOf(input)), ...(input.isDrill && { drillOf: saved.clusterId }) };
  const fits = (work: SavedWork) => (host: NewHost) => unmetRule(saved, move, work, host) === undefined;
  const free = new Map(hosts.map((host) => [host, host.freeBytes - reserveBytes]));
  const images = planImages(input, free);
  const volumes = planVolumes(input, move, fits, free);
  const directories = input.isDrill
    ? []
    : planDirectories(saved, { hosts, heirs: move.heirs, volumes, fits });
  return {
    move: directories.length === 0 ? move : { ...move, homes: homesOf(directories) },
    images,
    volumes,
    directories,
    misfits: saved.work.filter((work) => !hosts.some(fits(work))).map((work) => misfitOf(input, move, work)),
    remapped: saved.work
      .filter(({ constraints }) => constraints.some((text) => withHeirs(text, move.heirs) !== text))
      .map(({ name }) => name),
  };
}

/** A new host replaces the old host of the same name, unless `--map` overrides this. */
function heirsOf({ saved, hosts, maps, begun }: PlanInput): Heirs {
  const oldNames = saved.hosts.map(({ name }) => name);
  const chosen = maps.map(([old, typed]) => {
    const heir = hosts.find(
      ({ name, destination }) => [name, destination].includes(typed) || destination.endsWith(`@${typed}`),
    );
    if (!oldNames.includes(old)) throw wrongMap(`host ${old} not found in the backup`, oldNames);
    if (heir !== undefined) return [old, heir.name];
    throw wrongMap(
      `${typed} is not one of the new hosts`,
      hosts.map(({ name }) => name),
    );
  });
  const namesakes = hosts.filter(({ name }) => oldNames.includes(name)).map(({ name }) => [name, name]);
  const heirs = begun?.recovery?.heirs ?? (Object.fromEntries([...namesakes, ...chosen]) as Heirs);
  if (chosen.every(([old, name]) => heirOf(heirs, old) === name)) return heirs;
  throw new SkepError(
    'InvalidStateTransition',
    '--map cannot be changed after the cluster state has been restored',
    {
      field: '--map',
      hint: "remove --map. After the restore, edit the placement constraints in your Compose files, or set host labels with 'skep host label'",
    },
  );
}

const wrongMap = (message: string, names: readonly string[]): SkepError =>
  new SkepError('InvalidRequest', `--map: ${message}`, {
    field: '--map',
    hint: `available hosts: ${someOf(names, 50)}`,
  });

function moveOf(saved: Saved, heirs: Heirs): Move {
  const { hosts, volumes } = saved;
  const labels: Record<string, Record<string, string>> = {};
  for (const host of hosts) {
    const heir = heirOf(heirs, host.name);
    if (heir !== undefined && Object.keys(host.labels).length > 0)
      labels[heir] = { ...host.labels, ...labels[heir] };
  }
  const renames: Record<string, string> = {};
  const taken = new Set(volumes.map(volumeText));
  for (const volume of volumes) {
    const { domain, name, home = '', isOfHost } = volume;
    const heir = isOfHost ? heirOf(heirs, home) : undefined;
    const next = { domain, name: `${name.slice(0, -home.length)}${heir}` };
    if (heir === undefined || taken.has(volumeText(next))) continue;
    taken.add(volumeText(next));
    renames[volumeText(volume)] = next.name;
  }
  return { heirs, labels, renames, backup: summaryOf(saved), revoked: saved.revoked };
}

function summaryOf({ snapshot: id, at, volumes, images }: Saved): Move['backup'] {
  if (id === undefined) return undefined;
  const bytes = images.reduce((sum, image) => sum + image.bytes, bytesOf(volumes));
  const times = volumes.flatMap(({ data }) => ('backup' in data ? data.backup.at : []));
  const oldestAt = Math.min(at, ...times);
  return { id, at, oldestAt, volumes: times.length, images: images.length, bytes, gaps: [] };
}

const platformOf = ({ arch }: NewHost): string => `linux/${arch}`;

/** Returns the first requirement the host does not meet, or undefined if the workload can run there. */
function unmetRule(
  saved: Saved,
  { heirs, labels }: Move,
  work: SavedWork,
  host: NewHost,
): string | undefined {
  const { name, arch, isServer } = host;
  const cell = { cellId: name, os: 'linux', arch, isServer, labels: labels[name as CellId] ?? {} };
  const names = work.images.map(fullImageName);
  const own = saved.images.filter((image) => image.names.some((one) => names.includes(fullImageName(one))));
  const foreign = own.find(({ platform }) => platform !== platformOf(host));
  if (foreign !== undefined) return `a ${foreign.platform} host`;
  if ((work.arch ?? arch) !== arch) return `a linux/${work.arch} host`;
  const constraint = work.constraints.find((text) => {
    const parsed = parseConstraint(withHeirs(text, heirs));
    return parsed !== undefined && !meets(cell, parsed);
  });
  // Tags lived in the old hosts' settings, so no new host has them.
  return constraint ?? (work.tags.length > 0 ? `the placement tag ${work.tags[0]}` : undefined);
}

function misfitOf({ saved, hosts }: PlanInput, move: Move, work: SavedWork): Misfit {
  const rule = hosts.map((host) => unmetRule(saved, move, work, host)).find(Boolean) ?? '';
  const constraint = parseConstraint(rule);
  const isMappable =
    constraint && (hostIn(constraint) !== undefined || constraint.attribute.includes('.labels.'));
  const old = saved.hosts.find(
    ({ name, labels }) =>
      isMappable && constraint.isEqual && meets({ cellId: name, os: '', arch: '', labels }, constraint),
  );
  return { work: work.name, rule, oldHost: old?.name };
}

type Free = Map<NewHost, number>;

const reaches = ({ folders }: NewHost, { target }: { readonly target: string }): boolean =>
  !target.startsWith('/') || folders.includes(target);

function planImages({ saved, hosts, begun }: PlanInput, free: Free): RestorePlan['images'] {
  return saved.images.map((image) => {
    const able = hosts.filter((host) => platformOf(host) === image.platform && reaches(host, image.from));
    const name = image.names[0]?.replace(/@.*/, '');
    if (able.length === 0)
      throw new SkepError(
        'InvalidStateTransition',
        `image ${name} is built for ${image.platform} and cannot be loaded on any of the new hosts`,
        {
          hint: `specify at least one ${image.platform} host that can access the backup target. Nothing was changed`,
        },
      );
    // Reserve space on every cell that may need the image. Skip this when resuming, to avoid counting a loaded image
    // twice.
    if (begun === undefined) for (const host of able) free.set(host, (free.get(host) ?? 0) - image.bytes);
    return { image, hosts: image.names.every(isExact) ? able.slice(0, imageCopies) : able };
  });
}

/** Groups volumes that are mounted together and must share a host. */
function groupsOf({ volumes, work }: Saved): SavedVolume[][] {
  const groups = new Map(volumes.map((volume) => [volumeText(volume), [volume]]));
  for (const together of work.flatMap((one) => one.volumes)) {
    const joined = [...new Set(together.flatMap((name) => groups.get(name) ?? []))];
    for (const volume of joined) groups.set(volumeText(volume), joined);
  }
  return [...new Set(groups.values())];
}

const bytesOf = (volumes: readonly Pick<SavedVolume, 'data'>[]): number =>
  volumes.reduce((sum, { data }) => sum + ('backup' in data ? data.backup.bytes : 0), 0);

/** An application's volumes are synced and backed up from one instant only while they share a host. */
const wasBeside = ({ domain, home }: SavedVolume, other: VolumePlan): boolean =>
  domain !== defaultDomain && domain === other.domain && home === other.oldHome;

/** Places the largest groups first, since they fit on the fewest hosts. */
function planVolumes(
  { saved, hosts, begun }: PlanInput,
  { heirs, renames }: Move,
  fits: (work: SavedWork) => (host: NewHost) => boolean,
  free: Free,
): VolumePlan[] {
  const renamed = (one: SavedVolume): SavedVolume => ({ ...one, name: renames[volumeText(one)] ?? one.name });
  const known = new Map(begun?.volumes.map((one) => [one.volume, one]));
  const counts = new Map(hosts.map((host) => [host, 0]));
  const plans: VolumePlan[] = [];
  for (const group of groupsOf(saved).sort((a, b) => bytesOf(b) - bytesOf(a))) {
    const names = group.map(volumeText);
    const all = group.map(renamed);
    const open = all.filter((one) => begun === undefined || known.get(volumeText(one))?.state === 'waiting');
    const users = saved.work.filter(({ volumes }) => volumes.flat().some((name) => names.includes(name)));
    const heir = heirOf(heirs, group[0]?.home);
    const bound =
      all.map((one) => known.get(volumeText(one))?.home).find(Boolean) ??
      (group[0]?.isOfHost ? heir : undefined);
    const able = hosts.filter(
      (host) =>
        (bound ?? host.name) === host.name &&
        open.every(({ data }) => !('from' in data) || reaches(host, data.from)),
    );
    const fitting = able.filter((host) => users.every((work) => fits(work)(host)));
    const beside = plans.find((plan) => plan.home && group.some((one) => wasBeside(one, plan)))?.home;
    const ranked = (fitting.length > 0 ? fitting : able).toSorted(
      (a, b) =>
        Number(b.name === beside) - Number(a.name === beside) ||
        Number(b.name === heir) - Number(a.name === heir) ||
        (counts.get(a) ?? 0) - (counts.get(b) ?? 0) ||
        (free.get(b) ?? 0) - (free.get(a) ?? 0),
    );
    const home = open.some(({ data }) => 'backup' in data) ? takeRoom(ranked, open, free) : undefined;
    if (home !== undefined) counts.set(home, (counts.get(home) ?? 0) + 1);
    for (const one of all) {
      const now = known.get(volumeText(one));
      const old = { ...one, oldHome: one.home };
      if (open.includes(one))
        plans.push({ ...old, state: 'waiting', home: 'backup' in one.data ? home?.name : undefined });
      else if (now !== undefined)
        plans.push({ ...old, state: now.beganEmpty ? 'empty' : now.state, home: now.home });
    }
  }
  return plans.sort((a, b) => (volumeText(a) < volumeText(b) ? -1 : 1));
}

/** @param hosts candidates in order of preference */
function takeRoom(hosts: readonly NewHost[], volumes: readonly SavedVolume[], free: Free): NewHost {
  const bytes = bytesOf(volumes);
  const names = someOf(volumes.map(volumeText), 5);
  const home = hosts.find((host) => (free.get(host) ?? 0) >= bytes);
  if (home !== undefined) {
    free.set(home, (free.get(home) ?? 0) - bytes);
    return home;
  }
  if (hosts.length === 0)
    throw new SkepError('InvalidStateTransition', `none of these hosts can store ${names}`, {
      hint: 'specify all hosts that are part of the restore. If the backup target is a directory, mount it on each host',
    });
  const left = hosts.map((host) => `${host.name} has ${formatBytes(Math.max(0, free.get(host) ?? 0))}`);
  throw new SkepError(
    'InsufficientResources',
    `restoring ${names} requires ${formatBytes(bytes)}, but no host has enough free space: ${someOf(left, 5)}`,
    {
      hint: `Skep reserves ${formatBytes(reserveBytes)} of disk space. Mount a larger disk at /var/lib/skep, or add more hosts. Nothing was changed`,
    },
  );
}

export const ordersOf = ({ volumes }: RestorePlan): VolumeOrder[] =>
  volumes.flatMap(({ domain, name, home, data, state }) =>
    state === 'waiting' && 'backup' in data && home !== undefined
      ? { domain, name, cell: home as CellId, ...data, skipped: data.skipped?.map(({ id }) => id) }
      : [],
  );
