/** Maps a validation error on an API field back to its Compose key, using Compose's terms and units. */

import type { z } from 'zod';
import { isRecord } from '../../base/core/collections.ts';
import type { Path } from '../read/finding.ts';
import { cleanPath } from '../read/paths.ts';
import { refuseIssue } from './extension.ts';
import type { Member } from './job.ts';

const limits = 'deploy.resources.limits';
const reserved = 'deploy.resources.reservations';

/** The Compose keys that a field may come from, if not simply its name in snake case. The longest match wins. */
const origins: Readonly<Record<string, string>> = {
  'action.args': 'command',
  'action.dir': 'working_dir',
  'action.user': 'user',
  env: 'environment',
  instances: 'deploy.replicas scale',
  'placement.os': 'platform',
  'placement.arch': 'platform',
  'placement.runtime': 'runtime',
  'placement.spreadBy': 'deploy.placement.preferences',
  'placement.maxPerCell': 'deploy.placement.max_replicas_per_node',
  'placement.constraints': 'deploy.placement.constraints',
  mounts: 'volumes volumes_from',
  tmpfs: 'tmpfs volumes',
  files: 'configs volumes',
  secrets: 'secrets configs volumes environment',
  fixedPorts: 'ports expose',
  expose: 'expose ports',
  'service.publish': 'ports',
  'service.aliases': 'networks container_name hostname',
  innerNetworks: 'networks',
  labels: 'labels deploy.labels',
  stopGraceMs: 'stop_grace_period',
  shmMb: 'shm_size',
  diskMb: 'storage_opt.size',
  memoryMb: `mem_limit ${limits}.memory`,
  memoryReservationMb: `mem_reservation ${reserved}.memory`,
  cpuMilli: `cpus ${limits}.cpus cpu_quota`,
  maxPids: `pids_limit ${limits}.pids`,
  gpus: `gpus ${reserved}.devices ${reserved}.generic_resources`,
  dnsOptions: 'dns_opt',
  restart: 'deploy.restart_policy restart',
  dependsOn: 'depends_on',
  update: 'deploy.update_config',
  'update.steadyMs': 'deploy.update_config.delay',
  'update.watchMs': 'deploy.update_config.monitor',
  'update.backPace': 'deploy.rollback_config',
  'update.backPace.steadyMs': 'deploy.rollback_config.delay',
  'update.backPace.watchMs': 'deploy.rollback_config.monitor',
};

/** User-facing names for the parts of an entry. */
const parts: Readonly<Record<string, string>> = {
  name: 'The name',
  value: 'The value',
  path: 'The target',
  source: 'The source',
  volume: 'The volume name',
  subpath: 'The subpath',
  options: 'The option list',
  address: 'The address',
  aliases: 'An alias',
  hostPort: 'The published port',
  soft: 'The soft limit',
  hard: 'The hard limit',
};

const valueAt = (from: unknown, path: Path): unknown =>
  path.reduce<unknown>(
    (value, step) => (typeof value === 'object' && value ? Reflect.get(value, step) : undefined),
    from,
  );

const snakeCase = (field: string): string =>
  field.replace(/Ms$/, '').replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`);

/** @param made the translated service */
export function refuseField(member: Member, made: unknown, issue: z.core.$ZodIssue): void {
  const { service, location, extension } = member;
  const whole = issue.path.slice(2) as Path;
  const path = whole[0] === 'lrp' ? whole.slice(1) : whole;
  if (`${path[0]}` in extension.lrp) return refuseIssue(location.at('x-skep', 'lrp', ...path), issue);
  const cut = path.findIndex((step) => typeof step === 'number');
  const fields = (cut < 0 ? path : path.slice(0, cut)).map(String);
  const keys = keysOf(fields).filter((key) => valueAt(service, key) !== undefined);
  const rule = ruleOf(issue, fields.at(-1) ?? '');
  const [first = []] = keys;
  if (cut < 0)
    return location.at(...first).refuse(`${keys.length === 0 ? 'The service name' : 'It'} ${rule}.`);
  const entry = valueAt(made, whole.slice(0, whole.length - path.length + cut + 1));
  const label = isRecord(entry) ? (entry['path'] ?? entry['name'] ?? entry['port']) : entry;
  // Command arguments may contain a password, so identify them by index, which translation preserves.
  if (/^(args|entrypoint|test)$/.test(fields.at(-1) ?? ''))
    return location.at(...first, ...path.slice(cut, cut + 1)).refuse(`It ${rule}.`);
  const found = keys.flatMap((key) => stepsTo(valueAt(service, key), label).map((step) => [...key, step]));
  const place = location.at(...(found[0] ?? first));
  if (fields[0] === 'securityOpt' && String(label).startsWith('seccomp=')) return place.refuse(noProfile);
  const part = parts[`${path[cut + 1]}`];
  const subject =
    label === undefined ? (part ?? 'An entry') : `${part ? `${part} of ` : ''}${JSON.stringify(label)}`;
  place.refuse(`${found.length > 0 && part ? part : subject} ${rule}.`);
}

const noProfile =
  'Per-service seccomp profiles are not supported. Remove this line and set "seccomp-profile" in /etc/docker/daemon.json on the hosts, which applies to all their containers. Alternatively, use seccomp=unconfined.';

function keysOf(fields: readonly string[]): string[][] {
  const starts = fields.map((_, at) => fields.slice(0, fields.length - at));
  const known = starts.map((start) => origins[start.join('.')]).find(Boolean);
  return known?.split(' ').map((key) => key.split('.')) ?? starts.map((start) => start.map(snakeCase));
}

/** Returns the indexes or keys of the entries that have this name, target or value. */
function stepsTo(within: unknown, label: unknown): Path {
  if (isRecord(within)) return Object.keys(within).filter((key) => key === label);
  const isIt = (item: unknown): boolean =>
    isRecord(item)
      ? cleanPath(`/${String(item['target'])}`) === label
      : item === label || [':', '='].some((sign) => String(item).startsWith(`${String(label)}${sign}`));
  return Array.isArray(within) ? within.flatMap((item, at) => (isIt(item) ? [at] : [])) : [];
}

const times = [
  [3_600_000, 'h'],
  [60_000, 'm'],
  [1_000, 's'],
  [1, 'ms'],
] as const;

/** Converts limits from the API's units: ms, MiB and millicores. */
function ruleOf(issue: z.core.$ZodIssue, field: string): string {
  if ((issue.code !== 'too_big' && issue.code !== 'too_small') || issue.origin !== 'number')
    return issue.message;
  const limit = Number(issue.code === 'too_big' ? issue.maximum : issue.minimum);
  const [size, unit] = field.endsWith('Ms')
    ? (times.find(([ms]) => limit % ms === 0) ?? [1, 'ms'])
    : [field === 'cpuMilli' ? 1_000 : 1, field.endsWith('Mb') ? 'm' : ''];
  return `must be at ${issue.code === 'too_big' ? 'most' : 'least'} ${limit / size}${unit}`;
}
