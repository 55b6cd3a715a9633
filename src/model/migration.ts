/** What `skep up --take-over` records about a Compose project, so that `skep app hand-back` can restore it. */

import { z } from 'zod';
import { applicationNameSchema } from './application.ts';
import { cellIdSchema } from './ids.ts';
import { drawnIdSchema, volumeNameSchema } from './volume.ts';

const isNormalized = (path: string): boolean => /^(\/(?!\.\.?(\/|$))[^/\p{Cc}]+)+$/u.test(path);
const pathSchema = z.string().max(4_096).refine(isNormalized, 'must be an absolute path without ".."');
const dockerNameSchema = z.string().regex(/^\w[\w.-]{0,254}$/, 'is not a valid Docker name');

const migratedMountSchema = z.object({
  /** The path on the host, as Docker reports it. */
  source: pathSchema,
  /** Where a bind mount's source led at the migration, if it goes through a link. */
  resolvedSource: pathSchema.optional(),
  /** The Docker volume's name. Omitted for a bind mount. */
  dockerVolume: dockerNameSchema.optional(),
  /** The path in the container. */
  target: z.string().max(4_096),
  /** The Skep volume that took over the data. */
  volume: volumeNameSchema,
  /** The location of the data within that volume. */
  subpath: z
    .string()
    .max(1_024)
    .refine((path) => isNormalized(`/${path}`), 'must be a relative path without ".."')
    .optional(),
});
export type MigratedMount = z.infer<typeof migratedMountSchema>;

const originalContainerSchema = z.object({
  /** The container's ID. */
  id: dockerNameSchema,
  /** The container's name. */
  name: dockerNameSchema,
  /** Its service in the Compose file. */
  service: z.string().max(255),
  /** The ID of its image. */
  imageId: z.string().max(255),
  /** Its restart policy before the migration. */
  restart: z.string().max(32),
  /** The retry limit of the `on-failure` policy. */
  maxRetries: z.number().int().min(0),
  /** Whether a hand-back starts it. */
  shouldRun: z.boolean(),
  /** The services that must be healthy before it starts. */
  needsHealthy: z.array(z.string().max(255)).max(256),
  /** Its writable mounts that became Skep volumes. */
  mounts: z.array(migratedMountSchema).max(64),
});
export type OriginalContainer = z.infer<typeof originalContainerSchema>;

export const originalProjectSchema = z.object({
  /** The host that ran the project. */
  host: cellIdSchema,
  /** The name of the Compose project. */
  project: z.string().max(255),
  /** The original containers, in start order. */
  containers: z.array(originalContainerSchema).min(1).max(256),
});
export type OriginalProject = z.infer<typeof originalProjectSchema>;

const imagesSchema = z.array(
  z.object({ service: z.string(), image: z.string(), digest: z.string().optional() }),
);
export type ServiceImages = z.infer<typeof imagesSchema>;

/**
 * `copying`: Skep's volumes are still current, and a deployment cancels the hand-back. From `swapping` on, the data
 * belongs to Compose and deployments are rejected. From `starting` on, Skep never writes to it again.
 */
export const handBackPhaseSchema = z.enum(['copying', 'swapping', 'starting', 'done']);
export type HandBackPhase = z.infer<typeof handBackPhaseSchema>;

export const handedVolumesSchema = z
  .array(
    z.object({
      /** The volume's name. */
      name: volumeNameSchema,
      /** Its active copy when the hand-back began. */
      data: drawnIdSchema,
      /** False if the original containers already have its data. */
      isCopied: z.boolean(),
    }),
  )
  .max(1_024);

export const migrationSchema = originalProjectSchema.extend({
  v: z.literal(1),
  name: applicationNameSchema,
  /** The migration's first deployment. Until then, only the original containers have written any data. */
  deployed: z
    .object({
      at: z.number(),
      images: imagesSchema,
      /** Whether it is known to have kept the images of the original containers. */
      keptImages: z.boolean(),
      secrets: z.array(z.object({ kind: z.enum(['secret', 'file']), name: z.string(), version: z.number() })),
    })
    .optional(),
  /** The images in use at the last `skep down`. Revisions do not include manual or automatic updates. */
  lastImages: imagesSchema.optional(),
  /** The IDs of volume copies that an earlier hand-back left behind. They lack what Compose has written since. */
  outdatedCopies: z.array(drawnIdSchema).optional(),
  handBack: z
    .object({
      /** Identifies the attempt, and names its directories on the host. */
      id: drawnIdSchema,
      phase: handBackPhaseSchema,
      volumes: handedVolumesSchema,
    })
    .optional(),
});
export type Migration = Readonly<z.infer<typeof migrationSchema>>;

/** Whether the data belongs to Compose again. */
export const isHandedBack = ({ handBack }: Migration): boolean =>
  handBack !== undefined && handBack.phase !== 'copying';
