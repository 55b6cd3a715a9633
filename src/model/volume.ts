/**
 * A volume holds data that outlives its containers. The active copy is stored on one cell, its home. Other copies
 * (standby copies, snapshots and old copies) can be on any cell.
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

/** Follows Docker's naming rules. Used in store keys. */
export const volumeNameSchema = z
  .string()
  .max(255, 'must be at most 255 characters')
  .regex(
    /^[a-zA-Z0-9][a-zA-Z0-9._-]*$/,
    'may only contain letters, digits, ".", "_" and "-", and must start with a letter or digit',
  );

/** A random ID, also used as a directory name. */
export const drawnIdSchema = z.string().regex(/^[a-zA-Z0-9][a-zA-Z0-9-]{0,63}$/);
const epochSchema = z.number().int().min(1);

/** A volume that each host mounts directly, such as NFS. It has no home host, copies or backups. */
export const volumeDriverSchema = z.strictObject({
  /** `local`, or a driver that is installed in the engine. */
  name: z.string().regex(/^[a-zA-Z0-9][\w.:/-]{0,127}$/, 'is not a valid volume driver name'),
  /** Options of the driver, such as `type`, `o` and `device`. */
  options: z.record(z.string().min(1).max(128), z.string().max(4_096)).default({}),
});

/** Periods whose writes are missing because the data was rolled back. A `from` of 0 means unknown. */
const gapsSchema = z.array(z.object({ from: z.number(), until: z.number() }));
const gapsMax = 4;

/** A complete but inactive copy of a volume's data. */
export const dataSetSchema = z.object({
  id: drawnIdSchema,
  /**
   * `standby`: a copy for failover. `snapshot`: the data before an update. `aside`: an old copy, kept until a user
   * deletes it.
   */
  kind: z.enum(['standby', 'snapshot', 'aside']),
  cellId: cellIdSchema,
  /** The epoch in which the copy was written. */
  epoch: epochSchema,
  /** The copy includes all writes before this time, in ms since 1970. */
  at: z.number(),
  bytes: z.number().optional(),
  /**
   * For a snapshot or the copy that a PostgreSQL upgrade replaced, the update it precedes: the data is as definition
   * `from` left it, before definition `to` started.
   */
  before: z
    .object({
      lrp: z.string(),
      lrpEpoch: z.string(),
      from: z.number().int(),
      to: z.number().int(),
      update: z.string().optional(),
    })
    .optional(),
  /** For a standby copy, the starting point of the next sync. */
  baseline: baselineSchema.optional(),
  /** Shared by the standby copies that one sync made for an application's recovery group. */
  recoveryGroup: z.string().optional(),
  /** The copy's fingerprint, taken at its sync or else at its first check. */
  fingerprint: fingerprintSchema.optional(),
  /** Why the copy failed its last check. */
  damage: z.string().optional(),
  /** For an old copy that used to be a standby copy: why it was retained. */
  retainedFor: z.enum(['emptied', 'damaged', 'takeover']).optional(),
  /** Whether its host was lost in a takeover and no event has reported its return yet. */
  isAwaited: z.boolean().optional(),
  /** For an old copy left by an automatic failover: the period whose writes only this copy has. */
  lostWrites: z.object({ from: z.number(), until: z.number() }).optional(),
  /** For an old copy, the periods whose writes are missing. */
  gaps: gapsSchema.optional(),
  /** For an old copy, the hostnames of the instances that wrote it. */
  hostnames: hostnamesSchema.optional(),
});
export type DataSet = Readonly<z.infer<typeof dataSetSchema>>;

/** Only these old copies are named by their epoch. A retained standby copy shares its epoch with other data. */
export const wasActive = ({ kind, retainedFor }: DataSet): boolean =>
  kind === 'aside' && retainedFor === undefined;

/** Replaces `adopted.set` once that copy has moved from the Docker volume into a storage pool. */
export const movedToPool = 'pool';

export const volumeSchema = z.object({
  v: z.literal(1),
  /** The application that it belongs to. */
  domain: domainNameSchema,
  name: volumeNameSchema,
  /** Changes if the volume is removed and recreated. */
  id: drawnIdSchema,
  driver: volumeDriverSchema.optional(),
  /** The host that stores it. Omitted if it has never been used, or has a driver. */
  home: cellIdSchema.optional(),
  /** For an unplaced volume, the host of the application's other volumes. Used if the service fits there. */
  preferredHome: cellIdSchema.optional(),
  /** Incremented whenever `home` or `data` changes. The home host stores the same number with the data. */
  epoch: epochSchema,
  /** The id of the active copy. */
  data: drawnIdSchema,
  /** Whether its host has yet to create it. Only then may a host start with an empty directory. */
  isNew: z.boolean().optional(),
  /** Whether an operator chose to start this new volume empty, despite existing data under its name. */
  startsEmpty: z.boolean().optional(),
  /** Its epoch when the store was restored. A rename removes it. */
  restoredEpoch: epochSchema.optional(),
  /** The periods whose writes the active copy lacks. */
  gaps: gapsSchema.optional(),
  sets: z.array(dataSetSchema).default([]),
  /** While this is set, nothing that mounts the volume may run. `text` says why, such as `it moves to host-b`. */
  hold: z.object({ text: z.string(), since: z.number() }).optional(),
  job: volumeJobSchema.optional(),
  /** The outcome of the last job of each kind. */
  ended: z.record(z.string(), jobEndSchema).optional(),
  /** `false` if an operator disabled it. */
  standby: standbySchema.or(z.literal(false)).optional(),
  failover: failoverSchema.optional(),
  /** Present if failover uses a PostgreSQL mirror instead of the standby copy. */
  mirror: mirrorSchema.optional(),
  /** Replaces `mirror` if the database cannot be mirrored. */
  fallback: fallbackSchema.optional(),
  /** The last time that Skep deleted one of its snapshots to keep a storage pool from filling. */
  pruned: z.object({ cellId: cellIdSchema, at: z.number() }).optional(),
  spares: z.array(spareSchema).optional(),
  /** Size in bytes. Updated when it changes by 10%. */
  bytes: z.number().optional(),
  /** For each service, the last definition and update that wrote to the volume. */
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
  /**
   * Services that wrote to it with `image` after the restored store was backed up. `older` images must not write to it.
   */
  laterWriters: z
    .array(
      z.object({
        lrp: z.string(),
        lrpEpoch: z.string(),
        /** Omitted for the main container. */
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
  /** Excludes the volume from cluster backups. */
  noBackup: z.boolean().optional(),
  /** Backups that a cluster restore skipped in favour of an older one. Retention keeps them until `skippedUntil`. */
  skippedBackups: z.array(z.string()).optional(),
  skippedUntil: z.number().optional(),
  /** The schedule for automatic backup drills. `since` is when it was set. */
  drill: z.object({ schedule: z.string(), timeZone: z.string(), since: z.number() }).optional(),
  /** The last drill. `rehearsal` has its report, and is omitted if the drill could not start. */
  lastDrill: z
    .object({ at: z.number(), hasPassed: z.boolean(), text: z.string(), rehearsal: z.string().optional() })
    .optional(),
  /** The volume's former name, if the repository stores its backups under that name. */
  backedUpAs: z.object({ domain: domainNameSchema, name: volumeNameSchema }).optional(),
  /** Its most recent former names. A new volume with one of these names only starts empty on request. */
  earlierNames: z.array(z.string()).optional(),
  restored: restoredDataSchema.optional(),
  /** Set if one of its copies is an adopted Docker volume, which gets its files back when the copy is removed. */
  adopted: z
    .object({
      name: z.string(),
      cellId: cellIdSchema,
      set: drawnIdSchema,
      /** Whether its host renames the data, so that Docker cannot mount or delete it. */
      isExclusive: z.boolean().optional(),
    })
    .optional(),
  /**
   * Who has a migrated volume's current data, if it is not Skep alone. `both`: an original container ran on its old
   * directory while the application was down. A deployment clears it.
   */
  owner: z.enum(['compose', 'both']).optional(),
  createdAt: z.number(),
});
export type Volume = Readonly<z.infer<typeof volumeSchema>>;

/**
 * Builds the record for an empty volume.
 *
 * @param draw generates a random ID
 */
export function newVolume(
  { domain, name, home, driver }: Pick<Volume, 'domain' | 'name' | 'home' | 'driver'>,
  now: number,
  draw: () => string,
): Volume {
  const place = driver === undefined ? { isNew: true, ...(home && { home }) } : { driver };
  return { v: 1, domain, name, id: draw(), ...place, epoch: 1, data: draw(), sets: [], createdAt: now };
}

/** Whether its name and active copy are unchanged since a store restore. The disks may have newer ones. */
export const isAsRestored = ({ restoredEpoch, epoch }: Volume): boolean => restoredEpoch === epoch;

/** Returns the gaps after rolling data back from `until` to `from`, or undefined if there are none. */
export function gapsAfter({ gaps = [] }: Pick<Volume, 'gaps'>, from: number, until: number): Volume['gaps'] {
  const all = [...gaps.filter((gap) => gap.from < from), ...(from < until ? [{ from, until }] : [])];
  return all.length === 0 ? undefined : all.slice(-gapsMax);
}

/**
 * Activates another copy and keeps the previous one as an old copy. This is the commit point of a move, takeover,
 * rollback, restore or import.
 *
 * @param next without `at`, its recorded time is used, or it is assumed to be current
 * @param writtenUntil when the old copy was last written, as far as the cluster knows
 */
export function switchData(
  volume: Volume,
  next: Pick<DataSet, 'id' | 'cellId' | 'hostnames'> & { readonly at?: number | undefined },
  writtenUntil: number,
): Volume {
  const { isNew: _new, startsEmpty: _chosen, home, epoch, data: _old, gaps: _gaps, ...rest } = volume;
  const { standby, spares, failover, mirror } = volume;

  // An old copy has its own gaps. Any other copy inherits those of its source.
  const listed = volume.sets.find(({ id }) => id === next.id);
  const completeUntil = next.at ?? listed?.at ?? writtenUntil;
  const gaps = gapsAfter(listed?.kind === 'aside' ? listed : volume, completeUntil, writtenUntil);
  const hostnames = next.hostnames ?? listed?.hostnames;

  return {
    ...rest,
    ...(spares && { spares: spares.filter(({ id }) => id !== next.id) }),
    // Pause measurements do not carry over to another host's disk.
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

/** The store's state when a copy was removed. The cell keeps the copy if its label is more recent. */
export const discardTermsShape = {
  /** The latest epoch of the volume. */
  ifEpoch: z.number().int().optional(),
  /** The volume's user-facing name. */
  ifNamed: z.string().optional(),
};

/** A copy that was removed or abandoned. The record remains until the cell deletes the directory. */
export const discardSchema = z.object({
  v: z.literal(1),
  cellId: cellIdSchema,
  /** The ID of the copy. */
  id: drawnIdSchema,
  volumeId: drawnIdSchema,
  /** Whether the records show that it was never active. A restored store may be wrong, so the cell checks the label. */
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
