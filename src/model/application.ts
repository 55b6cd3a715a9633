/** An application: services, volumes, routes and secrets that are planned, applied and removed together. It is a domain. */

import { z } from 'zod';
import { applicationLimits as limits, lrpNameOf } from './application-names.ts';
import { scheduleNameOf, scheduleOwner, serviceScheduleSchema } from './application-schedule.ts';
import { networkNameSchema } from './container-network.ts';
import { desiredLrpSpecSchema } from './desired-lrp.ts';
import { dockerVolumePatternSchema } from './docker-volume.ts';
import { dataDirectorySchema } from './mount.ts';
import { backPaceSchema, rolloutAtOnceMax } from './rollout.ts';
import { applicationRouteSchema, routeName } from './route.ts';
import { scheduleNameSchema } from './schedule.ts';
import { secretKindSchema, secretNameSchema } from './secret.ts';
import { secretText, usesOf } from './secret-use.ts';
import { volumeDriverSchema, volumeNameSchema } from './volume.ts';
import { failoverSettingSchema } from './volume-failover.ts';
import { standbySettingSchema } from './volume-standby.ts';

/** As the name of a Compose project. It is a part of host names. */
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

/** The fields mean what they mean in an update of an LRP, and have the same defaults. */
const updatePolicySchema = z.strictObject({
  /** How many instances to replace at the same time. */
  atOnce: z.number().int().min(1).max(rolloutAtOnceMax).optional(),
  /** Time a new instance must stay healthy before the next is replaced, in ms. */
  steadyMs: z.number().int().min(0).max(3_600_000).optional(),
  /** Timeout for each replacement to become healthy, in ms. */
  timeoutMs: z.number().int().min(1_000).max(86_400_000).optional(),
  /** Monitoring period after the last replacement, in ms. */
  watchMs: z.number().int().min(0).max(86_400_000).optional(),
  /** `true`: the only instance may stop first when there is no room for two. */
  stopFirst: z.boolean().optional(),
  /** `true`: each old instance stops before its replacement starts. */
  noOverlap: z.boolean().optional(),
  /** An update replaces so many instances, and then waits for you. */
  canary: z.number().int().min(1).optional(),
  /** `atOnce`, `steadyMs`, `watchMs` and `noOverlap` for the rollback, when the update fails. */
  backPace: backPaceSchema.optional(),
});

const dependencySchema = z.strictObject({
  service: serviceKeySchema,
  /** What all its instances must be before this service is created or updated. */
  condition: z.enum(['started', 'healthy', 'completed']).default('started'),
  /** `true`: this service continues when the other one fails. */
  optional: z.boolean().optional(),
  /** Restarts this service when a deployment updates the other one. */
  restart: z.boolean().optional(),
});

const serviceSchema = z.strictObject({
  /** Its name in the file. */
  name: serviceKeySchema,
  /** `guid` is `APPLICATION_SERVICE`, and `domain` is the application. Secrets and files have no version. */
  lrp: desiredLrpSpecSchema,
  update: updatePolicySchema.default({}),
  dependsOn: z.array(dependencySchema).max(limits.services).default([]),
  /** Ports of this service that other services dial. They are in `lrp.expose` too. The plan lists them. */
  dialled: z
    .array(z.strictObject({ port: z.number().int().min(1).max(65_535), by: serviceKeySchema }))
    .max(256)
    .default([]),
  /** Jobs that run like this service, or inside it. */
  schedules: z.array(serviceScheduleSchema).max(64).optional(),
});
export type ApplicationService = z.infer<typeof serviceSchema>;

const volumeSchema = z.strictObject({
  /** As the mounts name it. With `each` in a mount, the settings count for `NAME.0`, `NAME.1` and so on. */
  name: volumeNameSchema,
  driver: volumeDriverSchema.optional(),
  /** `false`: no standby copy. Absent: it stays as an operator has set it. */
  standby: standbySettingSchema.or(z.literal(false)).optional(),
  /** Automatic failover, or `false` to disable it. Overrides the application's setting. */
  failover: failoverSettingSchema.or(z.literal(false)).optional(),
  /** Whether the backups of the cluster hold it. Absent: it stays as an operator has set it. */
  backup: z.enum(['off', 'on']).optional(),
  /** `true`: it must exist already. */
  external: z.boolean().optional(),
  /** The name of a Docker volume, perhaps with `{{.Task.Slot}}`. If a cell has one and this volume is new, it is adopted where it lies. */
  adopt: dockerVolumePatternSchema.optional(),
  /** The host directory that it replaces. A new volume is rejected while any host has data there. */
  hostPath: dataDirectorySchema.optional(),
  /** The client fills it from this directory, once, while it is new. `digest` changes when the directory does. */
  fill: z
    .strictObject({ folder: z.string().min(1).max(4_096), digest: z.string().min(1).max(128) })
    .optional(),
});
/** The digest of a directory that gives its volume only an owner or a mode. */
export const emptyDigest = 'empty';
export type ApplicationVolume = z.infer<typeof volumeSchema>;

const secretSchema = z.strictObject({
  kind: secretKindSchema,
  /** As the services name it. It begins with `APPLICATION_`, unless it is external. */
  name: secretNameSchema,
  /** The value. Absent: the stored value stays. */
  base64: z.base64().optional(),
  /** `true`: somebody else keeps it, and it must exist already. */
  external: z.boolean().optional(),
});
export type ApplicationSecret = z.infer<typeof secretSchema>;

/**
 * By name, the settings of each as Traefik's labels have them: `{ auth: { 'basicauth.users': '…' } }`. Traefik's entry
 * points and TLS options are here too, as `web@entrypoint` and `strict@tls`.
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
  /** Their targets are LRPs of this application. */
  routes: z.array(applicationRouteSchema).max(limits.routes).default([]),
  /** Every secret and file that a service names. */
  secrets: z.array(secretSchema).max(limits.secrets).default([]),
  /** Middlewares that the files of other applications may name. */
  middlewares: middlewaresSchema.default({}),
  /** Networks of its services that must exist already. */
  externalNetworks: z.array(networkNameSchema).max(256).default([]),
};

/** What a client sends. `specProblem` checks how its parts fit together. */
export const applicationSpecSchema = z.strictObject(applicationShape);
export type ApplicationSpec = z.infer<typeof applicationSpecSchema>;
/** The same before defaults are filled in. */
export type ApplicationInput = z.input<typeof applicationSpecSchema>;

/**
 * The services so that each comes after those that it depends on. Services in a circle, and those that wait for them,
 * are missing.
 */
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

/** The services of these names, and all that they depend on. */
export function withNeeded(
  services: readonly ApplicationService[],
  names: readonly string[],
): ApplicationService[] {
  const needed = new Set(names);
  // The loop also visits what it adds.
  for (const name of needed)
    for (const { service } of services.find((service) => service.name === name)?.dependsOn ?? [])
      needed.add(service);
  return services.filter(({ name }) => needed.has(name));
}

export const withoutDependencyRestarts = (spec: ApplicationSpec): ApplicationSpec => ({
  ...spec,
  services: spec.services.map((service) => ({
    ...service,
    dependsOn: service.dependsOn.map(({ restart: _restart, ...dependency }) => dependency),
  })),
});

/** Why the parts of an application do not fit together. Undefined: they do. */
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
