/**
 * A rehearsal runs services under another name on copies of their volumes, judges them, and removes all that again.
 * The record holds all progress and names all that was made, so any leader can end it.
 */

import { z } from 'zod';
import { applyStepSchema } from './application-record.ts';
import { cellIdSchema, domainNameSchema, processGuidSchema } from './ids.ts';
import { secretKindSchema, secretNameSchema } from './secret.ts';
import { drawnIdSchema, volumeNameSchema } from './volume.ts';

export const rehearsalLimits = {
  /** Copies that exist at one time. */
  atOnce: 16,
  perApplication: 3,
  /** Reports that stay of each application. */
  reports: 10,
  keepMaxMs: 7 * 86_400_000,
  /** Services must stay healthy for so long after the last one has started. */
  steadyMs: 10_000,
} as const;

export const dataSourceSchema = z.object({
  /** The real volume. */
  name: volumeNameSchema,
  id: drawnIdSchema,
  /** The cell that gets the copy. */
  cellId: cellIdSchema,
  /** `standby`: a clone of the standby copy. `primary`: a copy of a mirrored database, sent from its home. */
  how: z.enum(['snapshot', 'copy', 'backup', 'standby', 'primary']),
  bytes: z.number(),
  backup: z.object({ id: z.string(), at: z.number() }).optional(),
});
export type DataSource = Readonly<z.infer<typeof dataSourceSchema>>;

const copiedVolumeSchema = z.object({
  name: volumeNameSchema,
  /** Only a volume with this id is removed at the end. */
  id: drawnIdSchema,
  /** Absent: it starts empty. */
  from: dataSourceSchema.optional(),
  /** The set that its cell is filling. */
  set: drawnIdSchema.optional(),
  isFilled: z.boolean().optional(),
  /** For how long the real containers were paused. */
  pauseMs: z.number().optional(),
});
export type CopiedVolume = Readonly<z.infer<typeof copiedVolumeSchema>>;

const rehearsedServiceSchema = applyStepSchema
  .pick({ name: true, state: true, since: true, text: true })
  .extend({
    /** The LRP of the copy, and the real one. */
    guid: processGuidSchema,
    of: processGuidSchema,
    image: z.string(),
    /** What counts as success. `running`: it names no health check, but its image may have one. */
    goal: z.enum(['completed', 'healthy', 'running']),
    tookMs: z.number().optional(),
    /** The last lines of a service that has failed. Secrets are hidden. */
    log: z.array(z.string()).optional(),
  });
export type RehearsedService = Readonly<z.infer<typeof rehearsedServiceSchema>>;

export const rehearsalSchema = z.object({
  v: z.literal(1),
  /** The domain of the copy, such as `shop-rehearsal-k3x9f`. */
  name: domainNameSchema,
  /** The LRPs of the copy have it too. */
  id: drawnIdSchema,
  /** The domain of the real services. */
  application: domainNameSchema,
  /** `up`: somebody asked. `drill`: it tries a backup. `failover`: it tries the standby copies. `restore`: it runs one until it is removed. `watch`, `follow`: an automatic update waits for it. */
  purpose: z.enum(['up', 'drill', 'watch', 'follow', 'restore', 'failover']),
  /** What it is about, such as a commit. A drill has the id of its volume here, and a restore that of its backup. */
  key: z.string().max(512).optional(),
  by: z.string(),
  at: z.number(),
  /** `preparing`: a server stores its secrets. `watching`: all services have started. `over`: only the report is left. */
  phase: z.enum(['preparing', 'copying', 'starting', 'watching', 'kept', 'removing', 'over']),
  /** When the phase began. */
  since: z.number(),
  /** For how long the copy stays after the result. */
  keepMs: z.number().optional(),
  pauseLimitMs: z.number(),
  /** How many leaders have begun to copy. */
  tries: z.number().int().optional(),
  volumes: z.array(copiedVolumeSchema),
  /** New values have names of their own, so the real services never get them. */
  secrets: z.array(z.object({ kind: secretKindSchema, name: secretNameSchema })),
  services: z.array(rehearsedServiceSchema),
  /** Where the copy differs from the real thing. */
  notes: z.array(z.string()),
  result: z
    .object({ outcome: z.enum(['passed', 'failed', 'cancelled']), at: z.number(), text: z.string() })
    .optional(),
});
export type Rehearsal = Readonly<z.infer<typeof rehearsalSchema>>;
export type RehearsalResult = NonNullable<Rehearsal['result']>;

export const keptMsOf = ({ purpose, keepMs = 0 }: Rehearsal): number =>
  purpose === 'restore' ? Infinity : keepMs;

/** The rehearsal with its result. The copy stays if somebody has asked for that, and its services were started. */
export function withResult(rehearsal: Rehearsal, result: RehearsalResult, mayKeep = true): Rehearsal {
  const hasStarted = rehearsal.phase === 'starting' || rehearsal.phase === 'watching';
  const isKept = mayKeep && hasStarted && keptMsOf(rehearsal) > 0;
  const services = rehearsal.services.map((service) =>
    service.state === 'waiting' || service.state === 'going'
      ? { ...service, state: 'skipped' as const }
      : service,
  );
  const phase = isKept ? 'kept' : 'removing';
  return { ...rehearsal, services, result: rehearsal.result ?? result, phase, since: result.at };
}
