/**
 * An application: services, volumes, routes and secrets that are planned, applied and removed together. Each
 * application is a Diego domain.
 */

import { z } from 'zod';
import { applicationLimits as limits, lrpNameOf } from './application-names.ts';
import { scheduleNameOf, scheduleOwner, serviceScheduleSchema } from './application-schedule.ts';
import { networkNameSchema } from './container-network.ts';
import { desiredLrpSpecSchema } from './desired-lrp.ts';
import { dockerVolumePatternSchema } from './docker-volume.ts';
import { dataDirectorySchema } from './mount.ts';
import { backPaceSchema, failureActionSchema, rolloutAtOnceMax } from './rollout.ts';
import { applicationRouteSchema, routeName } from './route.ts';
import { scheduleNameSchema } from './schedule.ts';
import { secretKindSchema, secretNameSchema } from './secret.ts';
import { secretText, usesOf } from './secret-use.ts';
import { volumeDriverSchema, volumeNameSchema } from './volume.ts';
import { failoverSettingSchema } from './volume-failover.ts';
import { standbySettingSchema } from './volume-standby.ts';

/** Follows the rules for Compose project names. Used in hostnames. */
export const applicationNameSchema = z
  .string()
  .max(63, 'must be at most 63 characters')
  .regex(
    /^[a-z0-9][a-z0-9_-]*$/,
    'may only contain lowercase letters, digits, "_" and "-", and must start with a letter or digit',
  );

const serviceKeySchema = z
  .string()
  .max(63, 'must be at most 63 characters')
  .regex(/^[\w.-]+$/, 'may only contain letters, digits, ".", "_" and "-"');

/** The fields have the same meaning and defaults as in a service update. */
const updatePolicySchema = z.strictObject({
  /** How many instances to replace at the same time. */
  atOnce: z.number().int().min(1).max(rolloutAtOnceMax).optional(),
  /** Time a new instance must stay healthy before the next is replaced, in ms. */
  steadyMs: z.number().int().min(0).max(3_600_000).optional(),
  /** Timeout for each replacement to become healthy, in ms. */
  timeoutMs: z.number().int().min(1_000).max(86_400_000).optional(),
  /** Monitoring period after the last replacement, in ms. */
  watchMs: z.number().int().min(0).max(86_400_000).optional(),
  /** Lets a single instance stop first if there is no capacity for two. */
  stopFirst: z.boolean().optional(),
  /** Stops each old instance before its replacement starts. */
  noOverlap: z.boolean().optional(),
  /** Number of instances to replace before the update pauses for confirmation. */
  canary: z.number().int().min(1).optional(),
  /** What a failure does. By default, the update rolls back unless the new version may have changed data. */
  onFailure: failureActionSchema.optional(),
  /** `atOnce`, `steadyMs`, `watchMs` and `noOverlap` for the rollback, when the update fails. */
  backPace: backPaceSchema.optional(),
  /** The image upgrades its own PostgreSQL data, so Skep does not compare their major versions. */
  imageUpgradesData: z.boolean().optional(),
});

const dependencySchema = z.strictObject({
  service: serviceKeySchema,
  /** State that all instances of the dependency must reach before this service is created or updated. */
  condition: z.enum(['started', 'healthy', 'completed']).default('started'),
  /** Deploys this service even if the dependency fails. */
  optional: z.boolean().optional(),
  /** Restarts this service when a deployment updates the other one. */
  restart: z.boolean().optional(),
});

const serviceSchema = z.strictObject({
  /** The service's name in the Compose file. */
  name: serviceKeySchema,
  /** `guid` is `APPLICATION_SERVICE`, and `domain` is the application. Secrets and files have no version. */
  lrp: desiredLrpSpecSchema,
  update: updatePolicySchema.default({}),
  dependsOn: z.array(dependencySchema).max(limits.services).default([]),
  /** Ports that other services connect to. They also appear in `lrp.expose` and in the plan. */
  dialled: z
    .array(z.strictObject({ port: z.number().int().min(1).max(65_535), by: serviceKeySchema }))
    .max(256)
    .default([]),
  /** Scheduled jobs that use this service's configuration or run inside it. */
  schedules: z.array(serviceScheduleSchema).max(64).optional(),
});
export type ApplicationService = z.infer<typeof serviceSchema>;

const volumeSchema = z.strictObject({
  /** Name used in mounts. If a mount sets `each`, the settings apply to `NAME.0`, `NAME.1` and so on. */
  name: volumeNameSchema,
  driver: volumeDriverSchema.optional(),
  /** Standby copy, or `false` to disable it. If omitted, the current setting is kept. */
  standby: standbySettingSchema.or(z.literal(false)).optional(),
  /** Automatic failover, or `false` to disable it. Overrides the application's setting. */
  failover: failoverSettingSchema.or(z.literal(false)).optional(),
  /** Whether cluster backups include the volume. If omitted, the current setting is kept. */
  backup: z.enum(['off', 'on']).optional(),
  /** Whether the volume must already exist. */
  external: z.boolean().optional(),
  /**
   * A Docker volume name, which may contain `{{.Task.Slot}}`. If this volume is new and a host has the Docker volume,
   * it is adopted in place.
   */
  adopt: dockerVolumePatternSchema.optional(),
  /** The host directory that it replaces. A new volume is rejected while any host has data there. */
  hostPath: dataDirectorySchema.optional(),
  /** Directory from which the client populates a new volume, once. `digest` changes with the directory. */
  fill: z
    .strictObject({ folder: z.string().min(1).max(4_096), digest: z.string().min(1).max(128) })
    .optional(),
});
/** The digest of a directory that only sets its volume's owner or mode. */
export const emptyDigest = 'empty';
export type ApplicationVolume = z.infer<typeof volumeSchema>;

const secretSchema = z.strictObject({
  kind: secretKindSchema,
  /** Name used by services. Starts with `APPLICATION_` unless it is external. */
  name: secretNameSchema,
  /** The value. If omitted, the stored value is kept. */
  base64: z.base64().optional(),
  /** Whether it is managed outside the application and must already exist. */
  external: z.boolean().optional(),
});
export type ApplicationSecret = z.infer<typeof secretSchema>;

/**
 * Middleware settings by name, in Traefik's label format: `{ auth: { 'basicauth.users': '…' } }`. Also includes Traefik
 * entry points and TLS options, as `web@entrypoint` and `strict@tls`.
 */
const middlewaresSchema = z.record(
  z.string().min(1).max(128),
  z.record(z.string().min(1).max(256), z.string().max(65_536)),
);

export const applicationShape = {
  name: applicationNameSchema,
  services: z.array(serviceSchema).max(limits.services),
  /** Volumes with settings. A volume that is only mounted is created too. */
  volumes: z.array(volumeSchema).max(limits.volumes).default([]),
  /** Automatic failover for all volumes, or `false` to disable it. If omitted, each volume keeps its setting. */
  failover: failoverSettingSchema.or(z.literal(false)).optional(),
  /** `false` turns restore points off. `true` also makes them for a mirrored database on a disk without snapshots. */
  restorePoints: z.boolean().optional(),
  /** Routes to this application's services. */
  routes: z.array(applicationRouteSchema).max(limits.routes).default([]),
  /** All secrets and files that the services use. */
  secrets: z.array(secretSchema).max(limits.secrets).default([]),
  /** Middlewares that other applications can refer to. */
  middlewares: middlewaresSchema.default({}),
  /** Networks that the services use and that must already exist. */
  externalNetworks: z.array(networkNameSchema).max(256).default([]),
  /** Makes `local` the default mode of published ports, in later deployments too. Set by a migration from Compose. */
  localPorts: z.literal(true).optional(),
};

/** The spec that a client sends. `specProblem` checks it for consistency. */
export const applicationSpecSchema = z.strictObject({
  ...applicationShape,
  /** Services for which the file sets no restart policy. Those that are new workers stay stopped if they fail. */
  withoutRestartPolicy: z.array(serviceKeySchema).max(limits.services).optional(),
});
export type ApplicationSpec = z.infer<typeof applicationSpecSchema>;
/** An application spec before defaults are applied. */
export type ApplicationInput = z.input<typeof applicationSpecSchema>;

/** Sorts services after their dependencies. Omits services in a cycle and those that depend on them. */
export function inDependencyOrder<T extends Pick<ApplicationService, 'name' | 'dependsOn'>>(
  services: readonly T[],
): T[] {
  const waiting = new Map(services.map((service) => [service.name, service]));
  const ordered: T[] = [];
  for (;;) {
    const next = [...waiting.values()].filter(
      (service) => !service.dependsOn.some((on) => waiting.has(on.service)),
    );
    if (next.length === 0) return ordered;
    for (const { name } of next) waiting.delete(name);
    ordered.push(...next);
  }
}

/** Returns the named services and their transitive dependencies. */
export function withNeeded(
  services: readonly ApplicationService[],
  names: readonly string[],
): ApplicationService[] {
  const needed = new Set(names);
  // Iteration also visits names added along the way.
  for (const name of needed)
    for (const { service } of services.find((service) => service.name === name)?.dependsOn ?? [])
      needed.add(service);
  return services.filter(({ name }) => needed.has(name));
}

export const withoutFailureActions = (spec: ApplicationSpec): ApplicationSpec => ({
  ...spec,
  services: spec.services.map(({ update: { onFailure: _onFailure, ...update }, ...service }) => ({
    ...service,
    update,
  })),
});

/** Returns the first inconsistency in the spec, or undefined if there is none. */
export function specProblem(spec: ApplicationSpec): string | undefined {
  return problemsOf(spec).next().value ?? undefined;
}

function* problemsOf({ name, services, volumes, routes, secrets }: ApplicationSpec): Generator<string, void> {
  const guids: string[] = services.map(({ lrp }) => lrp.guid);
  const secretNames = secrets.map((secret) => `${secret.kind} ${secret.name}`);
  yield* twice([
    ...guids.map((guid) => `service ${guid}`),
    ...volumes.map((volume) => `volume ${volume.name}`),
    ...routes.map((route) => `route ${routeName(route)}`),
    ...secretNames,
    ...services.flatMap(({ lrp, schedules = [] }) =>
      schedules.map(
        (schedule) => `schedule ${scheduleNameOf(scheduleOwner(lrp, schedule.sidecar), schedule.name)}`,
      ),
    ),
  ]);
  for (const service of services) yield* serviceProblems(name, service, services, new Set(secretNames));
  const ordered = inDependencyOrder(services);
  const circle = services.filter((service) => !ordered.includes(service)).map((service) => service.name);
  if (circle.length > 0) yield `dependency cycle detected: ${circle.join(', ')}`;
  for (const route of routes) {
    const other = route.targets.find(({ guid }) => !guids.includes(guid));
    if (other)
      yield `route ${routeName(route)} points to ${other.guid}, which is not a service in application ${name}`;
  }

  for (const { kind, name: own, external, base64 } of secrets) {
    if (external && base64 !== undefined) yield `${kind} ${own} is external, so it cannot have a value`;
    if (!external && !own.startsWith(`${name}_`)) yield `the name of ${kind} ${own} must begin with ${name}_`;
  }
}

function* twice(names: readonly string[]): Generator<string> {
  const seen = new Set<string>();
  for (const name of names) {
    if (seen.has(name)) yield `${name} is specified twice`;
    seen.add(name);
  }
}

function* serviceProblems(
  application: string,
  { name, lrp, dependsOn, update: { canary }, schedules = [] }: ApplicationService,
  services: readonly ApplicationService[],
  secrets: ReadonlySet<string>,
): Generator<string> {
  const guid = lrpNameOf(application, name);
  if (lrp.guid !== guid) yield `lrp.guid of service ${name} must be ${guid}, not ${lrp.guid}`;
  if (lrp.domain !== application) yield `the domain of service ${name} must be ${application}`;
  if (canary !== undefined && canary >= lrp.instances && !(lrp.everyCell || lrp.autoscale))
    yield `the canary count of service ${name} must be less than its number of instances, ${lrp.instances}`;
  for (const schedule of schedules) {
    const whole = scheduleNameOf(scheduleOwner(lrp, schedule.sidecar), schedule.name);
    if (!scheduleNameSchema.safeParse(whole).success) yield `the name of schedule ${whole} is too long`;
    if (schedule.in === true && schedule.command === undefined) yield `schedule ${whole} needs a command`;
  }

  for (const { service, condition } of dependsOn) {
    const other = services.find((candidate) => candidate.name === service);
    if (other === undefined)
      yield `service ${name} depends on ${service}, which is not a service in application ${application}`;
    else if (condition === 'completed' && other.lrp.completes === undefined)
      yield `service ${name} waits for ${service} to complete, but ${service} is configured to restart whenever it exits`;
  }
  for (const use of usesOf(lrp).map(secretText))
    if (!secrets.has(use)) yield `service ${name} refers to ${use}, which is not defined`;
}
