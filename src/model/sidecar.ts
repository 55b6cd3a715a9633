/** A sidecar is an additional container in an instance. It has its own image, and shares the instance's network. */
import { z } from 'zod';
import { checkSchema, healthcheckSchema } from './check.ts';
import { containerOptionsShape, devicesShape } from './container-options.ts';
import { defaults } from './defaults.ts';
import { imageReferenceSchema } from './image-reference.ts';
import { logRateSchema } from './log-limit.ts';
import { sidecarNamePattern, sidecarsMax } from './sidecar-use.ts';
import { runActionSchema, workloadShape as shape } from './workload.ts';

// All containers of an instance have one network, one host name and one resolver.
const {
  networkMode: _mode,
  networks: _networks,
  innerNetworks: _inner,
  hostname: _hostname,
  domainname: _domainname,
  extraHosts: _hosts,
  dns: _dns,
  dnsSearch: _search,
  dnsOptions: _options,
  ...ownOptions
} = containerOptionsShape;

export const sidecarNameSchema = z
  .string()
  .regex(
    sidecarNamePattern,
    'must be up to 63 letters, digits, ".", "_" and "-", and not begin with "." or "-"',
  );

export const sidecarShape = {
  /** Name of the sidecar, for logs and `skep exec`. */
  name: sidecarNameSchema,
  image: imageReferenceSchema,
  /** Image digest. If a request omits it, Skep resolves `image`. */
  imageDigest: z
    .string()
    .regex(/^sha256:[a-f0-9]{64}$/)
    .optional(),
  /**
   * By default, the sidecar starts before the main container and stops after it. If set, it starts once the main
   * container has `started` or is `healthy`, and stops first.
   */
  after: z.enum(['started', 'healthy']).optional(),
  /** With `after`: earlier sidecars that must be healthy before it starts. */
  waitsFor: z.array(sidecarNameSchema).min(1).max(sidecarsMax).optional(),
  /** With `after`, treats exit status 0 as completion. With `must`, it is only healthy once it has completed. */
  completes: z.enum(['must', 'may']).optional(),
  pull: shape.pull,
  action: runActionSchema.default({ kind: 'run', args: [] }),
  entrypoint: shape.entrypoint,
  env: shape.env,
  secrets: shape.secrets,
  files: shape.files,
  mounts: shape.mounts,
  memoryMb: shape.memoryMb,
  diskMb: shape.diskMb,
  cpuWeight: shape.cpuWeight,
  cpuMilli: shape.cpuMilli,
  maxPids: shape.maxPids,
  privileged: shape.privileged,
  ...ownOptions,
  ...devicesShape,
  labels: shape.labels,
  logLinesPerSecond: logRateSchema,
  logBytesPerSecond: logRateSchema,
  checks: z.array(checkSchema).max(16).default([]),
  healthcheck: healthcheckSchema.optional(),
  readinessChecks: z.array(checkSchema).max(16).default([]),
  startTimeoutMs: z.number().int().min(0).max(86_400_000).default(defaults.startTimeoutMs),
  stopGraceMs: z.number().int().min(0).max(3_600_000).default(defaults.stopGraceMs),
};

const sidecarSchema = z
  .strictObject(sidecarShape)
  .refine(({ after, completes }) => completes === undefined || after !== undefined, {
    path: ['completes'],
    message:
      'requires the "after" setting, because a sidecar that starts before the main container must keep running',
  });
export type Sidecar = Readonly<z.infer<typeof sidecarSchema>>;
/** A sidecar before defaults are applied. */
export type SidecarInput = z.input<typeof sidecarSchema>;

export const sidecarsSchema = z
  .array(sidecarSchema)
  .max(sidecarsMax, `must list at most ${sidecarsMax} sidecars`)
  .superRefine((all, context) => {
    const names = all.map(({ name }) => name);
    const twice = names.find((name, at) => names.indexOf(name) !== at);
    if (twice !== undefined)
      context.addIssue({ code: 'custom', message: `lists the sidecar "${twice}" twice` });
    for (const [at, { after, waitsFor = [] }] of all.entries()) {
      const wrong = waitsFor.find((name) => after === undefined || !names.slice(0, at).includes(name));
      if (wrong !== undefined)
        context.addIssue({
          code: 'custom',
          path: [at, 'waitsFor'],
          message: `requires "after" and may only refer to earlier sidecars, not "${wrong}"`,
        });
    }
  });
