/** Docker-style flags for container options and devices. The server validates the names. */

import type { ContainerOptions } from '../../model/container-options.ts';
import { parseMebibytes, parseWhole, wrongValue } from '../core/quantity.ts';
import { type Command } from '../parsing/command.ts';

type Fields = ContainerOptions & { readonly gpus?: number; readonly devices?: string[] };

/** The field of the API that each flag sets. */
export const containerFlagFields = {
  capAdd: 'capAdd',
  capDrop: 'capDrop',
  readOnly: 'readOnly',
  init: 'init',
  tty: 'tty',
  stopSignal: 'stopSignal',
  ulimit: 'ulimits',
  sysctl: 'sysctls',
  shmSize: 'shmMb',
  hostname: 'hostname',
  tmpfs: 'tmpfs',
  addHost: 'extraHosts',
  network: 'networks',
  gpu: 'gpus',
  device: 'devices',
} as const;
type Flag = keyof typeof containerFlagFields;
export type ContainerFlags = { readonly [Name in Flag]?: Fields[(typeof containerFlagFields)[Name]] };
const flagNames = Object.keys(containerFlagFields) as readonly Flag[];

const each =
  <T>(parse: (text: string) => T) =>
  (text: string, before: readonly T[] = []): T[] => [...before, parse(text)];

export function withContainerFlags(command: Command): Command {
  return command
    .option(
      '--cap-add <capability>',
      'add a Linux capability, such as NET_ADMIN; the host must allow it',
      each(parseCapability),
    )
    .option('--cap-drop <capability>', 'drop a Linux capability, or ALL', each(parseCapability))
    .option('--read-only', "make the container's root filesystem read-only")
    .option('--tmpfs <path[:options]>', 'mount a tmpfs, such as /tmp:size=64m', each(parseTmpfs))
    .option('--shm-size <size>', 'size of /dev/shm, such as 1G (default: 64M)', parseShmSize)
    .option('--init', 'run an init process as PID 1 to forward signals')
    .option('-t, --tty', 'allocate a pseudo-TTY for the main process')
    .option(
      '--stop-signal <signal>',
      "signal used to stop the container (default: the image's STOPSIGNAL, or SIGTERM)",
      parseSignal,
    )
    .option(
      '--ulimit <name=soft[:hard]>',
      'set a ulimit, such as nofile=4096; use -1 for unlimited',
      each(parseUlimit),
    )
    .option('--sysctl <name=value>', 'set a kernel parameter in the container', each(parseSysctl))
    .option('--hostname <name>', 'container hostname')
    .option(
      '--add-host <name=address>',
      'add an entry to /etc/hosts; host-gateway resolves to the host',
      each(parseHost),
    )
    .option(
      '--network <name>',
      'join a network shared with other applications (repeatable)',
      each(parseNetwork),
    )
    .option('--gpu <n>', 'number of dedicated GPUs per container', (text) => parseWhole('--gpu', text, 1, 64))
    .option(
      '--device <name>',
      "assign each container a device listed in the host's cell.devices setting (repeatable)",
      each(String),
    );
}

/** Maps flags to API fields, omitting flags that were not given. */
export const containerFieldsOf = (flags: ContainerFlags): Fields =>
  Object.fromEntries(
    flagNames.flatMap((name) =>
      flags[name] === undefined ? [] : [[containerFlagFields[name], flags[name]]],
    ),
  );

/** Maps a field to its flag, such as `ulimits.soft` to `--ulimit`. Returns undefined for other fields. */
export function containerFlagOf(field: string): string | undefined {
  const name = flagNames.find((one) => containerFlagFields[one] === field.split('.')[0]);
  return name && `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`;
}

const parseCapability = (text: string): string => text.toUpperCase().replace(/^CAP_/, '');
const parseSignal = (text: string): string => text.toUpperCase().replace(/^(?!SIG)(?=[A-Z])/, 'SIG');

/** As in Docker, a number without a unit means bytes. */
function parseShmSize(text: string): number {
  if (!/^\d+$/.test(text)) return parseMebibytes('--shm-size', text);
  if (Number(text) < 2 ** 20) throw wrongValue('--shm-size', text, 'a size with a unit, such as 256M');
  return Math.ceil(Number(text) / 2 ** 20);
}

function parseUlimit(text: string) {
  const [, name, soft, hard = soft] = /^(\w+)=(-1|\d{1,15})(?::(-1|\d{1,15}))?$/.exec(text) ?? [];
  if (name === undefined)
    throw wrongValue('--ulimit', text, 'NAME=SOFT[:HARD], such as nofile=1024:4096 or core=-1');
  return { name, soft: Number(soft), hard: Number(hard) };
}

function parseSysctl(text: string) {
  const at = text.indexOf('=');
  if (at < 1) throw wrongValue('--sysctl', text, 'NAME=VALUE, such as net.core.somaxconn=1024');
  return { name: text.slice(0, at), value: text.slice(at + 1) };
}

/** Also accepts a colon as the separator, as Docker does. */
function parseHost(text: string) {
  const [, name, address] = /^([^=:]+)[=:](.+)$/.exec(text) ?? [];
  if (name === undefined || address === undefined)
    throw wrongValue('--add-host', text, 'NAME=ADDRESS, such as mail=10.0.0.5');
  return { name, address };
}

function parseNetwork(name: string) {
  if (['host', 'none', 'bridge'].includes(name))
    throw wrongValue(
      '--network',
      name,
      'the name of a shared network (to use the host or none network mode, set networkMode in a file)',
    );
  return { name };
}

function parseTmpfs(text: string) {
  const [path = '', ...rest] = text.split(':');
  const options = rest.join(':');
  return { path: path.replace(/(?<=.)\/$/, ''), ...(options === '' ? {} : { options }) };
}
