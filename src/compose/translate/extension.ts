/** Schemas for `x-skep`, which holds settings that Compose cannot express. Fields use the API's names and units. */

import { z } from 'zod';
import { phrase } from '../../api/validation.ts';
import { isRecord } from '../../base/core/collections.ts';
import { applicationShape } from '../../model/application.ts';
import { applicationLimits } from '../../model/application-names.ts';
import { serviceScheduleSchema } from '../../model/application-schedule.ts';
import { autoscaleSchema } from '../../model/autoscale.ts';
import { desiredLrpSpecSchema } from '../../model/desired-lrp.ts';
import { watchImageSchema } from '../../model/image-watch.ts';
import { logBytesIn, logRateSchema } from '../../model/log-limit.ts';
import { dataDirectorySchema } from '../../model/mount.ts';
import { prioritySchema } from '../../model/placement.ts';
import { forwardAuthSchema, routeShape, routeTargetSchema } from '../../model/route.ts';
import { reloadSignalSchema } from '../../model/secret.ts';
import { stepSchema } from '../../model/step.ts';
import { backupSettingsSchema } from '../../model/volume-backup.ts';
import type { Path } from '../read/finding.ts';
import { failoverExtensionSchema } from './failover.ts';
import { type Location } from './location.ts';

/**
 * Wraps a schema to also accept a short form, which `expand` converts to the long form.
 * @param shortForm the short form's JSON Schema, for editors
 */
const withShortForm = <T extends z.ZodType>(
  shortForm: object,
  expand: (value: unknown, context: z.RefinementCtx) => unknown,
  whole: T,
) => z.preprocess(expand, whole).meta({ shortForm });

const variables = z.array(z.string().min(1)).default([]);

export const projectExtensionSchema = z.strictObject({
  /** Variables that are not treated as secrets, regardless of their name or source. */
  plain: variables,
  /** Variables whose values are stored in the cluster. If one is unset, its secret is left unchanged. */
  stored: variables,
  /** Absolute bind mount paths to store in volumes instead, which Skep can back up and move. */
  bindsAsVolumes: z
    .array(
      withShortForm(
        { type: 'string' },
        (path) => (typeof path === 'string' ? path.replace(/(?<=.)\/$/, '') : path),
        dataDirectorySchema,
      ),
    )
    .max(applicationLimits.volumes)
    .default([]),
  middlewares: applicationShape.middlewares,
  /** Enables automatic failover for all volumes, with the longest period of writes that it may lose, such as `15m`. */
  failover: failoverExtensionSchema.optional(),
  /** `false` turns restore points off. `true` also makes them for a mirrored database on a disk without snapshots. */
  restorePoints: z.boolean().optional(),
});
export type ProjectExtension = z.infer<typeof projectExtensionSchema>;

const {
  protocol: _protocol,
  host: _host,
  path: _path,
  listen: _listen,
  targets: _all,
  ...settings
} = routeShape;
const routeSchema = withShortForm(
  { type: 'string' },
  (route) => (typeof route === 'string' ? { name: route } : route),
  z.strictObject({
    /** The route name, in the format that `skep route add` accepts. */
    name: z.string(),
    port: routeTargetSchema.shape.port.optional(),
    weight: routeTargetSchema.shape.weight,
    ...settings,
    https: settings.https.unwrap().optional(),
    forwardAuth: forwardAuthSchema
      .partial({ guid: true })
      .extend({
        /** A service in this file. Use `guid` for any other service in the cluster. */
        service: z.string().optional(),
      })
      .refine(
        ({ service, guid }) => (service === undefined) !== (guid === undefined),
        'requires either service (a service in this file) or guid (the full name of another service)',
      )
      .optional(),
  }),
);

const updateSchema = applicationShape.services.element.shape.update.unwrap();
const lrpFields = Object.keys(desiredLrpSpecSchema.shape).filter(
  (name) => !['guid', 'domain'].includes(name),
);

const scheduleSchema = serviceScheduleSchema.omit({ name: true }).extend({
  // The command to run. Numbers and booleans, as in `[sleep, 5]`, are converted to strings.
  command: withShortForm(
    { type: 'array', items: { type: ['string', 'number', 'boolean'] }, minItems: 1 },
    (words) =>
      Array.isArray(words) ? words.map((word) => (typeof word === 'object' ? word : `${word}`)) : words,
    serviceScheduleSchema.shape.command,
  ).optional(),
});

/** YAML parses the `5` in `args: [5]` as a number. `3.10` would lose its zero, so it must be quoted. */
const stepsSchema = z.preprocess(
  (tree): unknown =>
    JSON.parse(JSON.stringify(tree), (key, part: unknown) => {
      const asText = (word: unknown) =>
        Number.isSafeInteger(word) || typeof word === 'boolean' ? JSON.stringify(word) : word;
      if (key === 'args' && Array.isArray(part)) return part.map(asText);
      return key === 'value' ? asText(part) : part;
    }),
  stepSchema,
);

export const serviceExtensionSchema = z.strictObject({
  /** The names that clients use to reach the service, such as `shop.example.com`. */
  routes: z.array(routeSchema).default([]),
  canary: updateSchema.shape.canary,
  /** Services with a higher priority are placed first. */
  priority: prioritySchema,
  /** Scales the number of instances automatically based on load. */
  autoscale: autoscaleSchema
    .refine(({ min, max }) => min <= max, 'must not have min greater than max')
    .refine(
      ({ min, max, requests, cpuPercent }) =>
        max <= Math.max(1, min) || (requests ?? cpuPercent) !== undefined,
      'requires requests or cpuPercent, the target load per instance',
    )
    .optional(),
  /** The container paths of mounts that several instances may write to. */
  sharedMounts: desiredLrpSpecSchema.shape.sharedMounts,
  /** Checks the registry for a newer image in the same series. `true` reports new images without updating. */
  watchImage: withShortForm(
    { type: ['boolean', 'null'] },
    (value, context) => {
      if (!value || isRecord(value)) return value || undefined;
      if (value !== true)
        context.addIssue({ code: 'custom', message: 'must be true, false or a mapping of options' });
      return {};
    },
    watchImageSchema.optional(),
  ).optional(),
  /** The maximum number of log lines per second for each container. Excess lines are dropped. */
  logLinesPerSecond: logRateSchema,
  /** The maximum number of log bytes per second for each container, such as `64K`. */
  logBytesPerSecond: withShortForm(
    { type: 'string', pattern: '^[0-9.]+ ?[kmgKMG]?[iI]?[bB]?$' },
    (value) => (typeof value === 'string' ? (logBytesIn(value) ?? value) : value),
    logRateSchema,
  ).optional(),
  /** How instances are replaced during an update. */
  update: updateSchema.optional(),
  /** Steps that run to completion first. */
  setup: stepsSchema.optional(),
  /** Steps that run in place of the command. */
  main: stepsSchema.optional(),
  /** Builds the image with a command on your machine instead of `docker build`. */
  build: z
    .strictObject({
      command: z
        .array(z.union([z.string(), z.number(), z.boolean()]).transform(String))
        .refine(
          (words) => words[0] !== '' && !words.join().includes('\0'),
          'must specify an executable and contain no NUL characters',
        )
        .refine(
          (words) => words.join().includes('{image}'),
          'must contain the {image} placeholder for the image name',
        ),
    })
    .optional(),
  /** Maps a file's path in the container to the signal to send when it changes, instead of replacing the instance. */
  reload: z
    .record(
      z.string(),
      withShortForm(
        { type: 'string', pattern: '^(SIG|sig)?(HUP|USR[12]|WINCH|hup|usr[12]|winch)$' },
        (name) => (typeof name === 'string' ? name.toUpperCase().replace(/^(SIG)?/, 'SIG') : name),
        reloadSignalSchema,
      ),
    )
    .default({}),
  /** Scheduled jobs, keyed by name. */
  schedules: z.record(z.string(), scheduleSchema).default({}),
  /** Raw fields of the service definition. They override all other keys and are validated with the full definition. */
  lrp: z
    .strictObject(Object.fromEntries(lrpFields.map((name) => [name, z.unknown().optional()])))
    .default({}),
});
export type ServiceExtension = z.infer<typeof serviceExtensionSchema>;

const backupSchema = z.strictObject(backupSettingsSchema.shape).partial().required({ target: true });
export type BackupExtension = z.infer<typeof backupSchema>;

export const volumeExtensionSchema = z.strictObject({
  /** If `true`, each instance gets its own volume. If `false`, all instances share one. */
  each: z.boolean().optional(),
  /** Keeps a standby copy on another host. `false` disables it. */
  standby: applicationShape.volumes.unwrap().element.shape.standby,
  /** Overrides the application's `failover` for this volume. */
  failover: failoverExtensionSchema.optional(),
  /** Backs up the volume to its own target. `on` and `off` control whether cluster backups include it. */
  backup: backupSchema.meta({ shortForm: { enum: ['off', 'on'] } }).optional(),
});

const coverSchema = volumeExtensionSchema.extend({ backup: z.enum(['off', 'on']).optional() });

/** Each form of `backup` has its own schema, so that errors point to the invalid field. */
export function volumeExtensionOf(volume: { readonly [key: `x-${string}`]: unknown }, location: Location) {
  const extension = volume['x-skep'];
  const isWord = isRecord(extension) && typeof extension['backup'] === 'string';
  return extensionOf(isWord ? coverSchema : volumeExtensionSchema, volume, location);
}

export const contentExtensionSchema = z.strictObject({
  /** If `true`, it belongs to this application and its content is stored in the cluster. */
  stored: z.boolean().optional(),
  /** If `true`, the content is a directory archive. */
  folder: z.boolean().optional(),
});

/**
 * Parses the `x-skep` of a project, service, volume, secret or config. An invalid one is reported and treated as empty.
 */
export function extensionOf<T extends z.ZodType>(
  schema: T,
  owner: { readonly [key: `x-${string}`]: unknown },
  ownerLocation: Location,
): z.infer<T> {
  const location = ownerLocation.at('x-skep');
  const { data, error } = schema.safeParse(typed(owner['x-skep'] ?? {}, location), { error: phrase });
  for (const issue of error?.issues ?? []) refuseIssue(location.at(...(issue.path as Path)), issue);
  return data ?? schema.parse({});
}

export function refuseIssue(location: Location, issue: z.core.$ZodIssue): void {
  // If only one member of a union has the right type, report that member's errors.
  const [meant, other] = (issue.code === 'invalid_union' ? issue.errors : []).filter((all) =>
    all.every(({ path, code }) => path.length > 0 || code === 'unrecognized_keys'),
  );
  if (meant !== undefined && other === undefined) {
    for (const inner of meant) refuseIssue(location.at(...(inner.path as Path)), inner);
    return;
  }
  if (issue.code !== 'unrecognized_keys') return location.refuse(`It ${rulesOf(issue).join(', or it ')}.`);
  for (const key of issue.keys) location.at(key).refuse(unknownKeyText(key));
}

function unknownKeyText(key: string): string {
  if (key === 'mirror' || key === 'maxLoss')
    return 'This key belongs inside failover, as in "failover: {maxLoss: 15m, mirror: false}".';

  const schemas = {
    'the top-level': projectExtensionSchema,
    "a service's": serviceExtensionSchema,
    "a volume's": volumeExtensionSchema,
  };
  const places = Object.entries(schemas).flatMap(([place, { shape }]) =>
    Object.hasOwn(shape, key) ? `${place} x-skep` : [],
  );
  return places.length > 0
    ? `This key is not valid here. It belongs in ${places.join(' or ')}.`
    : 'Unknown x-skep key. See docs/reference/compose.md for valid keys.';
}

/** Lists the rules that a value breaks. A key with several forms has one rule for each form. */
function rulesOf(issue: z.core.$ZodIssue): string[] {
  const broken = issue.code === 'invalid_union' ? issue.errors.flat() : [];
  const isOfValue = broken.length > 0 && broken.every(({ path }) => path.length === 0);
  return [...new Set((isOfValue ? broken : [issue]).map(({ message }) => message))];
}

/** Restores numbers and booleans, because interpolation always yields strings, even in `port: ${PORT}`. */
function typed(value: unknown, location: Location): unknown {
  if (Array.isArray(value)) return value.map((item, at) => typed(item, location.at(at)));
  if (isRecord(value))
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, typed(item, location.at(key))]),
    );
  const isTyped = typeof value === 'string' && /^(-?(0|[1-9]\d{0,14})|true|false)$/.test(value);
  return isTyped && location.parts.some(({ variable }) => variable) ? JSON.parse(value) : value;
}
