/**
 * Exports an application as a Compose file. Parses the result again and puts any differences under `x-skep`, so `skep
 * up` with the file is a no-op even after manual changes.
 */

import { Document, Scalar, visit } from 'yaml';
import { validate } from '../../api/validation.ts';
import { isRecord } from '../../base/core/collections.ts';
import { SkepError } from '../../base/core/errors.ts';
import {
  type ApplicationService,
  type ApplicationSpec,
  applicationSpecSchema,
} from '../../model/application.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { type DesiredLrp, desiredLrpSpecSchema } from '../../model/desired-lrp.ts';
import { holdsPassword } from '../../model/passwords.ts';
import { imagePort, routeName } from '../../model/route.ts';
import { scheduleDefaults } from '../../model/schedule.ts';
import { pathOf, type SecretUser, usesOf, withoutVersions } from '../../model/secret-use.ts';
import { serviceNames } from '../../model/service.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import { readProject } from '../read/read-project.ts';
import { failoverExtensionOf } from '../translate/failover.ts';
import { distinct, some } from '../translate/location.ts';
import { translate } from '../translate/translate.ts';
import { composeService, Interpolated, isMountedAsFile, variablesOf } from './service.ts';
import { composeSidecar, sidecarServices } from './sidecars.ts';

type Data = Record<string, unknown>;

/** Exports an application as a Compose file, with the names of secrets and files but never their content. */
export function exportApplication(running: ApplicationSpec): string {
  const spec = { ...running, services: running.services.map(withoutPins).map(withoutLargeCanary) };
  let problem = '';
  // Some manual changes cannot be expressed in Compose keys. Fall back to a minimal service with the rest under
  // `x-skep`.
  for (const keysOf of [composeService, bareService]) {
    let text = yamlOf(fileOf(spec, keysOf));
    let read = readBack(text);
    if (read.spec && !isComplete(spec, read.spec)) {
      text = yamlOf(fileOf(spec, keysOf, read.spec));
      read = readBack(text);
    }
    if (read.spec && isComplete(spec, read.spec)) return text;
    const refusal = read.findings.find(({ severity }) => severity === 'refused');
    problem = refusal
      ? `${refusal.key}: ${refusal.text}`
      : 'The exported file would not match the running application.';
  }
  throw new SkepError('Internal', `Cannot export ${spec.name} as a Compose file. ${problem}`);
}

/**
 * Drops versions and digests, which the server chooses. They would put the secret list under `x-skep`, overriding any
 * password added to the file.
 */
function withoutPins(service: ApplicationService): ApplicationService {
  const sidecars = service.lrp.sidecars?.map(({ imageDigest: _digest, ...sidecar }) => sidecar);
  return { ...service, lrp: withoutVersions({ ...service.lrp, ...(sidecars && { sidecars }) }) };
}

/** Drops a canary that `skep up` would reject after a manual scale-down. */
function withoutLargeCanary(service: ApplicationService): ApplicationService {
  const { canary = -1, ...update } = service.update;
  const { instances, everyCell, autoscale } = service.lrp;
  return canary < instances || everyCell || autoscale ? service : { ...service, update };
}

/** Exports standalone LRPs as the equivalent Compose services. */
export function exportLrps(name: string, lrps: readonly DesiredLrp[]): string {
  const services = lrps.map((desired) => {
    const asked = Object.entries(desired).filter(([field]) =>
      Object.hasOwn(desiredLrpSpecSchema.shape, field),
    );
    const own = desired.guid.startsWith(`${name}_`) ? desired.guid.slice(name.length + 1) : desired.guid;

    const lrp = {
      ...Object.fromEntries(asked),
      guid: lrpNameOf(name, own),
      service: { name: serviceNames(desired)[0], ...desired.service },
    };
    return { name: own, lrp, update: { stopFirst: true } };
  });
  const secrets = distinct(
    lrps.flatMap(usesOf).map((use) => ({ kind: use.kind, name: use.name, external: true })),
  );
  return exportApplication(validate(applicationSpecSchema, { name, services, secrets }, 'application'));
}

const isComplete = ({ services }: ApplicationSpec, read: ApplicationSpec): boolean =>
  services.every((service) => isSame(extraOf(service, read), { lrp: {} }));

/**
 * Stays compatible with YAML 1.1, where `no` is false. Quotes non-ASCII text, which could look like a mistake, and
 * whitespace-only text, which the `yaml` package would otherwise mangle.
 */
function yamlOf(data: unknown): string {
  const document = new Document(data, { compat: 'yaml-1.1' });
  visit(document, {
    Scalar(_key, scalar) {
      if (typeof scalar.value === 'string' && /[^ -~\n]|^\s+$/.test(scalar.value))
        scalar.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return document.toString({ lineWidth: 0, nullStr: '' });
}

const reloadOf = (container: SecretUser): Data =>
  Object.fromEntries(
    usesOf({ ...container, sidecars: undefined }).flatMap((use) =>
      use.signal ? [[pathOf(use), use.signal]] : [],
    ),
  );

function bareService(service: ApplicationService): Data {
  const { image, depends_on, secrets, configs } = composeService(service);
  // A canary requires more replicas than its own count.
  const { canary } = service.update;
  return { image, depends_on, secrets, configs, deploy: canary && { replicas: canary + 1 } };
}

function readBack(text: string): Pick<ReturnType<typeof translate>, 'spec' | 'findings'> {
  const read = (path: string) => (path === 'export' ? text : undefined);
  const { reading, findings } = readProject({ files: ['export'], read, shell: {}, folderName: '' });
  return reading === undefined ? { findings } : translate(reading, new Map());
}

/** A service's own `x-skep` keys. The schedules of `joined` sidecars are exported with those sidecars. */
function extensionKeysOf(
  spec: ApplicationSpec,
  service: ApplicationService,
  joined: readonly { name: string }[],
) {
  const { priority, autoscale, watchImage, sharedMounts, guid } = service.lrp;
  const { schedules = [] } = service;
  return {
    routes: routesOf(spec, guid),
    canary: service.update.canary,
    priority: priority || undefined,
    reload: reloadOf(service.lrp),
    autoscale,
    sharedMounts,
    logLinesPerSecond: service.lrp.logLinesPerSecond,
    logBytesPerSecond: service.lrp.logBytesPerSecond,
    schedules: schedulesOf(schedules.filter((one) => !joined.some(({ name }) => name === one.sidecar))),
    watchImage: watchImage && (Object.values(watchImage).some(Boolean) ? watchImage : true),
  };
}

/** @param before the result of parsing the file without `x-skep` corrections */
function fileOf(
  spec: ApplicationSpec,
  keysOf: (service: ApplicationService) => Data,
  before?: ApplicationSpec,
): unknown {
  const lrps = spec.services.map(({ lrp }) => lrp);
  const services = spec.services.flatMap((service) => {
    const joined = keysOf === composeService ? sidecarServices(spec, service) : [];
    const { schedules = [] } = service;
    const own = extensionKeysOf(spec, service, joined);
    const others = some(service.lrp.sidecars?.filter((one) => !joined.includes(one)));
    const { lrp, ...extra } = extraOf(service, before);
    const { sidecars: _all, ...differing } = before ? lrp : {};
    const fields = keptIfAny({ ...differing, ...(others && { sidecars: others }) });
    const read = before?.services.find(({ name }) => name === service.name)?.lrp.sidecars;
    return [
      [service.name, { ...keysOf(service), 'x-skep': { ...own, ...(before && extra), lrp: fields } }],
      ...joined.map((sidecar) => {
        const got = read?.find(({ name }) => name === sidecar.name);
        const jobs = schedules.flatMap(({ sidecar: name, ...job }) => (name === sidecar.name ? job : []));
        const lrp = got && keptIfAny(differences(sidecar, got));
        const extension = { reload: reloadOf(sidecar), schedules: schedulesOf(jobs), lrp };
        return [sidecar.name, { ...composeSidecar(service, sidecar), 'x-skep': extension }];
      }),
    ];
  });
  const networks = distinct(lrps.flatMap((lrp) => lrp.networks?.map(({ name }) => name) ?? []));
  const plain = lrps.flatMap((lrp) => {
    const refs = variablesOf(lrp).map((ref) => `\${${ref}}`);
    const isSpelled = (value: string) => !refs.some((ref) => value.includes(ref));
    return [lrp, ...(lrp.sidecars ?? [])]
      .flatMap(({ env }) => env)
      .filter(({ name, value }) => isSpelled(value) && holdsPassword(name, value))
      .map(({ name }) => name);
  });
  return written({
    name: spec.name,
    'x-skep': {
      stored: distinct(lrps.flatMap(variablesOf)).sort(),
      plain: distinct(plain),
      failover: failoverExtensionOf(spec.failover),
      restorePoints: spec.restorePoints,
      middlewares:
        lrps.length === 0 || Object.keys(spec.middlewares).length > 0
          ? new Kept(spec.middlewares)
          : undefined,
    },
    services: Object.fromEntries(services),
    volumes: volumesOf(spec),
    networks: Object.fromEntries([
      ...lrps.flatMap(({ innerNetworks = [] }) => innerNetworks.map((name) => [name, null])),
      ...networks.map((name) => [
        name,
        { name, external: spec.externalNetworks.includes(name) || undefined },
      ]),
    ]),
    secrets: contentsOf(spec, 'secret'),
    configs: contentsOf(spec, 'file'),
  });
}

function schedulesOf(schedules: NonNullable<ApplicationService['schedules']>): Data {
  const entries = schedules.map(({ name, startWithinMs, ...schedule }) => [
    name,
    { ...schedule, ...(startWithinMs !== scheduleDefaults.startWithinMs && { startWithinMs }) },
  ]);
  return Object.fromEntries(entries);
}

function routesOf({ routes, services }: ApplicationSpec, guid: string): unknown[] {
  return routes.flatMap((route) => {
    const { protocol, host: _host, path: _path, listen: _listen, targets, https, ...settings } = route;
    const login = route.forwardAuth;
    const service = services.find(({ lrp }) => lrp.guid === login?.guid)?.name;
    const isUsual = https === (protocol === 'tcp' ? 'off' : 'redirect');
    return targets
      .filter((target) => target.guid === guid)
      .map(
        ({ port, weight }) =>
          new Kept({
            name: routeName(route),
            port: port === imagePort ? undefined : port,
            weight: weight === 100 ? undefined : weight,
            https: isUsual ? undefined : https,
            ...settings,
            ...(service !== undefined && { forwardAuth: { service, ...login, guid: undefined } }),
          }),
      );
  });
}

function volumesOf({ name: application, services, volumes }: ApplicationSpec): Data {
  const mounts = services.flatMap(({ lrp }) => volumeMounts(lrp).map((mount) => ({ ...mount, lrp })));
  const names = distinct([...volumes.map(({ name }) => name), ...mounts.map(({ volume }) => volume)]);
  const entries = names.map((name) => {
    const {
      driver,
      external,
      adopt,
      failover,
      fill: _fill,
      name: _name,
      ...settings
    } = volumes.find((one) => one.name === name) ?? {};
    const own = mounts.filter(({ volume }) => volume === name);
    const isApart = own.some(({ lrp }) => lrp.everyCell || lrp.placement.maxPerCell === 1);
    const each = own.some((mount) => mount.each) || (isApart ? false : undefined);
    const dockerName = adopt === name ? name : external ? `${application}_${name}` : undefined;
    const volume = {
      name: dockerName,
      external,
      driver: driver?.name,
      driver_opts: driver?.options,
      'x-skep': { each, ...settings, failover: failoverExtensionOf(failover) },
    };
    return [name, written(volume) === undefined ? null : volume];
  });
  return Object.fromEntries(entries);
}

function contentsOf({ services, secrets }: ApplicationSpec, kind: 'secret' | 'file'): Data {
  const uses = services
    .flatMap(({ lrp }) => usesOf(lrp))
    .filter((use) => use.kind === kind && isMountedAsFile(use));
  const entries = uses.map(({ name, folder }) => {
    const isExternal = secrets.some((one) => one.kind === kind && one.name === name && one.external);
    return [name, { external: true, 'x-skep': { stored: !isExternal || undefined, folder } }];
  });
  return Object.fromEntries(entries);
}

/** Returns the `x-skep` settings needed to turn the service in `read` into `wanted`. */
function extraOf(
  wanted: ApplicationService,
  read: ApplicationSpec | undefined,
): { update?: Data; lrp: Data } {
  const got = read?.services.find(({ name }) => name === wanted.name);
  // Skep manages a per-host LRP's instance count.
  const lrp: Data = differences({ ...wanted.lrp, ...(wanted.lrp.everyCell && { instances: 1 }) }, got?.lrp);
  for (const name of ['placement', 'service'] as const)
    if (isRecord(lrp[name])) lrp[name] = differences(lrp[name], got?.lrp[name]);
  const update = differences({ stopFirst: false, ...wanted.update }, { stopFirst: false, ...got?.update });
  return {
    ...(Object.keys(update).length > 0 && { update }),
    lrp,
  };
}

const keptIfAny = (fields: Data): Kept | undefined =>
  Object.keys(fields).length > 0 ? new Kept(fields) : undefined;

/** Returns the fields that differ, using null for those to remove. */
function differences(wanted: Data, got: Data = {}): Data {
  const names = distinct([...Object.keys(wanted), ...Object.keys(got)]);
  return Object.fromEntries(
    names.filter((name) => !isSame(wanted[name], got[name])).map((name) => [name, wanted[name] ?? null]),
  );
}

const inOrder = (value: unknown): string | undefined =>
  JSON.stringify(value, (_key, part: unknown) =>
    isRecord(part) ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part,
  );
const isSame = (a: unknown, b: unknown): boolean => inOrder(a) === inOrder(b);

/** Marks data whose empty lists and maps must be preserved. */
class Kept {
  readonly data: object;

  constructor(data: object) {
    this.data = data;
  }
}

/** Escapes each `$`, and omits empty values. */
function written(value: unknown, keepsEmpty = false): unknown {
  if (value instanceof Interpolated) return value.text;
  if (value instanceof Kept) return written(value.data, true);
  if (typeof value === 'string') return value.replaceAll('$', '$$$$');
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value)
    .map(([key, item]) => [key, written(item, keepsEmpty)] as const)
    .filter(([, item]) => item !== undefined);
  if (entries.length === 0 && !keepsEmpty) return undefined;
  return Array.isArray(value) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
}
