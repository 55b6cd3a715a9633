/** A recovery brings a cluster back on new hosts, after all old ones are lost: `skep host add --restore`. */

import { z } from 'zod';
import { revocationSchema } from './auth.ts';
import { cellLabelsSchema } from './cell-spec.ts';
import { clusterBackupSchema } from './cluster-backup.ts';
import { cellIdSchema } from './ids.ts';

/** Maps each old host name to its replacement. */
const heirsSchema = z.record(z.string(), cellIdSchema);
export type Heirs = Readonly<z.infer<typeof heirsSchema>>;

/** How the records of a backup change for the new hosts. */
export const moveSchema = z.object({
  heirs: heirsSchema,
  /** The labels that each new host inherits. */
  labels: z.record(cellIdSchema, cellLabelsSchema),
  /** New names by volume. Needed because the volumes of a global service are named after their hosts. */
  renames: z.record(z.string(), z.string()),
  /** Where the instances go whose bind mounts are restored. */
  homes: z.array(z.object({ guid: z.string(), from: z.string(), to: cellIdSchema })).optional(),
  /** The certificates and users that were revoked after the backup. */
  revoked: z.object({ revocations: z.array(revocationSchema), users: z.array(z.string()) }).optional(),
  /** The backup being restored, which its own store snapshot predates. Omitted when restoring from a file. */
  backup: clusterBackupSchema.shape.last,
  /** In a drill, the ID of the live cluster. */
  drillOf: z.string().optional(),
});
export type Move = Readonly<z.infer<typeof moveSchema>>;

/** Stored at `brain/recovery`. Never deleted, because it locks out the old hosts. */
export const recoverySchema = z.object({
  v: z.literal(1),
  heirs: heirsSchema,
  /** The backup's ID in its target. Omitted when restoring from a file. */
  snapshot: z.string().optional(),
  /** In a drill, the ID of the live cluster. */
  drillOf: z.string().optional(),
  /** When the store was restored. All certificates issued afterwards include this time. */
  at: z.number(),
  /** When the backup was made. */
  asOf: z.number(),
  /** When the new hosts and images became available. Nothing is scheduled before then. */
  startedAt: z.number().optional(),
});
export type Recovery = Readonly<z.infer<typeof recoverySchema>>;

const markZone = '.recovery.skep.internal';

/** A SAN in every certificate of a recovered cluster. Certificates from a surviving old cluster do not have it. */
export const recoveryMark = (at: number): string => `${at}${markZone}`;

export const hasRecoveryMark = (names: string | undefined): boolean => names?.includes(markZone) === true;

/** @param names the alternative names of a certificate, as Node prints them */
export const isSignedSince = ({ at }: Pick<Recovery, 'at'>, names: string | undefined): boolean =>
  names?.split(', ').includes(`DNS:${recoveryMark(at)}`) === true;

/** Prefix of a drill's cluster ID. Certificates include the ID, so a host can detect a drill without an agent. */
export const drillPrefix = 'drill-';
export const isDrill = (clusterId: string): boolean => clusterId.startsWith(drillPrefix);

export const heirOf = (heirs: Heirs, host: string | undefined) =>
  host !== undefined && Object.hasOwn(heirs, host) ? heirs[host] : undefined;

/**
 * Placeholder owner in restored backup settings. It matches no target, so nothing is written until the target is taken
 * over.
 */
export const noOwner = 'nobody';
