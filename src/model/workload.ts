/** The fields shared by LRPs and tasks: the image, command and limits. */

import { z } from 'zod';
import { containerOptionsShape, devicesShape } from './container-options.ts';
import { defaults } from './defaults.ts';
import { mountsSchema } from './mount.ts';
import { secretUsesSchema } from './secret.ts';
import { stepSchema } from './step.ts';

const mebibytes = z
  .number()
  .int('must be a whole number of MiB')
  .min(0, 'must be 0 (unlimited) or more')
  .max(2 ** 31);

export const envVarSchema = z.object({
  /** Name of an environment variable. */
  name: z
    .string()
    .min(1, 'must not be blank')
    .regex(/^[^=\0\s]+$/, 'must not contain "=", spaces or NUL'),
  /** Its value, at most 131,072 characters. */
  value: z.string().max(131_072),
});
export type EnvVar = Readonly<z.infer<typeof envVarSchema>>;

/** The container's own command. Trees of steps are in `setup` and `main`. */
export const runActionSchema = z.object({
  kind: z.literal('run'),
  /** Overrides the image's CMD, unless empty. */
  args: z.array(z.string().max(131_072)).max(1_024).default([]),
  dir: z.string().startsWith('/', 'must be an absolute path').optional(),
  user: z.string().min(1).max(128).optional(),
});
export const actionSchema = z.discriminatedUnion('kind', [runActionSchema]);
export type Action = Readonly<z.infer<typeof actionSchema>>;

export const pullPolicySchema = z.enum(['missing', 'always', 'never']);
export type PullPolicy = z.infer<typeof pullPolicySchema>;

export const workloadShape = {
  /** Image, such as `nginx:1.27`. */
  image: z
    .string()
    .min(1, 'must not be empty')
    .max(512)
    .regex(/^[a-zA-Z0-9][a-zA-Z0-9._\-/:@]*$/, 'must be an image reference, such as "nginx:1.27"'),
  /** Image pull policy: `missing` (the default), `always` or `never`. */
  pull: pullPolicySchema.optional(),
  /** Overrides the image's command (`args`), working directory (`dir`) and user (`user`). */
  action: actionSchema.default({ kind: 'run', args: [] }),
  /** Steps to complete before the command, such as downloads. See docs/reference/actions.md. */
  setup: stepSchema.optional(),
  /** Steps to run instead of the command. Use `{"kind": "run"}` to include the command itself. */
  main: stepSchema.optional(),
  /** Overrides the image's ENTRYPOINT and clears its CMD. Empty for no entrypoint. */
  entrypoint: z.array(z.string().max(131_072)).max(1_024).optional(),
  /** Environment variables. */
  env: z.array(envVarSchema).max(1_024).default([]),
  /** Secrets to provide, by name and version. */
  secrets: secretUsesSchema.optional(),
  /** Configuration files to provide, by name and version. */
  files: secretUsesSchema.optional(),
  /** Volumes and bind mounts. */
  mounts: mountsSchema.optional(),
  /** Memory limit in MiB, or 0 for unlimited. */
  memoryMb: mebibytes.default(128),
  /** Disk limit in MiB if the storage driver supports it, or 0 for unlimited. */
  diskMb: mebibytes.default(512),
  /** CPU share relative to other containers. */
  cpuWeight: z.number().int().min(1).max(100).default(100),
  /** CPU limit in thousandths of a core, or 0 for unlimited. */
  cpuMilli: z.number().int().min(0).max(1_024_000).default(0),
  /** Maximum number of processes, or 0 for unlimited. */
  maxPids: z.number().int().min(0).max(4_194_304).default(1_024),
  /** Gives the container full privileges on its host. Requires `cell.allowPrivileged`. */
  privileged: z.boolean().default(false),
  ...containerOptionsShape,
  ...devicesShape,
  /** Container labels. */
  labels: z.record(z.string().min(1).max(256), z.string().max(16_384)).default({}),
  /** Free-form text of up to 10,240 bytes. Skep stores it without interpreting it. */
  annotation: z
    .string()
    .refine((text) => utf8Length(text) <= defaults.annotationMaxBytes, {
      message: `must be at most ${defaults.annotationMaxBytes} bytes`,
    })
    .default(''),
};

/** Bytes of a string in UTF-8. Node's Buffer is not available to pure code. */
export function utf8Length(text: string): number {
  let bytes = 0;
  for (const char of text) {
    const code = char.codePointAt(0) ?? 0;
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
  }
  return bytes;
}

/** Truncates a reason to 1,024 characters, as Diego does, and marks it as truncated. */
export function clipReason(reason: string): string {
  const suffix = '(truncated)';
  if (reason.length <= defaults.reasonMaxChars) return reason;
  return reason.slice(0, defaults.reasonMaxChars - suffix.length) + suffix;
}
