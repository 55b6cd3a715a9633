/** Extracts the information for a restore plan from a store backup. */

import { z } from 'zod';
import { appendTo } from '../../../base/core/collections.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { readJson } from '../../../base/core/read-json.ts';
import { splitPort, withPort } from '../../../model/address.ts';
import { certificateSchema, userSchema } from '../../../model/auth.ts';
import { cellLabels } from '../../../model/cell-labels.ts';
import { type DesiredLrp, wantedIndexes } from '../../../model/desired-lrp.ts';
import { boundDirectory, isWithin, systemPath } from '../../../model/host-mounts.ts';
import { fullImageName, imagesToRun } from '../../../model/image-name.ts';
import { currentFormat } from '../../../model/release.ts';
import { revokedAmong, type SavedRevocation } from '../../../model/saved-revocations.ts';
import type { Schedule } from '../../../model/schedule.ts';
import type { Volume } from '../../../model/volume.ts';
import { allMounts, type Mounting, volumesOf, volumeText } from '../../../model/volume-use.ts';
import { pushedSchema } from '../../../server/images/pushed.ts';
import { DrillRecords } from '../../../server/recovery/core/drill-records.ts';
import {
  type BackupFile,
  readBackup,
  type VerifiedBackup,
  verifyBackup,
} from '../../../store/backup-file.ts';
import { decode } from '../../../store/core/codec.ts';
import {
  caSetKey,
  certificatePrefix,
  parseKey,
  pushedImagePrefix,
  sealedPrefix,
  userPrefix,
} from '../../../store/core/keys.ts';
import type { Kind, RecordOf } from '../../../store/core/kinds.ts';
import { hadData } from '../../../store/core/new-hosts.ts';
import { revertedSettings } from '../../../wording/volumes/backup-text.ts';
import type { Saved, SavedWork } from '../../hosts/restore/core/saved.ts';

export class SavedRecords {
  readonly file: BackupFile;
  readonly #byKind = new Map<string, string[]>();
  /** The values that the replica does not read, by key. */
  readonly #others = new Map<string, string>();

  private constructor(file: BackupFile) {
    this.file = file;
  }

  /** @throws SkepError when the file is damaged, or this release cannot read all of it */
  static async read(path: string, signal: AbortSignal): Promise<SavedRecords> {
    const file = await verifyBackup(path, signal);
    await refuseUnreadable(file);
    const records = new SavedRecords(file);
    for await (const portion of readBackup(file))
      for (const { key, value } of portion) records.#add(key, value);
    if (records.#others.has(caSetKey)) return records;
    throw new SkepError(
      'InvalidRequest',
      'this backup is from a cluster without TLS, but new hosts use TLS',
      {
        hint: 'restore the backup manually on a host with "insecure: true": skep backup restore FILE',
      },
    );
  }

  #add(key: string, value: string): void {
    const kind = parseKey(key)?.kind;
    if (kind === undefined) {
      if (
        [caSetKey, userPrefix, certificatePrefix, pushedImagePrefix, sealedPrefix].some((one) =>
          key.startsWith(one),
        )
      )
        this.#others.set(key, value);
    } else if (kind !== 'event' && (kind !== 'actual' || value.includes('"imageData"'))) {
      appendTo(this.#byKind, kind, value);
    }
  }

  all<K extends Kind>(kind: K): RecordOf<K>[] {
    return (this.#byKind.get(kind) ?? []).flatMap((text) => {
      const record = decode(kind, text);
      return record.ok ? [record.value] : [];
    });
  }

  below(prefix: string): string[] {
    return [...this.#others].flatMap(([key, value]) => (key.startsWith(prefix) ? value : []));
  }

  sealed(key: string): string | undefined {
    return this.#others.get(key);
  }
}

const formatSchema = z.object({ v: z.number() });

async function hasLaterRecord(file: BackupFile): Promise<boolean> {
  for await (const portion of readBackup(file))
    if (portion.some(({ value }) => (readJson(formatSchema, value)?.v ?? 0) > currentFormat)) return true;
  return false;
}

async function refuseUnreadable(file: VerifiedBackup): Promise<void> {
  const { corrupt, header } = file;
  const [first] = corrupt;
  if (first === undefined) return;
  if (await hasLaterRecord(file))
    throw new SkepError(
      'InvalidRequest',
      `this backup was created by a newer Skep version: ${header.version}`,
      {
        hint: 'use that Skep version or a later one',
      },
    );
  throw new SkepError(
    'InvalidRequest',
    `the backup contains an unreadable record: ${first.key} (${first.reason})`,
    {
      hint: 'choose another backup, or restore this one manually: skep backup restore --skip-corrupt',
    },
  );
}

const liveLrps = (records: SavedRecords): DesiredLrp[] =>
  records.all('desired').filter(({ removedAt, rehearsal }) => (removedAt ?? rehearsal) === undefined);

/** Returns volumes that contained data, excluding rehearsal copies. */
export function volumesIn(records: SavedRecords): (Volume & { readonly isOfHost: boolean })[] {
  const rehearsals = records.all('rehearsal').map(({ name }) => name);
  const ofHosts = new Set(
    liveLrps(records)
      .filter(({ everyCell }) => everyCell === true)
      .flatMap((lrp) => instanceVolumes(lrp).flat()),
  );
  return records
    .all('volume')
    .filter((volume) => hadData(volume) && !rehearsals.includes(volume.domain))
    .map((one) => ({ ...one, isOfHost: ofHosts.has(volumeText(one)) && one.name.endsWith(`.${one.home}`) }));
}

const mounted = (work: Mounting, index: number, cellId?: string | null): string[] =>
  volumesOf(work, { index, cellId: cellId ?? undefined }).map(volumeText);

function instanceVolumes(lrp: DesiredLrp): string[][] {
  const indexes = allMounts(lrp).length === 0 ? [] : [...new Set([0, ...wantedIndexes(lrp)])];
  return indexes.map((index) => mounted(lrp, index, lrp.cells?.[index]));
}

function workOfLrp(lrp: DesiredLrp): SavedWork {
  const { constraints = [], tags, arch } = lrp.placement;
  return { name: lrp.guid, constraints, tags, arch, images: imagesToRun(lrp), volumes: instanceVolumes(lrp) };
}

function workOfSchedule({ name, job }: Schedule, lrps: readonly DesiredLrp[]): SavedWork[] {
  if (job.kind === 'in') return [];
  const service = job.kind === 'like' ? lrps.find(({ guid }) => guid === job.service) : undefined;
  const own = job.kind === 'like' ? job.change : job.task;
  const { constraints = [], tags = [], arch } = own.placement ?? {};
  const domain = job.kind === 'image' ? job.task.domain : (service?.domain ?? '');
  const volumes = [mounted({ domain, mounts: own.mounts ?? undefined }, 0)];
  const images = job.kind === 'image' ? [job.task.image] : [];
  return [{ name: `schedule ${name}`, constraints, tags, arch, images, volumes }];
}

function hostsIn(records: SavedRecords): Saved['hosts'] {
  const [presences, specs] = [records.all('presence'), records.all('cellSpec')];
  const names = [
    ...presences.map(({ cellId }) => cellId),
    ...records.all('server').map(({ server }) => server),
    ...records.all('roster').flatMap(({ cells }) => Object.keys(cells)),
  ];
  return [...new Set(names)].sort().map((name) => {
    const isIts = ({ cellId }: { cellId: string }): boolean => cellId === name;
    return { name, labels: cellLabels(presences.find(isIts) ?? {}, specs.find(isIts)) };
  });
}

/** Uses mesh endpoints, since an old server's mesh address may now belong to a new host. */
export function serversIn(records: SavedRecords): string[] {
  const mesh = records.all('meshHost');
  return records.all('server').flatMap(({ server, apiAddress }) => {
    if (mesh.length === 0) return apiAddress;
    const outer = splitPort(mesh.find(({ name }) => name === server)?.endpoint ?? '');
    const inner = splitPort(apiAddress);
    return outer && inner ? withPort(outer.host, inner.port) : [];
  });
}

function uncoveredIn(
  records: SavedRecords,
  lrps: readonly DesiredLrp[],
  saved: Saved['directories'],
): string[] {
  const folders = lrps.flatMap((lrp) =>
    allMounts(lrp).flatMap((mount) =>
      mount.kind === 'host' &&
      !systemPath.test(mount.source) &&
      !saved?.some(({ path }) => isWithin(mount.source, path))
        ? `host directory ${mount.source}, mounted by ${lrp.guid}`
        : [],
    ),
  );
  const bound = records.all('volume').flatMap((volume) => {
    const folder = boundDirectory(volume);
    return folder ? `host directory ${folder.source}, used by volume ${volumeText(volume)}` : [];
  });
  const unmounted = records
    .all('actual')
    .flatMap(({ guid, imageData }) =>
      (imageData?.folders ?? []).flatMap(({ path, place }) =>
        place === 'volume' ? [] : `${guid}'s anonymous volume at ${path}`,
      ),
    );
  return [...new Set([...folders, ...bound, ...unmounted])];
}

/** Returns pushed images that the workloads need but the backup does not restore. */
export function lostImagesOf(
  records: SavedRecords,
  work: readonly SavedWork[],
  back: Saved['images'],
): string[] {
  const pushed = new Set(
    records.below(pushedImagePrefix).flatMap((text) => {
      const one = readJson(pushedSchema, text);
      return one ? [one.image, `${one.image}@${one.id}`].map(fullImageName) : [];
    }),
  );
  for (const name of back.flatMap(({ names }) => names)) pushed.delete(fullImageName(name));
  const lost = work.flatMap(({ images }) => images).filter((image) => pushed.has(fullImageName(image)));
  return [...new Set(lost.map((image) => image.replace(/@.*/, '')))];
}

function drillLacksIn(records: SavedRecords, lrps: readonly DesiredLrp[]): string[] {
  const drill = new DrillRecords({ volumes: records.all('volume'), rehearsals: [], routes: [] });
  return lrps.flatMap((lrp) => {
    const lacks = new Set<string>();
    drill.lrp(lrp, (what) => lacks.add(what));
    return lacks.size === 0 ? [] : `${lrp.guid} runs without ${[...lacks].join(', ')}`;
  });
}

export function factsIn(
  records: SavedRecords,
  now: number,
  {
    directories,
    revocations = [],
  }: Pick<Saved, 'directories'> & { revocations?: SavedRevocation[] | undefined } = {},
) {
  const certificates = records
    .below(certificatePrefix)
    .flatMap((text) => readJson(certificateSchema, text) ?? []);
  const revoked = revokedAmong(certificates, revocations, now);
  const lrps = liveLrps(records);
  const users = records.below(userPrefix).flatMap((text) => readJson(userSchema, text) ?? []);
  return {
    clusterId: records.file.header.clusterId,
    at: records.file.header.at,
    hosts: hostsIn(records),
    servers: serversIn(records),
    meshRange: records.all('meshHost')[0]?.range,
    revoked,
    users: users
      .filter(({ name }) => !revoked.users.includes(name))
      .filter(({ expiresAt, renews }) => renews === true || expiresAt > now)
      .map(({ name, role, application }) => `${name} (${role}${application ? ` for ${application}` : ''})`),
    work: [...lrps.map(workOfLrp), ...records.all('schedule').flatMap((one) => workOfSchedule(one, lrps))],
    uncovered: uncoveredIn(records, lrps, directories),
    drillLacks: drillLacksIn(records, lrps),
    siteNames: [...new Set(records.all('route').flatMap(({ host }) => host || []))],
    edgeHosts: records.all('edgeSettings')[0]?.hosts ?? [],
    publicAddresses: records.all('publicAddresses').flatMap(({ all }) => all.map(({ address }) => address)),
    revertedSettings: records.all('clusterBackup').length === 0 ? revertedSettings(volumesIn(records)) : [],
    follows: records.all('follow').map(({ name }) => name),
  } satisfies Partial<Saved>;
}
