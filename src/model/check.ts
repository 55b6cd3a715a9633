/** Schemas for instance health checks. */
import { z } from 'zod';
import { defaults } from './defaults.ts';

const portSchema = z.number().int().min(1).max(65_535);
const pace = {
  /** Response timeout in ms. */
  timeoutMs: z.number().int().min(1).max(600_000).default(defaults.checkTimeoutMs),
  /** Interval between checks in ms. Starting instances are checked more often. */
  intervalMs: z.number().int().min(100).max(3_600_000).default(defaults.checkHealthyIntervalMs),
  /** Consecutive failure threshold. Default: 3 in `checks`, 1 in `readinessChecks`. */
  failures: z.number().int().min(1).max(100).optional(),
};

const statusesSchema = z.union([z.string(), z.number()]).refine((value) => {
  const [, from, to = from] = /^([2-5]\d\d)(?:-([2-5]\d\d))?$/.exec(`${value}`) ?? [];
  return Number(from) <= Number(to);
}, 'must be an HTTP status code or a range, such as 204 or 200-399');

export const checkSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('tcp'),
    /** Container port. */
    port: portSchema,
    ...pace,
  }),
  z.object({
    kind: z.literal('http'),
    /** Container port. */
    port: portSchema,
    /** Request path. */
    path: z.string().startsWith('/', 'must start with "/"').max(2_048).default('/'),
    /** Value of the `Host` header. Defaults to the container's address. */
    host: z
      .string()
      .max(259)
      .regex(/^[\w.-]+(:\d{1,5})?$/, 'must be a hostname, such as shop.example.com')
      .optional(),
    /** Status codes or ranges that pass, such as `["200-399", 401]`. Default: 200. */
    statuses: z.array(statusesSchema).min(1).max(16).optional(),
    ...pace,
  }),
  z.object({
    kind: z.literal('command'),
    /** Command to run in the container. The check passes with exit status 0. */
    args: z.array(z.string()).min(1).max(256),
    ...pace,
  }),
]);

const spanMs = z.number().int().min(1).max(86_400_000);

/** A Docker-style health check. Omitted fields come from the image's HEALTHCHECK or Docker's defaults. */
export const healthcheckSchema = z.strictObject({
  /** `["CMD", PROGRAM, ARGUMENT…]` or `["CMD-SHELL", LINE]`. Defaults to the image's check, if any. */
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
  /** Response timeout in ms. Default: 30 s. */
  timeoutMs: spanMs.optional(),
  /** Consecutive failure threshold. Default: 3. */
  retries: z.number().int().min(1).max(1_000_000).optional(),
  /** Startup period during which failures are ignored, in ms. Default: 0. */
  startPeriodMs: spanMs.optional(),
  /** Time between two checks in the start period, in ms. Default: 5 s. */
  startIntervalMs: spanMs.optional(),
});
export type Healthcheck = Readonly<z.infer<typeof healthcheckSchema>>;

export type Check = Readonly<z.infer<typeof checkSchema>>;
