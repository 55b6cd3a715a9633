/** Adds Skep's settings to the command that starts a primary server. */

import { isServerCommand, isSocketDirectory } from '../../../../model/volume-mirror.ts';
import type { ContainerSpec } from '../../../core/container.ts';
import type { WalRetention } from '../../core/retention.ts';

export const socketDirectory = '/var/run/postgresql';
const configDirectory = '/skep-mirror';
export const mirrorConfigFile = `${configDirectory}/postgresql.conf`;
/** Precedes a follower's ID in its `application_name`. */
export const followerPrefix = 'skep_';

export interface ImageDefaults {
  readonly args: readonly string[];
  /** Environment variables in `NAME=VALUE` form. */
  readonly env: readonly string[];
}

/** The container's arguments, if they start `postgres` and more options can follow them. */
export function serverArgs(
  { args, entrypoint }: Pick<ContainerSpec, 'args' | 'entrypoint'>,
  image: ImageDefaults,
): readonly string[] | undefined {
  const defaults = entrypoint === undefined ? image.args : [];
  const words = args.length > 0 ? args : defaults;
  return isServerCommand(words[0]?.startsWith('-') ? defaults[0] : words[0]) ? words : undefined;
}

/** The configuration file that the server reads when Skep adds nothing. */
export function userConfigFile(
  args: readonly string[],
  dataDirectory: string | undefined,
): string | undefined {
  const named = args.flatMap((word) => /^(?:--|-c ?)?config[_-]file=(.*)$/s.exec(word)?.[1] ?? []).at(-1);
  const given = args
    .flatMap((word, at) => (word.startsWith('-D') ? word.slice(2) || args[at + 1] : []))
    .at(-1);

  const directory = given ?? dataDirectory;
  const file = named ?? (directory && `${directory}/postgresql.conf`);
  return file !== undefined && /^\/[^\n\r]*$/.test(file) ? file.replaceAll(/\/+/g, '/') : undefined;
}

export const declaredDataDirectory = ({ env }: ContainerSpec, image: ImageDefaults): string | undefined =>
  env.findLast(({ name }) => name === 'PGDATA')?.value ??
  image.env.find((one) => one.startsWith('PGDATA='))?.slice('PGDATA='.length);

export function asPrimary(
  spec: ContainerSpec,
  args: readonly string[],
  sources: { readonly config: string; readonly socket: string },
): ContainerSpec {
  return {
    ...spec,
    // A server that restarted automatically would show commits that its follower lacks.
    args: [...args, '-c', `config_file=${mirrorConfigFile}`, '-c', 'restart_after_crash=off'],
    mounts: [
      ...(spec.mounts ?? []),
      { kind: 'folder', source: sources.config, target: configDirectory, isReadOnly: true },
      { kind: 'folder', source: sources.socket, target: socketDirectory, isReadOnly: false },
    ],
    options: {
      ...spec.options,
      // SIGTERM would wait for Skep's own session to end.
      stopSignal: 'SIGINT',
      tmpfs: spec.options?.tmpfs?.filter(({ path }) => !isSocketDirectory(path)),
    },
  };
}

const quoted = (text: string): string => `'${text.replaceAll(/['\\]/g, '\\$&').replaceAll('\n', '\\n')}'`;

/**
 * @param user the path of the user's file, or the settings to use in its place
 * @param retention undefined while there is no follower to retain log for
 */
export function primaryConfig(
  user: string | Readonly<Record<string, string>>,
  awaited: string | undefined,
  retention: WalRetention | undefined,
): string {
  return [
    ...(typeof user === 'string'
      ? [`include ${quoted(user)}`]
      : Object.entries(user).map(([name, value]) => `${name} = ${quoted(value)}`)),
    ...(awaited === undefined ? [] : [`synchronous_standby_names = '${followerPrefix}${awaited}'`]),
    ...(retention === undefined
      ? []
      : [`wal_keep_size = ${retention.keepMb}MB`, `max_slot_wal_keep_size = ${retention.slotMb}MB`]),
    '',
  ].join('\n');
}
