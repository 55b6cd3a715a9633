/**
 * A volume holds data that outlives its containers. Its data lies on one cell, its home. Other sets of its data may lie
 * on any cell: a standby copy, a snapshot, an old copy. The record names the active copy.
 */

import { z } from 'zod';
import { hostnamesSchema } from './hostname.ts';
import { cellIdSchema, domainNameSchema } from './ids.ts';
import { restoredDataSchema, suspendedBackupSchema, volumeBackupSchema } from './volume-backup.ts';
import { disarmed, failoverSchema } from './volume-failover.ts';
import { fingerprintSchema } from './volume-fingerprint.ts';
import { jobEndSchema, volumeJobSchema } from './volume-job.ts';
import { fallbackSchema, mirrorSchema, pairedFollower, withoutFollowers } from './volume-mirror.ts';
import { baselineSchema, spareSchema, standbySchema } from './volume-standby.ts';

/** Servers and cells say that they know volumes. An older one would start an instance without its data. */
export const volumeRecords = 'volumes';

/** As in Docker. It becomes a part of store keys. */
export const volumeNameSchema = z
  .string()
  .max(255, 'must be at most 255 characters')
  .regex(
    /^[a-zA-Z0-9][a-zA-Z0-9._-]*$/,
    'may only contain letters, digits, ".", "_" and "-", and must start with a letter or digit',
  );

/** Drawn at random. It becomes the name of a directory. */
export const drawnIdSchema = z.string().regex(/^[a-zA-Z0-9][a-zA-Z0-9-]{0,63}$/);
const epochSchema = z.number().int().min(1);

/** A volume that every cell mounts by itself, such as NFS. It has no home, no copies and no backups. */
export const volumeDriverSchema = z.strictObject({
  /** `local`, or a driver that is installed in the engine. */
  name: z.string().regex(/^[a-zA-Z0-9][\w.:/-]{0,127}$/, 'is not a valid volume driver name'),
  /** Options of the driver, such as `type`, `o` and `device`. */
  options: z.record(z.string().min(1).max(128), z.string().max(4_096)).default({}),
});

/** Periods whose writes the data lacks, because it went back to an earlier state. `from` 0: that time is unknown. */
const gapsSchema = z.array(z.object({ from: z.number(), until: z.number() }));
const gapsMax = 4;

/** A complete set of a volume's data that does not count now. */
export const dataSetSchema = z.object({
  id: drawnIdSchema,
  /** `standby`: a copy for a takeover. `snapshot`: the time before an update. `aside`: an old copy, kept until a user deletes it. */
  kind: z.enum(['standby', 'snapshot', 'aside']),
  cellId: cellIdSchema,
  /** The epoch in which it was written. */
  epoch: epochSchema,
  /** It holds every write before this time, in ms since 1970. */
  at: z.number(),
  bytes: z.number().optional(),
  /** A snapshot holds the data as definition `from` of this LRP left it, before definition `to` touched it. */
  before: z
    .object({
      lrp: z.string(),
      lrpEpoch: z.string(),
      from: z.number().int(),
      to: z.number().int(),
      update: z.string().optional(),
    })
    .optional(),
  /** Of a standby copy: where the next copy may continue. */
  baseline: baselineSchema.optional(),
  /** Shared by the standby copies that one sync made for an application's recovery group. */
  recoveryGroup: z.string().optional(),
  /** What the copy contained at its sync, or else at its first check. */
  fingerprint: fingerprintSchema.optional(),
  /** Why the copy failed its last check. */
  damage: z.string().optional(),
  /** For an old copy that used to be a standby copy: why it was retained. */
  retainedFor: z.enum(['emptied', 'damaged', 'takeover']).optional(),
  /** `true`: its cell was lost in a takeover, and the event log has not told of its return. */
  isAwaited: z.boolean().optional(),
  /** For an old copy left by an automatic failover: the period whose writes only this copy has. */
  lostWrites: z.object({ from: z.number(), until: z.number() }).optional(),
  /** Of an old copy: the periods whose writes it lacks. */
  gaps: gapsSchema.optional(),
  /** For an old copy, the hostnames of the instances that wrote it. */
  hostnames: hostnamesSchema.optional(),
});
export type DataSet = Readonly<z.infer<typeof dataSetSchema>>;

/** Only these old copies are named by their epoch. A retained standby copy shares its epoch with other data. */
export const wasActive = ({ kind, retainedFor }: DataSet): boolean =>
  kind === 'aside' && retainedFor === undefined;

export const volumeSchema = z.object({
  v: z.literal(1),
  /** The application that it belongs to. */
  domain: domainNameSchema,
  name: volumeNameSchema,
  /** A volume that was removed and created again has another one. */
  id: drawnIdSchema,
  driver: volumeDriverSchema.optional(),
  /** The cell whose disk holds it. Absent: nothing has used it yet, or it has a driver. */
  home: cellIdSchema.optional(),
  /** Until it has a home: the host of its application's other volumes, which it gets if its service fits there. */
  preferredHome: cellIdSchema.optional(),
  /** It rises whenever `home` or `data` changes. The home keeps the same number beside the data. */
  epoch: epochSchema,
  /** The id of the active copy. */
  data: drawnIdSchema,
  /** `true`: its home has not made it yet. Only then a cell may begin with an empty directory. */
  isNew: z.boolean().optional(),
  /** `true`: it is new, and an operator wants it empty although data of its name is known. */
  startsEmpty: z.boolean().optional(),
  /** Its epoch when the store was restored. A rename removes it. */
  restoredEpoch: epochSchema.optional(),
  /** The periods whose writes the active copy lacks. */
  gaps: gapsSchema.optional(),
  sets: z.array(dataSetSchema).default([]),
  /** While this is set, nothing that mounts the volume may run. `text` says why, such as `it moves to host-b`. */
  hold: z.object({ text: z.string(), since: z.number() }).optional(),
  job: volumeJobSchema.optional(),
  /** How the last job of each kind ended. */
  ended: z.record(z.string(), jobEndSchema).optional(),
  /** `false`: an operator turned it off. */
  standby: standbySchema.or(z.literal(false)).optional(),
  failover: failoverSchema.optional(),
  /** Present if failover uses a PostgreSQL mirror instead of the standby copy. */
  mirror: mirrorSchema.optional(),
  /** Replaces `mirror` if the database cannot be mirrored. */
  fallback: fallbackSchema.optional(),
  spares: z.array(spareSchema).optional(),
  /** Its size. The home reports it when it has changed by a tenth. */
  bytes: z.number().optional(),
  /** The definition with which each LRP wrote to it last, and the last update that did. */
  writers: z
    .array(
      z.object({
        lrp: z.string(),
        lrpEpoch: z.string(),
        definition: z.number().int(),
        update: z.string().optional(),
      }),
    )
    .optional(),
  /** LRPs that wrote to it with `image` after the backup of a restored store. `older` images must not write to it. */
  laterWriters: z
    .array(
      z.object({
        lrp: z.string(),
        lrpEpoch: z.string(),
        /** Absent: the main container. */
        sidecar: z.string().optional(),
        image: z.string(),
        older: z.array(z.string()),
        at: z.number(),
      }),
    )
    .optional(),
  /** Hostnames of the instances that write to the volume. */
  hostnames: hostnamesSchema.optional(),
  backup: volumeBackupSchema.optional(),
  /** Custom backup settings, kept while backups are off. They apply again when backups resume. */
  suspendedBackup: suspendedBackupSchema.optional(),
  /** `true`: the backups of the cluster leave it out. */
  noBackup: z.boolean().optional(),
  /** Backups that a cluster restore skipped in favour of an older one. Retention keeps them until `skippedUntil`. */
  skippedBackups: z.array(z.string()).optional(),
  skippedUntil: z.number().optional(),
  /** When drills of its backups begin by themselves. `since`: when somebody set that. */
  drill: z.object({ schedule: z.string(), timeZone: z.string(), since: z.number() }).optional(),
  /** `rehearsal` has the report. Absent: the drill could not begin. */
  lastDrill: z
    .object({ at: z.number(), hasPassed: z.boolean(), text: z.string(), rehearsal: z.string().optional() })
    .optional(),
  /** The name under which the repository keeps its backups, if that is an earlier one. */
  backedUpAs: z.object({ domain: domainNameSchema, name: volumeNameSchema }).optional(),
  /** Its last names before renames, as people type them. A new volume of such a name does not start empty unasked. */
  earlierNames: z.array(z.string()).optional(),
  restored: restoredDataSchema.optional(),
  /** One of its sets is a Docker volume. That stays where it is, also when the set is removed. */
  adopted: z.object({ name: z.string(), cellId: cellIdSchema, set: drawnIdSchema }).optional(),
  createdAt: z.number(),
});
export type Volume = Readonly<z.infer<typeof volumeSchema>>;

/**
 * The record of a volume that holds nothing yet.
 *
 * @param draw gives a random name each time
 */
export function newVolume(
  { domain, name, home, driver }: Pick<Volume, 'domain' | 'name' | 'home' | 'driver'>,
  now: number,
  draw: () => string,
): Volume {
  const place = driver === undefined ? { isNew: true, ...(home && { home }) } : { driver };
  return { v: 1, domain, name, id: draw(), ...place, epoch: 1, data: draw(), sets: [], createdAt: now };
}

/** Whether its name and its active copy are still those of a restored store. The disks may know later ones. */
export const isAsRestored = ({ restoredEpoch, epoch }: Volume): boolean => restoredEpoch === epoch;

/** The gaps of data that goes back from `until` to `from`. Undefined: it has none. */
export function gapsAfter({ gaps = [] }: Pick<Volume, 'gaps'>, from: number, until: number): Volume['gaps'] {
  const all = [...gaps.filter((gap) => gap.from < from), ...(from < until ? [{ from, until }] : [])];
  return all.length === 0 ? undefined : all.slice(-gapsMax);
}

/**
 * Makes another set the active copy, and keeps the one before as an old copy. This is the one step of a move, a
 * takeover, an undo, a restore and an import.
 *
 * @param next without `at` it is as old as the record says, or lacks no write
 * @param writtenUntil when the old set was last written, as far as the cluster knows
 */
export function switchData(
  volume: Volume,
  next: Pick<DataSet, 'id' | 'cellId' | 'hostnames'> & { readonly at?: number | undefined },
  writtenUntil: number,
): Volume {
  const { isNew: _new, startsEmpty: _chosen, home, epoch, data: _old, gaps: _gaps, ...rest } = volume;
  const { standby, spares, failover, mirror } = volume;

  // An old copy brings its own gaps. Any other set has those of the data that it was copied from.
  const listed = volume.sets.find(({ id }) => id === next.id);
  const completeUntil = next.at ?? listed?.at ?? writtenUntil;
  const gaps = gapsAfter(listed?.kind === 'aside' ? listed : volume, completeUntil, writtenUntil);
  const hostnames = next.hostnames ?? listed?.hostnames;

  return {
    ...rest,
    ...(spares && { spares: spares.filter(({ id }) => id !== next.id) }),
    // The pauses of one disk say nothing about another.
    ...(standby &&
      next.cellId !== home && {
        standby: {
          ...standby,
          pause: undefined,
          failed: undefined,
          obstacle: undefined,
          separation: undefined,
        },
      }),
    ...(failover && { failover: disarmed(failover) }),
    ...(mirror && { mirror: withoutFollowers(mirror) }),
    ...(gaps && { gaps }),
    ...(hostnames && { hostnames }),
    home: next.cellId,
    epoch: epoch + 1,
    data: next.id,
    sets: [...volume.sets.filter(({ id }) => id !== next.id), ...asOldCopy(volume, writtenUntil)],
  };
}

/** The active copy as an entry of `sets`. A volume that holds nothing yet has none. */
function asOldCopy({ isNew, home, data, epoch, gaps, hostnames }: Volume, writtenUntil: number): DataSet[] {
  if (isNew === true || home === undefined) return [];
  return [
    {
      id: data,
      kind: 'aside',
      cellId: home,
      epoch,
      at: writtenUntil,
      ...(gaps && { gaps }),
      ...(hostnames && { hostnames }),
    },
  ];
}

/** What the store knew when somebody removed a set. The cell keeps a set whose label says more. */
export const discardTermsShape = {
  /** The latest epoch of the volume. */
  ifEpoch: z.number().int().optional(),
  /** The name of the volume, as people type it. */
  ifNamed: z.string().optional(),
};

/** A set of data was removed or given up. The record stays until the cell has deleted the directory. */
export const discardSchema = z.object({
  v: z.literal(1),
  cellId: cellIdSchema,
  /** The id of the set. */
  id: drawnIdSchema,
  volumeId: drawnIdSchema,
  /** `true`: by the records it never counted. A restored store may be wrong about that, so the cell reads its label. */
  isCopy: z.boolean().optional(),
  ...discardTermsShape,
  at: z.number(),
});
export type Discard = Readonly<z.infer<typeof discardSchema>>;

/** The copies that are not ready to be used, and so are not among a volume's `sets`. */
export const unfinishedCopies = ({
  spares = [],
  mirror,
  fallback,
}: Volume): Pick<DataSet, 'id' | 'cellId'>[] => [
  ...spares,
  ...(mirror?.followers ?? []),
  ...[mirror?.retired, fallback?.retired].filter((follower) => follower !== undefined),
];

/** The host that is being kept ready to run the volume's services. */
export const standbyHostOf = ({ mirror, sets }: Volume): DataSet['cellId'] | undefined =>
  (mirror
    ? (pairedFollower(mirror) ?? mirror.followers.at(-1))
    : sets.findLast(({ kind }) => kind === 'standby')
  )?.cellId;
