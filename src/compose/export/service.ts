/** Converts an LRP to a Compose service, as far as Compose keys allow. */

import { goDuration } from '../../base/core/words.ts';
import type { ApplicationService } from '../../model/application.ts';
import { lrpNameOf, serviceNamesOf } from '../../model/application-names.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import type { Mount } from '../../model/mount.ts';
import { fillReferences } from '../../model/references.ts';
import type { SecretUse } from '../../model/secret.ts';
import { pathOf, usesOf } from '../../model/secret-use.ts';
import { withoutSidecars } from '../../model/sidecar-use.ts';

/** Text whose variables should be interpolated. In all other text, the export escapes `$`. */
export class Interpolated {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** The references that can be written as variables: `${NAME}` stands for the secret `APPLICATION_NAME`. */
export const variablesOf = (lrp: DesiredLrpSpec): string[] =>
  usesOf(lrp).flatMap(({ kind, name, ref = '' }) =>
    kind === 'secret' && name === `${lrp.domain}_${ref}` && /^[a-z_]\w*$/i.test(ref) ? ref : [],
  );

export const isMountedAsFile = ({ env, ref }: SecretUse): boolean => (env ?? ref) === undefined;

const span = (ms: number | undefined) => (ms === undefined ? undefined : goDuration(ms));
const size = (mb: number | undefined) => (mb ? `${mb}M` : undefined);

export function composeService({
  name,
  lrp,
  update,
  dependsOn,
}: ApplicationService): Record<string, unknown> {
  // Definitions never contain NUL bytes, so they can delimit variables.
  const marks = new Map(variablesOf(withoutSidecars(lrp)).map((ref) => [ref, `\0${ref}\0`]));
  const text = (plain: string): Interpolated => {
    const pieces = fillReferences(plain, marks).split('\0');
    return new Interpolated(
      pieces.map((one, at) => (at % 2 === 1 ? `\${${one}}` : one.replaceAll('$', '$$$$'))).join(''),
    );
  };
  const { action, healthcheck: check } = lrp;
  const fileUses = (kind: 'secret' | 'file') =>
    lrp[`${kind}s`]?.filter(isMountedAsFile).map((use) => ({
      source: use.name,
      target: pathOf({ ...use, kind }),
      uid: use.uid?.toString(),
      gid: use.gid?.toString(),
      mode: use.mode,
    }));
  const conditions = { started: 'started', healthy: 'healthy', completed: 'completed_successfully' };
  return {
    image: lrp.image,
    pull_policy: lrp.pull,
    restart: restartOf(lrp),
    entrypoint: lrp.entrypoint?.length === 0 ? new Interpolated('') : lrp.entrypoint?.map(text),
    command: action.args.map(text),
    working_dir: action.dir,
    user: action.user,
    environment: Object.fromEntries([
      ...lrp.env.map((one) => [one.name, text(one.value)]),
      ...(lrp.dockerDefaults?.unsetEnv ?? []).map((unset) => [unset, null]),
    ]),
    depends_on: Object.fromEntries(
      dependsOn.map(({ service, condition, optional, restart }) => [
        service,
        { condition: `service_${conditions[condition]}`, required: optional ? false : undefined, restart },
      ]),
    ),
    healthcheck: {
      disable: check === undefined || undefined,
      test: check?.test?.map(text),
      interval: span(check?.intervalMs),
      timeout: span(check?.timeoutMs),
      retries: check?.retries,
      start_period: span(check?.startPeriodMs),
      start_interval: span(check?.startIntervalMs),
    },
    ...networkKeys(name, lrp),
    volumes: lrp.mounts?.map(mountOf),
    tmpfs: lrp.tmpfs?.map(({ path, options }) => (options ? `${path}:${options}` : path)),
    secrets: fileUses('secret'),
    configs: fileUses('file'),
    ...optionKeys(lrp),
    ...(lrp.service?.nameInstances
      ? { deploy: deployOf(lrp, update) }
      : { scale: lrp.instances === 1 ? undefined : lrp.instances }),
  };
}

function restartOf({ completes, restart, noRestart, service }: DesiredLrpSpec): string | undefined {
  if (completes === undefined) return 'unless-stopped';
  if (noRestart) return 'no';
  if (completes === 'must' && restart === undefined) return undefined;
  // With `deploy`, the attempt count goes in `restart_policy` instead.
  const attempts = service?.nameInstances ? undefined : restart?.maxAttempts;
  return attempts === undefined ? 'on-failure' : `on-failure:${attempts}`;
}

function mountOf(mount: Mount): unknown {
  const { path: target, readOnly } = mount;
  const source = mount.kind === 'host' ? mount.source : mount.volume;
  if (mount.kind === 'host' || (mount.subpath ?? mount.noCopy) === undefined)
    return `${source}:${target}${readOnly ? ':ro' : ''}`;
  return {
    type: 'volume',
    source,
    target,
    read_only: readOnly,
    volume: { nocopy: mount.noCopy, subpath: mount.subpath },
  };
}

function networkKeys(name: string, lrp: DesiredLrpSpec): Record<string, unknown> {
  const { service: { publish = [], aliases = [] } = {}, networks = [], networkMode, fixedPorts } = lrp;
  const suffix = (protocol: string | undefined) => (protocol === 'udp' ? '/udp' : '');
  const names = serviceNamesOf({ name, lrp });
  const ofServices = names
    .flatMap((one) => [one, lrpNameOf(lrp.domain, one)])
    .map((one) => one.toLowerCase());
  const implied = [...ofServices, ...networks.flatMap((one) => one.aliases ?? [])];
  const own = aliases.filter((alias) => !implied.includes(alias));
  const isOnHost = networkMode === 'host';
  const open = isOnHost
    ? fixedPorts.map(({ containerPort: port, protocol }) => ({ port, protocol }))
    : lrp.expose;
  const joined = networks.map((one) => [one.name, one.aliases ? { aliases: one.aliases } : null]);
  const usual = own.length > 0 ? { aliases: own } : null;
  const inner = lrp.innerNetworks ?? (usual !== null || joined.length > 0 ? ['default'] : []);
  const all = [...inner.map((key, at) => [key, at === 0 ? usual : null]), ...joined];
  return {
    ports: [
      ...lrp.ports.map(String),
      ...publish.map((one) =>
        one.mode === 'ingress' && !one.hostOnly
          ? { target: one.containerPort, published: one.hostPort, protocol: one.protocol, mode: one.mode }
          : `${one.hostOnly ? '127.0.0.1:' : ''}${one.hostPort}:${one.containerPort}${suffix(one.protocol)}`,
      ),
      ...(isOnHost ? [] : fixedPorts).map((one) => ({
        target: one.containerPort,
        published: one.hostPort,
        protocol: one.protocol,
        mode: 'host',
      })),
    ],
    expose: open?.map(({ port, protocol }) => `${port}${suffix(protocol)}`),
    network_mode: networkMode ?? (lrp.innerNetworks && all.length === 0 ? 'bridge' : undefined),
    networks: networkMode === undefined && all.length > 0 ? Object.fromEntries(all) : undefined,
    // Without an inner network, `container_name` is the only way to set an alias.
    container_name: inner.length === 0 ? own[0] : undefined,
    hostname: lrp.hostname,
    domainname: lrp.domainname,
    extra_hosts: lrp.extraHosts
      ?.filter((one) => one.address !== 'self' || !names.includes(one.name))
      .map((one) => `${one.name}=${one.address}`),
    dns: lrp.dns,
    dns_search: lrp.dnsSearch,
    dns_opt: lrp.dnsOptions,
  };
}

function optionKeys(lrp: DesiredLrpSpec): Record<string, unknown> {
  const { os, arch, runtime } = lrp.placement;
  const { stdinOpen, noNewPrivileges, swapMb } = lrp.dockerDefaults ?? {};
  return {
    mem_limit: size(lrp.memoryMb),
    memswap_limit: swapMb === undefined || swapMb < 0 ? swapMb : size(lrp.memoryMb + swapMb),
    mem_reservation: size(lrp.memoryReservationMb),
    cpus: lrp.cpuMilli / 1_000 || undefined,
    cpu_shares: lrp.cpuWeight === 100 ? undefined : Math.round(lrp.cpuWeight * 10.24),
    pids_limit: lrp.maxPids || undefined,
    storage_opt: { size: size(lrp.diskMb) },
    shm_size: size(lrp.shmMb),
    ulimits: Object.fromEntries((lrp.ulimits ?? []).map(({ name, soft, hard }) => [name, { soft, hard }])),
    gpus: lrp.gpus && [{ count: lrp.gpus }],
    platform: os && (arch === undefined ? os : `${os}/${arch === 'x64' ? 'amd64' : arch}`),
    runtime,
    privileged: lrp.privileged || undefined,
    cap_add: lrp.capAdd,
    cap_drop: lrp.capDrop,
    security_opt: [...(lrp.securityOpt ?? []), ...(noNewPrivileges ? ['no-new-privileges'] : [])],
    group_add: lrp.groupAdd,
    pid: lrp.pidMode,
    read_only: lrp.readOnly,
    init: lrp.init,
    tty: lrp.tty,
    stdin_open: stdinOpen,
    stop_signal: lrp.stopSignal,
    stop_grace_period: lrp.stopGraceMs === 10_000 ? undefined : span(lrp.stopGraceMs),
    sysctls: Object.fromEntries((lrp.sysctls ?? []).map(({ name, value }) => [name, value])),
    logging: lrp.logging,
    labels: lrp.labels,
  };
}

function deployOf(lrp: DesiredLrpSpec, update: ApplicationService['update']): unknown {
  const { constraints, spreadBy, maxPerCell } = lrp.placement;
  const { delayMs, maxAttempts, windowMs } = lrp.restart ?? {};
  const back = update.backPace ?? {};
  return {
    mode: `${lrp.everyCell ? 'global' : 'replicated'}${lrp.completes === 'must' ? '-job' : ''}`,
    replicas: lrp.everyCell ? undefined : lrp.instances,
    endpoint_mode: lrp.service?.dnsrr ? 'dnsrr' : undefined,
    placement: {
      constraints,
      preferences: spreadBy && [{ spread: `node.labels.${spreadBy}` }],
      max_replicas_per_node: maxPerCell,
    },
    restart_policy: { delay: span(delayMs), max_attempts: maxAttempts, window: span(windowMs) },
    update_config: {
      ...paceOf(update),
      failure_action: update.onFailure,
      order: update.noOverlap ? 'stop-first' : update.stopFirst ? undefined : 'start-first',
    },
    rollback_config: {
      ...paceOf(back),
      order: back.noOverlap === undefined ? undefined : back.noOverlap ? 'stop-first' : 'start-first',
    },
  };
}

const paceOf = ({ atOnce, steadyMs, watchMs }: ApplicationService['update']) => ({
  parallelism: atOnce,
  delay: span(steadyMs),
  monitor: span(watchMs),
});
