/** `x-skep`: what Compose cannot say. Its fields have the names and units of the API. */

import { z } from 'zod';
import { phrase } from '../../api/validation.ts';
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
import { isObject, type Location } from './location.ts';

/**
 * A schema that also takes a short form, which `expand` turns into the whole one.
 * @param shortForm its JSON Schema, for editors
 */
const withShortForm = <T extends z.ZodType>(
  shortForm: object,
  expand: (value: unknown, context: z.RefinementCtx) => unknown,
  whole: T,
) => z.preprocess(expand, whole).meta({ shortForm });

const variables = z.array(z.string().min(1)).default([]);

export const projectExtensionSchema = z.strictObject({
  /** Variables that are no secrets, whatever their names and origins. */
  plain: variables,
  /** Variables whose values the cluster has. If one is not set, its secret stays as it is. */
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
    /** As `skep route add` takes it. */
    name: z.string(),
    port: routeTargetSchema.shape.port.optional(),
    weight: routeTargetSchema.shape.weight,
    ...settings,
    https: settings.https.unwrap().optional(),
    forwardAuth: forwardAuthSchema
      .partial({ guid: true })
      .extend({
        /** A service of this file. `guid` names any LRP. */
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
  // YAML makes a number of `[sleep, 5]`.
  command: withShortForm(
    { type: 'array', items: { type: ['string', 'number', 'boolean'] }, minItems: 1 },
    (words) =>
      Array.isArray(words) ? words.map((word) => (typeof word === 'object' ? word : `${word}`)) : words,
    serviceScheduleSchema.shape.command,
  ).optional(),
});

/** YAML makes a number of `5` in `args: [5]`. `3.10` would lose its zero, so it needs quotes. */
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
  /** The names under which clients reach it, such as `shop.example.com`. */
  routes: z.array(routeSchema).default([]),
  canary: updateSchema.shape.canary,
  /** Higher is placed first. */
  priority: prioritySchema,
  /** Skep changes the number of instances with the load. */
  autoscale: autoscaleSchema
    .refine(({ min, max }) => min <= max, 'must not have min greater than max')
    .refine(
      ({ min, max, requests, cpuPercent }) =>
        max <= Math.max(1, min) || (requests ?? cpuPercent) !== undefined,
      'requires requests or cpuPercent, the target load per instance',
    )
    .optional(),
  /** Skep asks the registry for a newer image of the same series. `true`: it reports one, and updates nothing. */
  watchImage: withShortForm(
    { type: ['boolean', 'null'] },
    (value, context) => {
      if (!value || isObject(value)) return value || undefined;
      if (value !== true)
        context.addIssue({ code: 'custom', message: 'must be true, false or a mapping of options' });
      return {};
    },
    watchImageSchema.optional(),
  ).optional(),
  /** Skep keeps so many log lines of each container in a second, and drops the rest. */
  logLinesPerSecond: logRateSchema,
  /** The same for the bytes of those lines, such as `64K`. */
  logBytesPerSecond: withShortForm(
    { type: 'string', pattern: '^[0-9.]+ ?[kmgKMG]?[iI]?[bB]?$' },
    (value) => (typeof value === 'string' ? (logBytesIn(value) ?? value) : value),
    logRateSchema,
  ).optional(),
  /** How its instances are replaced. */
  update: updateSchema.optional(),
  /** Steps that run first, to their end. */
  setup: stepsSchema.optional(),
  /** Steps that run in place of the command. */
  main: stepsSchema.optional(),
  /** A program of the user's machine makes the image, in place of `docker build`. */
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
  /** By the path in the container: the signal that its file gets in place of an update. */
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
  /** Jobs by their names. */
  schedules: z.record(z.string(), scheduleSchema).default({}),
  /** Fields of the LRP. They win over all other keys, and are checked with the whole LRP. */
  lrp: z
    .strictObject(Object.fromEntries(lrpFields.map((name) => [name, z.unknown().optional()])))
    .default({}),
});
export type ServiceExtension = z.infer<typeof serviceExtensionSchema>;

const backupSchema = z.strictObject(backupSettingsSchema.shape).partial().required({ target: true });
export type BackupExtension = z.infer<typeof backupSchema>;

export const volumeExtensionSchema = z.strictObject({
  /** `true`: each instance has a volume of its own. `false`: all share one. */
  each: z.boolean().optional(),
  /** Keeps a copy on another cell. `false`: none. */
  standby: applicationShape.volumes.unwrap().element.shape.standby,
  /** Overrides the application's `failover` for this volume. */
  failover: failoverExtensionSchema.optional(),
  /** Backs it up to a target of its own. `off` and `on` say whether the backups of the cluster hold it. */
  backup: backupSchema.meta({ shortForm: { enum: ['off', 'on'] } }).optional(),
});

const coverSchema = volumeExtensionSchema.extend({ backup: z.enum(['off', 'on']).optional() });

/** Each form of `backup` has its own schema, so that a finding names the wrong field. */
export function volumeExtensionOf(volume: { readonly [key: `x-${string}`]: unknown }, location: Location) {
  const extension = volume['x-skep'];
  const isWord = isObject(extension) && typeof extension['backup'] === 'string';
  return extensionOf(isWord ? coverSchema : volumeExtensionSchema, volume, location);
}

export const contentExtensionSchema = z.strictObject({
  /** `true`: it belongs to this application, and the cluster has its content. */
  stored: z.boolean().optional(),
  /** `true`: its content is a packed directory. */
  folder: z.boolean().optional(),
});

/** The `x-skep` of the project, a service, a volume, a secret or a config. If it is wrong, it counts as empty. */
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
  // If only one of several forms has the right type, its mistakes are those to name.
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

/** A variable always gives text, also in `port: ${PORT}`. */
function typed(value: unknown, location: Location): unknown {
  if (Array.isArray(value)) return value.map((item, at) => typed(item, location.at(at)));
  if (isObject(value))
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, typed(item, location.at(key))]),
    );
  const isTyped = typeof value === 'string' && /^(-?(0|[1-9]\d{0,14})|true|false)$/.test(value);
  return isTyped && location.parts.some(({ variable }) => variable) ? JSON.parse(value) : value;
}
