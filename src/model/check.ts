/** Health checks: how Skep asks an instance whether it works. */
import { z } from 'zod';
import { defaults } from './defaults.ts';

const portSchema = z.number().int().min(1).max(65_535);
const pace = {
  /** How long an answer may take, in ms. */
  timeoutMs: z.number().int().min(1).max(600_000).default(defaults.checkTimeoutMs),
  /** Time between two checks of a healthy instance, in ms. A starting instance is checked more often. */
  intervalMs: z.number().int().min(100).max(3_600_000).default(defaults.checkHealthyIntervalMs),
  /** How many failures in a row count. Default: 3 in `checks`, 1 in `readinessChecks`. */
  failures: z.number().int().min(1).max(100).optional(),
};

export const checkSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('tcp'),
    /** Port of the container. */
    port: portSchema,
    ...pace,
  }),
  z.object({
    kind: z.literal('http'),
    /** Port of the container. */
    port: portSchema,
    /** Path of the request. Only status 200 is a success. */
    path: z.string().startsWith('/', 'must start with "/"').max(2_048).default('/'),
    ...pace,
  }),
  z.object({
    kind: z.literal('command'),
    /** Command that runs in the container. Status 0 is a success. */
    args: z.array(z.string()).min(1).max(256),
    ...pace,
  }),
]);

const spanMs = z.number().int().min(1).max(86_400_000);

/** A health check as Docker has it. What is absent comes from the image's HEALTHCHECK, or is Docker's default. */
export const healthcheckSchema = z.strictObject({
  /** `["CMD", PROGRAM, ARGUMENT…]` or `["CMD-SHELL", LINE]`. If the image has none either, nothing is checked. */
  test: z
    .array(z.string().max(131_072))
    .max(256)
    .refine(
      ([kind, ...rest]) => (kind === 'CMD' || kind === 'CMD-SHELL') && rest.length > 0,
      'must be CMD or CMD-SHELL, followed by a command',
    )
    .optional(),
  /** Time between two checks, in ms. Default: 30 s. Until the first pass it is at most 5 s. */
  intervalMs: spanMs.optional(),
  /** How long an answer may take, in ms. Default: 30 s. */
  timeoutMs: spanMs.optional(),
  /** How many failures in a row count. Default: 3. */
  retries: z.number().int().min(1).max(1_000_000).optional(),
  /** Failures do not count for so long after the start, in ms. Default: 0. */
  startPeriodMs: spanMs.optional(),
  /** Time between two checks in the start period, in ms. Default: 5 s. */
  startIntervalMs: spanMs.optional(),
});
export type Healthcheck = Readonly<z.infer<typeof healthcheckSchema>>;

export type Check = Readonly<z.infer<typeof checkSchema>>;
