/** The requests that `skep app hand-back` sends to the original host, where they run as root, and their replies. */

import { z } from 'zod';
import { migrationLeftoversSchema } from '../../api/applications/migration-routes.ts';
import { migrationSchema } from '../../model/migration.ts';
import { drawnIdSchema } from '../../model/volume.ts';

const stepSchema = z.discriminatedUnion('action', [
  /** Checks that the hand-back is possible, and changes nothing. */
  z.object({
    action: z.literal('inspect'),
    /** The volumes that may have newer data than the original containers. */
    volumes: z.array(z.object({ name: z.string(), data: drawnIdSchema, bytes: z.number().optional() })),
  }),
  /** If `isRelayed`, the archive follows the request. Otherwise the host exports the volume itself. */
  z.object({ action: z.literal('stage'), source: z.string(), isRelayed: z.boolean() }),
  /** `unblock` lets Compose recreate the original containers that no longer exist. */
  z.object({ action: z.enum(['unblock', 'discard', 'swap', 'start']) }),
  /** Lists what the migration left behind. With `confirmed`, removes the containers and those directories. */
  migrationLeftoversSchema.extend({ action: z.literal('finish'), confirmed: z.array(z.string()).optional() }),
]);
export type Step = z.infer<typeof stepSchema>;

export const stepRequestSchema = z.object({
  migration: migrationSchema,
  /** Identifies the machine on which the host's agent runs. */
  hostBoot: z.string(),
  /** Where that agent stores volumes. */
  volumeDir: z.string().optional(),
  step: stepSchema,
});
export type StepRequest = z.infer<typeof stepRequestSchema>;

const leftoversSchema = z.object({
  containers: z.array(z.string()),
  deleted: z.array(z.string()),
  kept: z.array(z.object({ path: z.string(), reason: z.string() })),
});
export type Leftovers = z.infer<typeof leftoversSchema>;

const stepResultSchema = z.object({
  leftovers: leftoversSchema.optional(),
  /** The missing containers that Compose cannot recreate until their Docker volumes are unblocked. */
  blocked: z.array(z.string()).optional(),
  /** The volumes that must be copied back. */
  copied: z.array(z.string()).optional(),
  /** What has happened to the original containers since the migration. */
  changes: z.array(z.string()).optional(),
  /** The IDs of the volume copies that were stored in the replaced directories. */
  replacedCopies: z.array(z.string()).optional(),
  /** Where the replaced data is now. */
  kept: z.array(z.string()).optional(),
});
export type StepResult = z.infer<typeof stepResultSchema>;

/** A step prints one per line: any number of notes, then a result or an error. */
export const stepReplySchema = z.object({
  note: z.string().optional(),
  result: stepResultSchema.optional(),
  error: z.object({ message: z.string(), hint: z.string().optional() }).optional(),
});
export type StepReply = z.infer<typeof stepReplySchema>;
