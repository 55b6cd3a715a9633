/** Validates step trees. */
import { z } from 'zod';
import { type Step, stepLimits } from './step-tree.ts';

const withoutNul = (max: number) =>
  z
    .string()
    .max(max)
    .regex(/^[^\0]*$/, 'must not contain NUL');

const path = withoutNul(1_024).startsWith('/', 'must be an absolute path');
const user = withoutNul(128).min(1).optional();
const message = withoutNul(1_024).optional();
const url = withoutNul(8_192).regex(
  /^(https?:\/\/[^\s/]|\$\{[\w.-]+\})/,
  'must begin with http:// or https://, or with a reference to a secret',
);
const transfer = { user, artifact: withoutNul(128).min(1).optional() };

const checksum = z
  .string()
  .regex(
    /^(md5:[\da-f]{32}|sha1:[\da-f]{40}|sha256:[\da-f]{64}|sha512:[\da-f]{128})$/i,
    'must be a full md5, sha1, sha256 or sha512 checksum in hex: sha256:SUM in a file, or ,sha256=SUM with --download',
  );

const variable = z.strictObject({
  name: z.string().regex(/^[^=\0\s]+$/, 'must not be empty or contain "=", spaces or NUL'),
  value: withoutNul(stepLimits.bytes),
});

const run = z
  .strictObject({
    kind: z.literal('run'),
    /** The program to run. Defaults to the container's entrypoint and command. */
    path: withoutNul(1_024).min(1).optional(),
    /** Arguments, passed without a shell. */
    args: z.array(withoutNul(stepLimits.bytes)).max(1_024).optional(),
    /** Working directory. Defaults to the container's. */
    dir: path.optional(),
    user,
    /** Additional environment variables, which override the container's. */
    env: z.array(variable).max(1_024).optional(),
    resourceLimits: z
      .strictObject({
        nofile: z
          .number()
          .int()
          .min(1)
          .max(2 ** 30),
      })
      .optional(),
    suppressLogOutput: z.boolean().optional(),
  })
  .refine((step) => step.path !== undefined || step.args === undefined, {
    path: ['path'],
    message: 'is required when args is set',
  });

const notAList = 'must be a single step: wrap a list in {kind: serial, actions: […]}';
const notAStep = 'must be a step, such as {kind: run, path: make}';
const kinds = 'must be run, download, upload, serial, parallel, codependent, timeout, try or emitProgress';

/** A step, or a tree of steps. */
export const stepTreeSchema: z.ZodType<Step> = z.lazy(() =>
  z.discriminatedUnion(
    'kind',
    [
      run,
      z.strictObject({
        kind: z.literal('download'),
        /** The URL of a tar, tgz or zip. */
        from: url,
        /** Directory to extract the archive into. */
        to: path,
        /** Expected checksum, such as `sha256:SUM`. */
        checksum: checksum.optional(),
        ...transfer,
      }),
      z.strictObject({
        kind: z.literal('upload'),
        /** The file in the container. */
        from: path,
        /** Destination URL. */
        to: url,
        method: z.enum(['POST', 'PUT']).optional(),
        ...transfer,
      }),
      z.strictObject({
        kind: z.enum(['serial', 'parallel', 'codependent']),
        actions: z.array(stepTreeSchema).min(1, 'must have at least one step'),
      }),
      z.strictObject({
        kind: z.literal('timeout'),
        action: stepTreeSchema,
        /** Time in ms after which the step is cancelled. */
        timeoutMs: z
          .number()
          .int()
          .min(1)
          .max(2 ** 31 - 1),
      }),
      z.strictObject({ kind: z.literal('try'), action: stepTreeSchema }),
      z.strictObject({
        kind: z.literal('emitProgress'),
        action: stepTreeSchema,
        startMessage: message,
        successMessage: message,
        failureMessagePrefix: message,
      }),
    ],
    {
      error: ({ input }) =>
        Array.isArray(input) ? notAList : typeof input === 'object' && input ? kinds : notAStep,
    },
  ),
);

/** Checks the limits iteratively, because the recursive schema would overflow the stack on a deep tree. */
function excessOf(value: unknown): string | undefined {
  let [level, count] = [[value], 0];
  for (let depth = 1; level.length > 0; depth++) {
    count += level.length;
    if (count > stepLimits.steps)
      return `must have at most ${stepLimits.steps} steps: move longer sequences into a script`;
    if (depth > stepLimits.depth) return `may be nested at most ${stepLimits.depth} levels deep`;
    level = level.flatMap((step) => {
      const { action = [], actions = [] } = Object(step) as Record<string, unknown>;
      return [action, actions].flat();
    });
  }
  return undefined;
}

/** Returns a message phrased to follow the field's name, or "It". */
function phrase(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code === 'unrecognized_keys')
    return `has no field ${issue.keys.map((key) => JSON.stringify(key)).join(' or ')}`;
  if (issue.code === 'invalid_value') return `must be ${issue.values.join(' or ')}`;
  if (issue.code === 'too_small' || issue.code === 'too_big') {
    const bound = issue.code === 'too_small' ? `at least ${issue.minimum}` : `at most ${issue.maximum}`;
    return `must ${issue.origin === 'number' ? 'be' : 'have a length of'} ${bound}`;
  }
  if (issue.code !== 'invalid_type') return undefined;
  return issue.input === undefined ? 'is missing' : `must be of type ${issue.expected}`;
}

const checked = z.unknown().transform((value, context): Step => {
  const refuse = (text: string, at: PropertyKey[] = []): never => {
    context.issues.push({ code: 'custom', message: text, path: at, input: undefined });
    return z.NEVER;
  };
  const excess = excessOf(value);
  if (excess !== undefined) return refuse(excess);

  const { data, error } = stepTreeSchema.safeParse(value, { error: phrase });
  for (const issue of error?.issues ?? []) refuse(issue.message, issue.path);
  if (data === undefined) return z.NEVER;

  return JSON.stringify(data).length > stepLimits.bytes
    ? refuse(`must be at most ${stepLimits.bytes} characters when encoded as JSON`)
    : data;
});

// Opaque to tools that walk the schemas, so that they do not recurse forever.
export const stepSchema = checked as z.ZodType<Step, Step>;
