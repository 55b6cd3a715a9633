/** Translates a service's container command, options and resource limits. */

import { type TextPart, withReferences } from '../../model/references.ts';
import { withoutTemplates } from '../../model/templates.ts';
import { sizeBytes } from '../../model/units.ts';
import type { Path } from '../read/finding.ts';
import type { DeviceRequest, Service } from '../read/project.ts';
import type { Fields, Job, Member } from './job.ts';
import { cut, distinct, type Location, some } from './location.ts';
import type { Passwords } from './passwords.ts';
import { stepTexts } from './steps.ts';

/** Returns the fields that may contain secrets, along with the secrets they reference. */
export function textFields({ project, extension }: Job, passwords: Passwords, member: Member): Fields {
  const { service, location } = member;
  const steps = stepTexts(member, passwords);
  const words = (list: readonly string[] | undefined, ...path: Path): TextPart[][] =>
    list?.map((_word, at) => passwords.ofWord(location.at(...path, at))) ?? [];
  const secured = (command: TextPart[][]): TextPart[][] => passwords.ofCommand(member.name, command);
  const { healthcheck: check = {}, environment = {} } = service;
  const env = Object.entries(environment).flatMap(([name, value]) => {
    if (value === null) return [];
    const parts = passwords.ofVariable(location.at('environment', name), value);
    return { name, parts: extension.plain.includes(name) ? parts : secured([parts]).flat() };
  });
  const isChecked = check.disable !== true && check.test?.[0] !== 'NONE';
  const commandWords = words(service.command, 'command');
  const line = secured([...words(service.entrypoint, 'entrypoint'), ...commandWords]);
  const entrypoint = service.entrypoint && line.slice(0, service.entrypoint.length);
  const args = service.command && line.slice(entrypoint?.length ?? 0);
  const test = isChecked ? some(secured(words(check.test, 'healthcheck', 'test'))) : undefined;
  const all = [env.map(({ parts }) => parts), args, entrypoint, test, steps.parts].flat(2);
  const refs = new Set(all.flat().flatMap((part) => (typeof part === 'object' ? part.ref : [])));
  const text = (parts: readonly TextPart[]): string => withReferences(parts, refs);
  if (args?.length === 0 && entrypoint === undefined)
    location
      .at('command')
      .warn(
        "An empty command is ignored, so the image's default command runs. To clear it, also set entrypoint.",
      );
  const variables = env.map(({ name, parts }) => ({ name, value: text(parts) }));
  return {
    env: variables,
    templates: variables.some(({ value }) => withoutTemplates(value) !== value) || undefined,
    action: {
      kind: 'run',
      args: args?.map(text) ?? [],
      dir: service.working_dir || undefined,
      user: service.user || undefined,
    },
    entrypoint: entrypoint?.map(text),
    ...steps.fields(refs),
    healthcheck: isChecked
      ? {
          test: test?.map(text),
          intervalMs: wholeMs(check.interval),
          timeoutMs: wholeMs(check.timeout),
          retries: check.retries || undefined,
          startPeriodMs: wholeMs(check.start_period),
          startIntervalMs: wholeMs(check.start_interval),
        }
      : undefined,
    secrets: [...refs].sort().map((ref) => ({ name: `${project.name}_${ref}`, ref })),
  };
}

/** Rounds up to whole milliseconds. 0 becomes undefined, which selects Docker's default. */
const wholeMs = (ms = 0): number | undefined => Math.ceil(ms) || undefined;
const mebibytes = (bytes = 0): number => Math.max(0, Math.ceil(bytes / 2 ** 20));

/** A service that sets no limits is unlimited, which overrides the LRP defaults. */
export function limitFields({ service, location }: Member): Fields {
  const { limits, reservations } = service.deploy?.resources ?? {};
  const { cpu_quota: quota = 0, cpu_period: period, cpu_shares: shares = 0 } = service;
  const cores = limits?.cpus ?? service.cpus ?? Math.max(0, quota) / (period || 100_000);
  if (shares > 1_024)
    location
      .at('cpu_shares')
      .warn(
        'CPU shares are capped at the default of 1024. To prioritize this service, lower cpu_shares for the other services.',
      );
  return {
    memoryMb: memoryOf(service),
    memoryReservationMb: mebibytes(reservations?.memory ?? service.mem_reservation) || undefined,
    diskMb: diskOf(service, location),
    cpuMilli: Math.ceil(Math.round(cores * 1e6) / 1e3),
    cpuWeight: shares <= 0 ? 100 : Math.min(100, Math.max(1, Math.round(shares / 10.24))),
    maxPids: Math.max(0, limits?.pids ?? service.pids_limit ?? 0),
    shmMb: mebibytes(service.shm_size) || undefined,
    ulimits: some(
      Object.entries(service.ulimits ?? {}).map(([name, limit]) =>
        typeof limit === 'number'
          ? { name, soft: limit, hard: limit }
          : { name, soft: limit.soft, hard: limit.hard },
      ),
    ),
    ...deviceFields(service, location),
  };
}

function diskOf({ storage_opt: options = {} }: Service, location: Location): number {
  const bytes = sizeBytes(options['size'] ?? '');
  for (const name of Object.keys(options))
    if (name !== 'size' || bytes === undefined)
      location.at('storage_opt', name).warn('This option is ignored. Specify only a size, such as 20G.');
  return mebibytes(bytes);
}

export const deviceNameOf = (path: string): string =>
  (path.split('/').at(-1) ?? '')
    .toLowerCase()
    .replace(/[^a-z\d]+/g, '-')
    .slice(0, 63);

function deviceFields(service: Service, location: Location): Fields {
  const reserved = service.deploy?.resources?.reservations;
  const reservedLocation = location.at('deploy', 'resources', 'reservations');
  const counts = [
    ...(service.gpus ?? []).map((request, at) => gpusOf(request, location.at('gpus', at))),
    ...(reserved?.devices ?? []).map((request, at) => gpusOf(request, reservedLocation.at('devices', at))),
    ...(reserved?.generic_resources ?? []).map(
      ({ discrete_resource_spec: { kind = '', value = 1 } = {} }, at) =>
        /gpu/i.test(kind)
          ? value
          : reservedLocation
              .at('generic_resources', at)
              .warn('Only GPUs can be reserved, so this is ignored. To select hosts, use a constraint.'),
    ),
  ];
  const devices = service.devices?.map(({ source, target = source, permissions = 'rwm' }, at) => {
    const name = deviceNameOf(source);
    const place = location.at('devices', at);
    if (!/r.*w/.test(permissions))
      place.refuse(
        'Containers always get read-write access to their devices. If that is acceptable, remove the permissions.',
      );
    place.note(
      `This service runs only on hosts where cell.devices includes {name: ${name}, path: ${source}, containerPath: ${target}}.`,
    );
    return name;
  });
  return {
    gpus: counts.reduce<number>((sum, count = 0) => sum + count, 0) || undefined,
    devices: some(devices),
  };
}

function gpusOf(request: DeviceRequest, location: Location): number | undefined {
  const { capabilities = ['gpu'], count = -1, device_ids: ids = [], driver = '', options = {} } = request;
  if (!capabilities.some((name) => /^(gpu|compute|utility|video|graphics)$/.test(name)))
    return location.warn(
      'Only GPUs can be reserved this way, so the service runs without this device. List its path under devices.',
    );
  if (Object.keys(options).length > 0)
    location.at('options').warn("These GPU options are ignored. Set them in the host's container engine.");
  if (!['', 'nvidia', 'amd'].includes(driver))
    location.at('driver').warn('The host determines the GPU driver. To select hosts, use a constraint.');
  if (ids.length > 0)
    location
      .at('device_ids')
      .warn(
        'Specific GPUs cannot be selected. The host assigns one available GPU for each ID listed here. Use "count" instead.',
      );
  else if (count < 0)
    location.warn('Each instance gets one GPU, not all GPUs on the host. For more, set count.');
  return ids.length || (count < 0 ? 1 : count);
}

export function optionFields(member: Member): Fields {
  const { service, location } = member;
  const capabilities = (names: readonly string[] = []) =>
    some(distinct(names.map((name) => name.toUpperCase().replace(/^CAP_/, ''))));
  const { driver = 'json-file', options } = service.logging ?? {};
  if (driver === 'none')
    location
      .at('logging', 'driver')
      .warn(
        "The host still retains the latest 30 MB of output for 'skep logs'. To retain less, use the json-file driver with max-size.",
      );
  if (options?.['cache-disabled'] === 'true')
    location
      .at('logging', 'options', 'cache-disabled')
      .warn(
        "The container engine still caches output for 'skep logs'. To reduce the cache size, set cache-max-size.",
      );
  if (service.pid && service.pid !== 'host')
    location
      .at('pid')
      .warn(
        'Containers cannot share a PID namespace, so this one sees only its own processes. To see all host processes, use pid: host.',
      );
  const labels = Object.entries({ ...service.deploy?.labels, ...service.labels });
  const signal = service.stop_signal?.toUpperCase();
  return {
    dockerDefaults: dockerDefaultsOf(member),
    pull: pullOf(service, location),
    privileged: service.privileged ?? false,
    capAdd: capabilities(service.cap_add),
    capDrop: capabilities(service.cap_drop),
    readOnly: service.read_only || undefined,
    init: service.init || undefined,
    tty: service.tty || undefined,
    stopSignal: signal?.replace(/^(?!SIG|\d)/, 'SIG'),
    stopGraceMs: service.stop_grace_period === undefined ? undefined : Math.ceil(service.stop_grace_period),
    startTimeoutMs: 0,
    sysctls: some(Object.entries(service.sysctls ?? {}).map(([name, value]) => ({ name, value }))),
    groupAdd: some(service.group_add),
    securityOpt: some(securityOptionsOf(service).filter((option) => option !== noNewPrivileges)),
    pidMode: service.pid === 'host' ? 'host' : undefined,
    logging: service.logging === undefined || driver === 'none' ? undefined : { driver, options },
    // Traefik labels become routes. Drop them so that a Traefik still running alongside Skep does not pick them up.
    labels: Object.fromEntries(labels.filter(([name]) => !/^traefik\./i.test(name))),
  };
}

const noNewPrivileges = 'no-new-privileges=true';

const securityOptionsOf = ({ security_opt: options = [] }: Service): string[] =>
  options.map((option) => {
    const [name, value = 'true'] = cut(option, /[=:]/);
    return `${name}=${value}`;
  });

function dockerDefaultsOf({ service, location }: Member): Fields['dockerDefaults'] {
  const unset = Object.entries(service.environment ?? {}).filter(([, value]) => value === null);
  return {
    stdinOpen: service.stdin_open || undefined,
    noNewPrivileges: securityOptionsOf(service).includes(noNewPrivileges) || undefined,
    swapMb: swapOf(service, location.at('memswap_limit')),
    unsetEnv: some(unset.map(([name]) => name)),
  };
}

const memoryOf = ({ deploy, mem_limit: limit }: Service): number =>
  mebibytes(deploy?.resources?.limits?.memory ?? limit);

/** `memswap_limit` counts memory and swap together. */
function swapOf(service: Service, location: Location): number | undefined {
  const { memswap_limit: total = 0 } = service;
  const memoryMb = memoryOf(service);
  if (total === 0 || (total < 0 && memoryMb === 0)) return undefined;
  if (total < 0) return -1;
  if (memoryMb === 0)
    return location.warn('This option has no effect without a memory limit. Set mem_limit as well.');
  if (mebibytes(total) >= memoryMb) return mebibytes(total) - memoryMb;
  return location.refuse(
    'This value is the total of memory and swap, so it must be at least the memory limit.',
  );
}

function pullOf({ pull_policy: policy = 'missing', build }: Service, location: Location): Fields['pull'] {
  if (policy === 'always' || policy === 'never')
    return build === undefined || policy === 'always' ? policy : undefined;
  if (!['missing', 'if_not_present', 'build'].includes(policy))
    location
      .at('pull_policy')
      .warn("Periodic pulls are not supported. To get a newer image, run 'skep up --pull'.");
  return undefined;
}
