/** A recovery brings a cluster back on new hosts, after all old ones are lost: `skep host add --restore`. */
import { z } from 'zod';
import { cellLabelsSchema } from './cell-spec.ts';
import { clusterBackupSchema } from './cluster-backup.ts';
import { cellIdSchema } from './ids.ts';

/** By the name of an old host: the new one that takes its place. */
const heirsSchema = z.record(z.string(), cellIdSchema);
export type Heirs = Readonly<z.infer<typeof heirsSchema>>;

/** How the records of a backup change for the new hosts. */
export const moveSchema = z.object({
  heirs: heirsSchema,
  /** By the name of a new host: the labels that it inherits. */
  labels: z.record(cellIdSchema, cellLabelsSchema),
  /** By volume: its new name. The volumes of an LRP that runs on every cell are named after their hosts. */
  renames: z.record(z.string(), z.string()),
  /** The backup in its target, which the store in it cannot know yet. Absent: it is a file. */
  backup: clusterBackupSchema.shape.last,
  /** Only in a drill: the id of the living cluster. */
  drillOf: z.string().optional(),
});
export type Move = Readonly<z.infer<typeof moveSchema>>;

/** Under `brain/recovery`. It stays for ever, because it keeps the old hosts out. */
export const recoverySchema = z.object({
  v: z.literal(1),
  heirs: heirsSchema,
  /** The id of the backup in its target. Absent: it is a file. */
  snapshot: z.string().optional(),
  /** Only in a drill: the id of the living cluster. */
  drillOf: z.string().optional(),
  /** When the store was restored. The certificates that the cluster signs from then on name this time. */
  at: z.number(),
  /** When the backup was made. */
  asOf: z.number(),
  /** When the new hosts and the images were there. Until then nothing is placed. */
  startedAt: z.number().optional(),
});
export type Recovery = Readonly<z.infer<typeof recoverySchema>>;

const markZone = '.recovery.skep.internal';

/** A name in each certificate of a restored cluster. An old cluster that still runs signs without it. */
export const recoveryMark = (at: number): string => `${at}${markZone}`;

export const hasRecoveryMark = (names: string | undefined): boolean => names?.includes(markZone) === true;

/** @param names the alternative names of a certificate, as Node prints them */
export const isSignedSince = ({ at }: Pick<Recovery, 'at'>, names: string | undefined): boolean =>
  names?.split(', ').includes(`DNS:${recoveryMark(at)}`) === true;

/** The id of a drill begins so. Its certificates have the id, so a host tells it without an agent. */
export const drillPrefix = 'drill-';
export const isDrill = (clusterId: string): boolean => clusterId.startsWith(drillPrefix);

export const heirOf = (heirs: Heirs, host: string | undefined) =>
  host !== undefined && Object.hasOwn(heirs, host) ? heirs[host] : undefined;

/** The owner in the restored settings of the backups. No target names it, so nothing is written until it is taken over. */
export const noOwner = 'nobody';
