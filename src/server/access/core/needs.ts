/**
 * Lists what an application needs beyond its own resources. Every field has a rule, and fields without one are
 * rejected.
 */
import type { ApplicationService, ApplicationSpec, ApplicationVolume } from '../../../model/application.ts';
import { rightsOf } from '../../../model/container-rights.ts';
import type { DesiredLrpSpec } from '../../../model/desired-lrp.ts';
import { boundDirectory, type HostPath, timeFiles } from '../../../model/host-mounts.ts';
import type { PlacementRules } from '../../../model/placement.ts';
import type { RouteSpec } from '../../../model/route.ts';
import type { ServiceSettings } from '../../../model/service.ts';
import { fieldsWith } from '../../../model/service-fields.ts';
import type { Sidecar } from '../../../model/sidecar.ts';
import type { Need } from './granted.ts';

/** Some needs are resolved later, because secret and LRP ownership and image names depend on cluster state. */
export type Asked =
  | Need
  | { readonly kind: 'lrp' | 'login' | 'secret' | 'file' | 'unknown'; readonly name: string };

/** `own` marks a field that cannot affect anything outside the application, whatever its value. */
type Rules<T> = {
  readonly [K in keyof T]-?: 'own' | ((value: NonNullable<T[K]>, whole: T) => readonly Asked[]);
};

function by<T extends object>(rules: Rules<T>): (whole: T) => Asked[] {
  return (whole) =>
    Object.entries(whole).flatMap(([field, value]): readonly Asked[] => {
      if (value === undefined) return [];
      if (!Object.hasOwn(rules, field)) return [{ kind: 'unknown', name: field }];
      const rule = rules[field as keyof T];
      return typeof rule === 'function' ? rule(value, whole) : [];
    });
}

const each =
  <T>(ask: (one: T) => readonly Asked[]) =>
  (all: readonly T[]) =>
    all.flatMap((one) => ask(one));
const need =
  (kind: Asked['kind']) =>
  (name: string | number): Asked[] => [{ kind, name: String(name) }];
const right = need('rights');
const port = ({ hostPort }: { readonly hostPort: number }) => need('ports')(hostPort);

const folder = ({ source, readOnly }: HostPath): Asked[] =>
  readOnly === true && timeFiles.includes(source)
    ? []
    : need('hostFolders')(readOnly ? `${source}:ro` : source);

const settingWords = {
  allowCapabilities: 'capability=',
  allowSysctls: 'sysctl=',
  allowUlimits: 'ulimit=',
  allowOptions: '',
};

/** Checks each field separately, so `privileged` cannot mask others. Docker's default privileges need no grant. */
const cellRights =
  <K extends keyof Sidecar | 'networkMode'>(field: K) =>
  (
    value: unknown,
    { dockerDefaults, networkMode }: Pick<DesiredLrpSpec, 'dockerDefaults' | 'networkMode'>,
  ): Asked[] =>
    rightsOf({ privileged: false, dockerDefaults, networkMode, [field]: value }).flatMap(
      ({ setting, name, isDockers }) =>
        isDockers
          ? []
          : right(setting === 'allowPrivileged' ? 'privileged' : `${settingWords[setting]}${name}`),
    );

/** Labels that Skep and the engine use to identify their containers. */
const foreignLabel = /^(skep|com\.docker|io\.podman)\./i;

const ownRules = <Name extends string>(names: readonly Name[]) =>
  Object.fromEntries(names.map((name) => [name, 'own'])) as Record<Name, 'own'>;

const containerRules = {
  ...ownRules(fieldsWith({ grant: 'none', scope: 'container' })),
  secrets: each(({ name }: { name: string }) => need('secret')(name)),
  files: each(({ name }: { name: string }) => need('file')(name)),
  mounts: each((mount: NonNullable<Sidecar['mounts']>[number]) =>
    mount.kind === 'volume' ? [] : folder(mount),
  ),
  privileged: cellRights('privileged'),
  capAdd: cellRights('capAdd'),
  ulimits: cellRights('ulimits'),
  sysctls: cellRights('sysctls'),
  securityOpt: cellRights('securityOpt'),
  pidMode: cellRights('pidMode'),
  logging: cellRights('logging'),
  gpus: () => right('gpu'),
  devices: each((name: string) => right(`device=${name}`)),
  labels: (labels: object) =>
    Object.keys(labels).flatMap((name) => (foreignLabel.test(name) ? right(`label=${name}`) : [])),
} as const;

const ofSidecar = by<Sidecar>({
  ...containerRules,
  name: 'own',
  imageDigest: 'own',
  after: 'own',
  waitsFor: 'own',
});

const ofPlacement = by<PlacementRules>({
  os: 'own',
  arch: 'own',
  // A required tag reserves a cell for specific workloads.
  tags: each((tag: string) => right(`tag=${tag}`)),
  runtime: (name) => right(`runtime=${name}`),
  volumeDrivers: 'own',
  sticky: 'own',
  spreadBy: 'own',
  sameCellAs: need('lrp'),
  notWith: each(need('lrp')),
  maxPerCell: 'own',
  constraints: 'own',
});

const ofSettings = by<ServiceSettings>({
  name: 'own',
  aliases: 'own',
  nameInstances: 'own',
  dnsrr: 'own',
  publish: each(port),
  mayReach: each(need('reach')),
  egress: 'own',
});

const needsOfLrp = by<DesiredLrpSpec>({
  ...ownRules(fieldsWith({ grant: 'none' })),
  ...containerRules,
  // `specProblem` ties both to the application.
  guid: 'own',
  domain: 'own',
  instances: 'own',
  everyCell: 'own',
  autoscale: 'own',
  watchImage: 'own',
  sharedMounts: 'own',
  networkMode: cellRights('networkMode'),
  networks: each(({ name }) => need('networks')(name)),
  ports: (ports) => (ports.length === 0 ? [] : right('free-ports')),
  fixedPorts: each(port),
  sidecars: (all, { networkMode }) => [
    ...all.flatMap((one) => ofSidecar(one)),
    ...all.flatMap(({ capAdd, dockerDefaults }) =>
      cellRights('capAdd')(capAdd, { dockerDefaults, networkMode }),
    ),
  ],
  placement: ofPlacement,
  // A higher priority can preempt other applications' instances.
  priority: (priority) => (priority > 0 ? right('priority') : []),
  annotation: 'own',
  service: ofSettings,
  routes: (data) => (Object.keys(data).length === 0 ? [] : right('router-data')),
});

const ofService = by<ApplicationService>({
  name: 'own',
  lrp: needsOfLrp,
  update: 'own',
  dependsOn: 'own',
  dialled: 'own',
  schedules: each((one) => (one.in === true ? right('jobs-inside') : [])),
});

const ofRoute = by<RouteSpec>({
  protocol: 'own',
  host: need('hosts'),
  path: 'own',
  // Routes with a host name share this port.
  listen: (listen, { host }) => (host !== undefined && listen === 443 ? [] : need('ports')(listen)),
  targets: each(({ guid }) => need('lrp')(guid)),
  https: 'own',
  endsTls: 'own',
  redirect: 'own',
  stripPath: 'own',
  sticky: 'own',
  perInstance: 'own',
  timeoutMs: 'own',
  maxBodyBytes: 'own',
  rateLimit: 'own',
  users: 'own',
  allowFrom: 'own',
  requestHeaders: 'own',
  responseHeaders: 'own',
  proxyProtocol: 'own',
  http2: 'own',
  trustedProxies: 'own',
  rewrite: 'own',
  forwardAuth: ({ guid }) => need('login')(guid),
});

function needsOfDriver(driver: NonNullable<ApplicationVolume['driver']>): Asked[] {
  const bound = boundDirectory({ driver });
  return [...need('volumeDrivers')(driver.name), ...(bound === undefined ? [] : folder(bound))];
}

/** @param volumes the application's existing volumes, which no longer adopt anything */
export function needsOfSpec(spec: ApplicationSpec, volumes: ReadonlySet<string>): Asked[] {
  const ofVolume = by<ApplicationVolume>({
    name: 'own',
    driver: needsOfDriver,
    standby: 'own',
    failover: 'own',
    backup: 'own',
    external: 'own',
    // Every Compose volume has a Docker name. The default name needs a grant only if that volume exists on a cell.
    adopt: (docker, { name }) =>
      docker === `${spec.name}_${name}` || volumes.has(name) ? [] : need('dockerVolumes')(docker),
    fill: 'own',
    // The plan for a new volume reveals whether the directory holds data.
    hostPath: (source, { name }) => (volumes.has(name) ? [] : folder({ source, readOnly: true })),
  });
  return by<ApplicationSpec>({
    withoutRestartPolicy: 'own',
    name: 'own',
    services: each(ofService),
    volumes: each(ofVolume),
    restorePoints: 'own',
    failover: 'own',
    routes: each(ofRoute),
    secrets: each(({ kind, name }) => need(kind)(name)),
    // Other applications can reference middlewares by name.
    middlewares: (all) => Object.keys(all).flatMap((name) => right(`middleware=${name}`)),
    externalNetworks: each(need('networks')),
    localPorts: 'own',
  })(spec);
}
