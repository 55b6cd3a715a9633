/** The flags of `run` and `task run` that define the container and its limits. */

import { SkepError, violationsText } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { Mount } from '../../model/mount.ts';
import { isPassword } from '../../model/passwords.ts';
import type { EnvVar, PullPolicy } from '../../model/workload.ts';
import {
  parseCpuMilli,
  parseLabel,
  parseMebibytes,
  parseOneOf,
  parseWhole,
  wrongValue,
} from '../core/quantity.ts';
import { type Command } from '../parsing/command.ts';
import { collect } from '../parsing/flags.ts';
import type { Cli } from '../session/cli.ts';
import { readFile } from '../session/read-flag-file.ts';
import {
  type ContainerFlags,
  containerFieldsOf,
  containerFlagOf,
  withContainerFlags,
} from './container-flags.ts';
import { parseEnvFile, parseEnvVar, valueWarnings } from './env-file.ts';
import { type MountFlag, parseMount } from './mount-flag.ts';
import { type SecretFlags, secretFieldsOf, secretFlagOf, withSecretFlags } from './secret-flags.ts';
import { type StepFlags, setupOf, withStepFlags } from './step-flags.ts';

export interface SpecFlags extends ContainerFlags, SecretFlags, StepFlags {
  readonly env?: readonly string[];
  readonly envFile?: readonly string[];
  readonly pull?: PullPolicy;
  readonly memory?: number;
  readonly disk?: number;
  readonly cpus?: number;
  readonly cpuWeight?: number;
  readonly pids?: number;
  readonly user?: string;
  readonly workdir?: string;
  readonly entrypoint?: string;
  readonly privileged?: boolean;
  readonly label?: readonly string[];
  readonly volume?: readonly Mount[];
}

export const collectMounts =
  (flag: MountFlag) =>
  (text: string, before: readonly Mount[] = []) => [...before, parseMount(flag, text)];

export function withSpecFlags(command: Command): Command {
  command
    .option(
      '-e, --env <name=value>',
      'set an environment variable; omit the value to take it from your shell',
      collect,
    )
    .option('--env-file <file>', 'set environment variables from a file with NAME=VALUE lines', collect)
    .option(
      '-v, --volume <name:path>',
      "mount a volume or a host directory; see 'skep volume --help'",
      collectMounts('--volume'),
    )
    .option(
      '-m, --memory <size>',
      'memory limit, in MiB or with a unit such as 256M or 1.3G; 0 for unlimited (default: 128M)',
      (text) => parseMebibytes('-m', text),
    )
    .option(
      '--disk <size>',
      'disk limit, if the storage driver supports it; 0 for unlimited (default: 512M)',
      (text) => parseMebibytes('--disk', text),
    )
    .option('--cpus <cores>', 'CPU limit in cores, such as 0.5', (text) => parseCpuMilli('--cpus', text))
    .option('--cpu-weight <n>', 'relative CPU share under contention, from 1 to 100 (default: 100)', (text) =>
      parseWhole('--cpu-weight', text, 1, 100),
    )
    .option('--pids <n>', 'maximum number of processes; 0 for unlimited (default: 1024)', (text) =>
      parseWhole('--pids', text, 0, 4_194_304),
    )
    .option('--pull <when>', 'image pull policy: missing, always or never (default: missing)', (text) =>
      parseOneOf('--pull', text, ['missing', 'always', 'never']),
    )
    .option('-u, --user <user>', "run the command as this user (default: the image's user)")
    .option('--workdir <path>', "run the command in this directory (default: the image's WORKDIR)")
    .option(
      '--entrypoint <program>',
      "override the image's ENTRYPOINT and CMD; pass arguments after --",
      parseProgram,
    )
    .option('--privileged', 'give the container full privileges on its host')
    .option('--label <name=value>', 'set a container label', collect);
  return withContainerFlags(withSecretFlags(withStepFlags(command)));
}

/** The flag for each field of the API. */
const fieldFlags: Readonly<Record<string, string>> = {
  guid: 'NAME',
  image: 'IMAGE',
  completionCallbackUrl: '--callback',
  'change.image': '--image',
  memoryMb: '--memory in MiB',
  diskMb: '--disk in MiB',
  cpuMilli: '--cpus in thousandths',
  startTimeoutMs: '--start-timeout in ms',
  stopGraceMs: '--stop-grace in ms',
  ports: '-p',
  expose: '--expose',
  domain: '--app',
  'autoscale.downAfterMs': '--down-after',
  'autoscale.sleepAfterMs': '--sleep-after',
  'watchImage.everyMs': '--watch-image-every in ms',
  'watchImage.autoUpdate': '--auto-update',
  'watchImage.timeZone': '--time-zone',
  'service.name': '--service',
  'service.aliases': '--alias',
  'service.publish': '-p',
  'service.publish.allowFrom': '--allow-from',
  'service.mayReach': '--may-reach',
  'service.egress.destinations': '--egress',
  'service.egress.ports': '--egress',
  'env.name': '-e',
  'env.value': '-e',
  'action.dir': '--workdir',
  'action.user': '--user',
  entrypoint: '--entrypoint',
  'setup.from': '--download URL',
  'setup.checksum': '--download checksum',
  'main.to': '--upload URL',
  'checks.timeoutMs': '--check timeout in ms',
  'checks.intervalMs': '--check every in ms',
  'checks.path': '--check path',
  'readinessChecks.timeoutMs': '--ready timeout in ms',
  'readinessChecks.intervalMs': '--ready every in ms',
  'readinessChecks.path': '--ready path',
  sidecars: '--sidecar',
  'sidecars.image': '--sidecar image',
  mounts: '--volume',
  sharedMounts: '--shared-mount',
  'mounts.volume': '--volume name',
  'mounts.source': '--volume directory',
  'mounts.path': '--volume path',
  resultFile: '--result-file',
  priority: '--priority',
  fixedPorts: '--host-port',
  'placement.os': '--os',
  'placement.arch': '--arch',
  'placement.tags': '--tag',
  'placement.constraints': '--constraint',
  'placement.runtime': '--runtime',
  'placement.volumeDrivers': '--volume-driver',
  'placement.spreadBy': '--spread-by',
  'placement.sameCellAs': '--same-cell-as',
  'placement.notWith': '--not-with',
  'placement.maxPerCell': '--max-per-cell',
  message: '--message',
  timeoutMs: '--ready-within in ms',
  steadyMs: '--healthy-for in ms',
  watchMs: '--watch-for in ms',
  canary: '--canary',
  before: '--before',
  startWithinMs: '--start-within',
  timeLimitMs: '--time-limit',
  mirrors: '--mirror',
  'login.username': '--username',
  'login.password': 'the password',
};

/** Maps an API field to its flag. Updates nest LRP fields under `change`, and schedules under `job`. */
function flagOf(field: string): string {
  const name = field.replace(/(\.actions)?\.\d+\b/g, '');
  const own = name.replace(/^(job\.)?change\.|^job\.task\./, '');
  return fieldFlags[name] ?? fieldFlags[own] ?? containerFlagOf(own) ?? secretFlagOf(own) ?? field;
}

/** Awaits a call and rewrites validation errors to name flags instead of API fields. */
export async function inFlags<T>(call: Promise<T>, flags: Readonly<Record<string, string>> = {}): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof SkepError) || error.violations === undefined) throw error;
    const inFlag = error.violations.map((each) => ({
      ...each,
      field: flags[each.field.replace(/\.\d+$/, '')] ?? flagOf(each.field),
    }));
    const message = violationsText(inFlag);
    throw new SkepError(error.code, message, { field: error.field, hint: error.hint, cause: error });
  }
}

/** Maps flags and arguments to API fields, omitting those not given. */
export function specOf({ io, note }: Pick<Cli, 'io' | 'note'>, flags: SpecFlags, args: readonly string[]) {
  const { workdir: dir, user, entrypoint } = flags;
  const action = {
    ...(args.length === 0 ? {} : { args: [...args] }),
    ...(dir === undefined ? {} : { dir }),
    ...(user === undefined ? {} : { user }),
  };
  if (entrypoint !== undefined && /\s/.test(entrypoint)) note(spaceNote(entrypoint));
  const isEnvGiven = flags.env !== undefined || flags.envFile !== undefined;
  return {
    ...(Object.keys(action).length === 0 ? {} : { action: { kind: 'run' as const, ...action } }),
    ...(entrypoint === undefined ? {} : { entrypoint: [entrypoint] }),
    ...(isEnvGiven ? { env: environmentOf({ io, note }, flags) } : {}),
    ...setupOf(flags),
    ...secretFieldsOf(note, flags),
    ...(flags.volume === undefined ? {} : { mounts: [...flags.volume] }),
    ...(flags.label === undefined ? {} : { labels: Object.fromEntries(flags.label.map(parseLabel)) }),
    ...(flags.pull === undefined ? {} : { pull: flags.pull }),
    ...(flags.memory === undefined ? {} : { memoryMb: flags.memory }),
    ...(flags.disk === undefined ? {} : { diskMb: flags.disk }),
    ...(flags.cpus === undefined ? {} : { cpuMilli: flags.cpus }),
    ...(flags.cpuWeight === undefined ? {} : { cpuWeight: flags.cpuWeight }),
    ...(flags.pids === undefined ? {} : { maxPids: flags.pids }),
    ...(flags.privileged === true ? { privileged: true } : {}),
    ...containerFieldsOf(flags),
  };
}

function parseProgram(text: string): string {
  if (text.trim() === '') throw wrongValue('--entrypoint', text, 'an executable such as /bin/sh');
  return text;
}

const spaceNote = (program: string): string =>
  `--entrypoint: ${JSON.stringify(program)} is treated as a single executable name, including its spaces. Pass arguments after --`;

/** Reads env files first, then flags. Later values override earlier ones. */
function environmentOf({ io, note }: Pick<Cli, 'io' | 'note'>, flags: SpecFlags): EnvVar[] {
  const fromFiles = (flags.envFile ?? []).flatMap((path) =>
    parseEnvFile(path, readFile(io, path, '--env-file')),
  );
  for (const { what, names } of valueWarnings(fromFiles)) note(oddityNote(what, names));
  const fromFlags = (flags.env ?? []).map((text) => parseEnvVar(text, io.env));
  const all = [...fromFiles, ...fromFlags];
  const password = all.find(({ name, value }) => isPassword(name, value) && !value.includes('${'));
  if (password !== undefined) note(passwordNote(password.name));
  return [...new Map(all.map((variable) => [variable.name, variable])).values()];
}

const passwordNote = (name: string): string =>
  `The value of ${name} is stored unencrypted, and operators can read it. To make it a secret, run 'skep secret set NAME', then use --secret NAME,env=${name}`;

const namedMax = 3;

function oddityNote(what: string, names: readonly string[]): string {
  const which = someOf(names, namedMax);
  return `--env-file: the ${what} the value of ${which} are part of the value, as with Docker. Remove them if you do not want them.`;
}
