/**
 * A rehearsal runs services under another name on copies of their volumes, evaluates them, then cleans up. The record
 * tracks all progress and created resources, so any leader can finish it.
 */

import { z } from 'zod';
import { applyStepSchema } from './application-record.ts';
import { cellIdSchema, domainNameSchema, processGuidSchema } from './ids.ts';
import { postgresUpgradeSchema } from './postgres-upgrade.ts';
import { secretKindSchema, secretNameSchema } from './secret.ts';
import { drawnIdSchema, volumeNameSchema } from './volume.ts';
import { copySourceSchema } from './volume-job.ts';

export const rehearsalLimits = {
  /** Maximum concurrent rehearsal copies. */
  atOnce: 16,
  perApplication: 3,
  /** Reports retained per application. */
  reports: 10,
  keepMaxMs: 7 * 86_400_000,
  /** How long services must stay healthy after the last one starts. */
  steadyMs: 10_000,
} as const;

export const dataSourceSchema = z.object({
  /** The name of the source volume. */
  name: volumeNameSchema,
  id: drawnIdSchema,
  /** The host that receives the copy. */
  cellId: cellIdSchema,
  /** `standby`: a clone of the standby copy. `primary`: a copy of a mirrored database, sent from its home. */
  how: z.enum(['snapshot', 'copy', 'backup', 'standby', 'primary', 'point']),
  bytes: z.number(),
  backup: z.object({ id: z.string(), at: z.number() }).optional(),
  /** The restore point that it is copied from. */
  point: copySourceSchema.omit({ volumeId: true }).optional(),
});
export type DataSource = Readonly<z.infer<typeof dataSourceSchema>>;

const copiedVolumeSchema = z.object({
  name: volumeNameSchema,
  /** Only a volume with this id is removed at the end. */
  id: drawnIdSchema,
  /** If omitted, the volume starts empty. */
  from: dataSourceSchema.optional(),
  /** The copy that its host is populating. */
  set: drawnIdSchema.optional(),
  isFilled: z.boolean().optional(),
  /** How long the live containers were paused. */
  pauseMs: z.number().optional(),
  /** The PostgreSQL upgrade that runs on the copy before `service` starts. `tookMs` is set once it has finished. */
  upgrade: postgresUpgradeSchema.extend({ service: z.string(), tookMs: z.number().optional() }).optional(),
});
export type CopiedVolume = Readonly<z.infer<typeof copiedVolumeSchema>>;

const rehearsedServiceSchema = applyStepSchema
  .pick({ name: true, state: true, since: true, text: true })
  .extend({
    /** The copy's service name. `of` is the original service. */
    guid: processGuidSchema,
    of: processGuidSchema,
    image: z.string(),
    /** The success criterion. `running` means that the service defines no health check, although its image may. */
    goal: z.enum(['completed', 'healthy', 'running']),
    tookMs: z.number().optional(),
    /** The last log lines of a failed service, with secrets redacted. */
    log: z.array(z.string()).optional(),
  });
export type RehearsedService = Readonly<z.infer<typeof rehearsedServiceSchema>>;

export const rehearsalSchema = z.object({
  v: z.literal(1),
  /** The copy's application name, such as `shop-rehearsal-k3x9f`. */
  name: domainNameSchema,
  /** Also set on the copy's services. */
  id: drawnIdSchema,
  /** The original application. */
  application: domainNameSchema,
  /**
   * `up`: requested by a user. `drill`: tests a backup. `failover`: tests the standby copies. `restore`: runs a
   * restored copy until it is removed. `watch`, `follow`: gates an automatic update.
   */
  purpose: z.enum(['up', 'drill', 'watch', 'follow', 'restore', 'failover']),
  /** What is being rehearsed: for example a commit, a drill's volume ID or a restore's backup ID. */
  key: z.string().max(512).optional(),
  by: z.string(),
  at: z.number(),
  /** `preparing`: a server stores its secrets. `watching`: all services have started. `over`: only the report is left. */
  phase: z.enum(['preparing', 'copying', 'starting', 'watching', 'kept', 'removing', 'over']),
  /** When the phase began. */
  since: z.number(),
  /** How long to keep the copy after the result. */
  keepMs: z.number().optional(),
  pauseLimitMs: z.number(),
  /** Number of leaders that have attempted the copy. */
  tries: z.number().int().optional(),
  volumes: z.array(copiedVolumeSchema),
  /** New values are stored under separate names, so the live services never receive them. */
  secrets: z.array(z.object({ kind: secretKindSchema, name: secretNameSchema })),
  services: z.array(rehearsedServiceSchema),
  /** How the copy differs from the original. */
  notes: z.array(z.string()),
  result: z
    .object({ outcome: z.enum(['passed', 'failed', 'cancelled']), at: z.number(), text: z.string() })
    .optional(),
});
export type Rehearsal = Readonly<z.infer<typeof rehearsalSchema>>;
export type RehearsalResult = NonNullable<Rehearsal['result']>;

export const keptMsOf = ({ purpose, keepMs = 0 }: Rehearsal): number =>
  purpose === 'restore' ? Infinity : keepMs;

/** Records the result. The copy is kept if that was requested and its services were started. */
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
