/** Describes the differences between two definitions, for plans, the history and the terminal UI. */

import type { Difference } from '../../api/status/plan-shapes.ts';
import { shellWord } from '../../base/core/text.ts';
import type { Check } from '../../model/check.ts';
import { defaults } from '../../model/defaults.ts';
import type { Defined, Definition, RestartPolicy } from '../../model/definition.ts';
import { logLimitText } from '../../model/log-limit.ts';
import { meansTheSame } from '../../model/same-meaning.ts';
import { secretFacts } from '../../model/secret-use.ts';
import type { ExposedPort } from '../../model/service.ts';
import { type ServiceField, serviceFields } from '../../model/service-fields.ts';
import type { Sidecar } from '../../model/sidecar.ts';
import { definitionOfSidecar, startText } from '../../model/sidecar-definition.ts';
import { withoutSidecars } from '../../model/sidecar-use.ts';
import { mountFacts } from '../../model/volume-use.ts';
import { shownEnv } from '../../rules/hidden-values.ts';
import { healthcheckText, optionFacts } from '../workloads/option-facts.ts';
import { changedStepsText, stepsText } from '../workloads/steps-text.ts';

/**
 * Returns the definition that `before` replaced: the newest earlier one that did not fail, if any. `definitions` is
 * ordered newest first.
 */
export function definitionBefore<T extends Pick<Definition, 'number' | 'failed'>>(
  definitions: readonly T[],
  before: number,
): T | undefined {
  return definitions.find(({ number, failed }) => number < before && failed === undefined);
}

/** Display values by field name. */
type Facts = ReadonlyMap<string, string>;

/** Returns the differences, most relevant first. */
export function differencesOf(before: Defined, after: Defined): Difference[] {
  return [
    ...ownDifferences(withoutSidecars(before), withoutSidecars(after)),
    ...sidecarDifferences(before, after),
  ];
}

/** A new sidecar gets one line. An existing one gets a line per changed field, such as `sidecar vpn env COUNTRY`. */
function sidecarDifferences(before: Defined, after: Defined): Difference[] {
  const [old, fresh] = [before.sidecars ?? [], after.sidecars ?? []];
  const namesIn = (list: readonly Sidecar[], other: readonly Sidecar[]) =>
    list.flatMap(({ name }) => (other.some((one) => one.name === name) ? name : [])).join(', ');
  const changed = (field: string, was: string, is: string): Difference[] =>
    was === is ? [] : [{ field, before: was, after: is }];
  return [
    ...old.flatMap(({ name, image }) =>
      fresh.some((one) => one.name === name) ? [] : { field: `sidecar ${name}`, before: image },
    ),
    ...fresh.flatMap((sidecar): Difference[] => {
      const field = `sidecar ${sidecar.name}`;
      const was = old.find(({ name }) => name === sidecar.name);
      if (was === undefined) return [{ field, after: imageText(sidecar.image, sidecar.imageDigest) }];
      return [
        ...ownDifferences(definitionOfSidecar(after, was), definitionOfSidecar(after, sidecar)),
        ...changed('start', startText(was), startText(sidecar)),
      ].map((one) => ({ ...one, field: `${field} ${one.field}` }));
    }),
    ...changed('order of sidecars', namesIn(old, fresh), namesIn(fresh, old)),
  ];
}

function ownDifferences(before: Defined, after: Defined): Difference[] {
  const same = Object.entries(before).filter(([name]) => meansTheSame(name as keyof Defined, before, after));
  const [old, fresh] = [factsOf(before), factsOf({ ...after, ...Object.fromEntries(same) })];
  const fields = new Set([...fresh.keys(), ...old.keys()]);
  const textsOf = (field: string): [string | undefined, string | undefined] => {
    if (field === 'set-up') return changedStepsText(before.setup, after.setup);
    return field === 'steps' ? changedStepsText(before.main, after.main) : [old.get(field), fresh.get(field)];
  };
  return [...fields]
    .filter((field) => old.get(field) !== fresh.get(field))
    .sort((a, b) => rankOf(a) - rankOf(b))
    .map((field) => ({ field, ...shortened(...textsOf(field)) }));
}

const fieldTexts = new Map([
  ['leads to', 'routes to'],
  ['processor', 'architecture'],
  ['host name', 'hostname'],
  ['more groups', 'extra groups'],
  ['more hosts', 'extra hosts'],
  ['processes of the host', 'host PID namespace'],
  ['inner networks', 'app networks'],
  ['name servers', 'DNS servers'],
  ['searched domains', 'search domains'],
  ['rights', 'permissions'],
  ['one on every cell', 'one per host'],
  ['time to stop', 'stop grace period'],
  ['when it ends', 'on exit'],
  ['same cell as', 'same host as'],
  ['most per cell', 'max per host'],
]);

/** The display name of a difference's `field`. The API keeps the original names because programs depend on them. */
export const fieldText = (field: string): string => fieldTexts.get(field) ?? field;

/** Formats a change, such as `image nginx:1.26 → nginx:1.27`, `env LOG_LEVEL added: debug` or `label team removed`. */
export function differenceText({ field: key, before, after }: Difference): string {
  const field = fieldText(key);
  if (after === undefined) return `${field} removed`;
  return before === undefined ? `${field} added: ${after}` : `${field} ${before} → ${after}`;
}

const order = [
  'image',
  'entrypoint',
  'set-up',
  'command',
  'steps',
  'user',
  'directory',
  'env',
  'secret',
  'file',
  'mount',
  'label',
];
const rankOf = (field: string): number => {
  const place = order.indexOf(field.split(' ')[0] ?? '');
  return place < 0 ? order.length : place;
};

/**
 * Each variable and label is a separate entry, so it can be added or removed. All other fields always have a value.
 * Never include secret values here.
 */
export function factsOf(defined: Defined): Facts {
  const { action, placement, image, imageDigest, cpuMilli, maxPids } = defined;
  return new Map([
    ['image', imageText(image, imageDigest)],
    ['pull policy', defined.pull ?? 'missing'],
    ['entrypoint', defined.entrypoint?.length === 0 ? none : commandText(defined.entrypoint ?? [])],
    ['command', commandText(action.args)],
    ['set-up', defined.setup ? stepsText(defined.setup) : none],
    ['steps', defined.main ? stepsText(defined.main) : none],
    ['user', action.user ?? ofImage],
    ['directory', action.dir ?? ofImage],
    ...shownEnv(defined).map(({ name, value }) => [`env ${name}`, value === '' ? '""' : value] as const),
    ...secretFacts(defined),
    ...mountFacts(defined),
    ...Object.entries(defined.labels).map(([name, value]) => [`label ${name}`, value || '""'] as const),
    ['memory', sizeText(defined.memoryMb)],
    ['disk', sizeText(defined.diskMb)],
    ['cores', cpuMilli === 0 ? noLimit : `${cpuMilli / 1_000}`],
    ['CPU weight', `${defined.cpuWeight}`],
    ['processes', maxPids === 0 ? noLimit : `${maxPids}`],
    ['privileged', yesOrNo(defined.privileged)],
    ...optionFacts(defined).map(([name, text, usual]) => [name, text ?? usual] as const),
    ['ports', listText(defined.ports)],
    ['exposed ports', listText((defined.expose ?? []).map(exposedText))],
    [
      'host ports',
      listText(
        defined.fixedPorts.map(
          (port) => `${port.containerPort}:${port.hostPort}${port.protocol ? '/udp' : ''}`,
        ),
      ),
    ],
    ['health checks', listText(defined.checks.map((check) => checkText(check)))],
    ['healthcheck', defined.healthcheck ? healthcheckText(defined.healthcheck) : none],
    ['readiness checks', listText(defined.readinessChecks.map((check) => checkText(check)))],
    ['start timeout', defined.startTimeoutMs === 0 ? noLimit : timeText(defined.startTimeoutMs)],
    ['time to stop', timeText(defined.stopGraceMs)],
    ['log limit', logLimitText(defined) ?? noLimit],
    ['when it ends', endText(defined)],
    ['restart policy', restartText(defined.restart)],
    ['operating system', placement.os ?? any],
    ['processor', placement.arch ?? any],
    ['placement tags', listText(placement.tags)],
    ['runtime', placement.runtime ?? any],
    ['volume drivers', listText(placement.volumeDrivers)],
    ['constraints', listText(placement.constraints ?? [])],
    ['sticky', yesOrNo(placement.sticky)],
    ['spread by', placement.spreadBy ?? 'zone'],
    ['same cell as', placement.sameCellAs ?? none],
    ['not with', listText(placement.notWith)],
    ['most per cell', placement.maxPerCell === undefined ? noLimit : `${placement.maxPerCell}`],
    ...labelledFacts(defined),
  ]);
}

/** The fields that need no formatting of their own. */
const labelledFacts = (defined: Defined): [string, string][] =>
  Object.entries(serviceFields).flatMap(([name, { diff }]) =>
    diff === 'custom' ? [] : [[diff.label, valueText(defined[name as ServiceField])]],
  );

function valueText(value: unknown): string {
  if (value === undefined) return none;
  if (Array.isArray(value)) return listText(value.map(valueText));
  if (typeof value === 'boolean') return yesOrNo(value);
  return typeof value === 'string' ? value : JSON.stringify(value);
}

const exposedText = ({ port, protocol }: ExposedPort): string =>
  protocol === 'tcp' ? `${port}` : `${port}/udp`;

function endText({ completes, restart, noRestart }: Defined): string {
  if (completes === undefined) return 'restarted';
  if (completes === 'may')
    return noRestart
      ? 'not restarted unless its host fails or reboots'
      : 'restarted unless it exits with status 0';
  return restart ? 'restarted on failure, but not if its host is lost' : 'not restarted';
}

const noLimit = 'no limit';
const none = 'none';
const any = 'any';
const ofImage = 'image default';

function restartText({ delayMs, maxAttempts, windowMs }: RestartPolicy = {}): string {
  const parts = [
    delayMs && `delay ${timeText(delayMs)}`,
    maxAttempts && `max attempts ${maxAttempts}`,
    windowMs && `window ${timeText(windowMs)}`,
  ];
  return parts.filter(Boolean).join(', ') || 'default';
}

const yesOrNo = (is: boolean): string => (is ? 'yes' : 'no');
const listText = (items: readonly (string | number)[]): string =>
  items.length === 0 ? none : items.join(', ');
const sizeText = (mb: number): string =>
  mb === 0 ? noLimit : mb % 1_024 === 0 ? `${mb / 1_024} GiB` : `${mb} MiB`;

/** Includes a short digest, because a tag can point to a new image. */
const imageText = (image: string, digest: string | undefined): string =>
  digest === undefined || image.includes('@')
    ? image
    : `${image} (${digest.slice(0, 'sha256:'.length + 12)})`;

/** Not rounded, so that every change is visible. */
function timeText(ms: number): string {
  if (ms % 60_000 === 0 && ms > 0) return `${ms / 60_000} min`;
  return ms % 1_000 === 0 ? `${ms / 1_000} s` : `${ms} ms`;
}

const commandText = (args: readonly string[]): string =>
  args.length === 0 ? ofImage : args.map(shellWord).join(' ');

/** Formats a check as in `skep run --check`. The default timeout and interval are omitted unless requested. */
export function checkText(check: Check, showsDefaults = false): string {
  const { kind, timeoutMs, intervalMs, failures } = check;
  const timing = (name: string, ms: number, usual: number): string[] =>
    ms === usual && !showsDefaults ? [] : [`${name}=${timeText(ms)}`];
  const pace = [
    ...timing('timeout', timeoutMs, defaults.checkTimeoutMs),
    ...timing('every', intervalMs, defaults.checkHealthyIntervalMs),
    ...(failures === undefined ? [] : [`failures=${failures}`]),
    ...(kind === 'http' && check.host ? [`host=${check.host}`] : []),
    ...(kind === 'http' ? (check.statuses ?? []).map((range) => `status=${range}`) : []),
  ];
  const head = [kind === 'command' ? 'cmd' : kind, ...pace].join(',').replaceAll(' ', '');
  if (kind === 'command') return `${head}:${commandText(check.args)}`;
  const where = kind === 'tcp' ? String(check.port) : `${check.port}${check.path}`;
  return `${head}:${where}`;
}

const shownMax = 200;
const contextChars = 20;

/** Truncates long values so that the first difference stays visible. */
function shortened(before: string | undefined, after: string | undefined): Omit<Difference, 'field'> {
  let from = 0;
  if (before !== undefined && after !== undefined && Math.max(before.length, after.length) > shownMax) {
    while (before[from] === after[from]) from += 1;
    from = Math.max(0, from - contextChars);
  }
  const cut = (text: string): string => {
    const rest = text.length > from + shownMax ? '…' : '';
    return `${from > 0 ? '…' : ''}${text.slice(from, from + shownMax)}${rest}`;
  };
  return {
    ...(before === undefined ? {} : { before: cut(before) }),
    ...(after === undefined ? {} : { after: cut(after) }),
  };
}

type Sharing = { readonly sharedMounts?: readonly string[] | undefined };

/** Sharing a mount is not part of the definition, so it restarts nothing. */
export function sharedMountDifferences(before: Sharing, after: Sharing): Difference[] {
  const [old, next] = [before, after].map(
    ({ sharedMounts = [] }) => sharedMounts.toSorted().join(', ') || 'none',
  );
  return old === next ? [] : [{ field: 'shared mounts', before: old, after: next }];
}
