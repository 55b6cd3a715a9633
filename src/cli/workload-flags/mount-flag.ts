/** Parses `--volume` and `--volume-each` in Docker's syntax: `SOURCE:PATH[:OPTION,…]`. */
import { SkepError } from '../../base/core/errors.ts';
import type { Mount } from '../../model/mount.ts';

export type MountFlag = '--volume' | '--volume-each';

/** Mount options that Docker accepts but that have no effect on Linux. */
const idle = ['rw', 'cached', 'delegated', 'consistent', 'rprivate'];

const tidy = (path: string): string => path.replace(/\/+/g, '/').replace(/(.)\/$/, '$1');

export function parseMount(flag: MountFlag, text: string): Mount {
  const refuse = (what: string, hint: string): SkepError =>
    new SkepError('InvalidRequest', `${flag} ${JSON.stringify(text)}: ${what}`, { field: flag, hint });
  const [source = '', path, list, ...more] = text.split(':');
  if (source.startsWith('/') && (path === undefined || path === 'ro' || path === 'rw')) {
    throw refuse(
      'a volume name is required, so that replacement instances can find the data',
      `for example: ${flag} data:${source}`,
    );
  }
  if (source === '' || path === undefined || more.length > 0 || !path.startsWith('/')) {
    throw refuse(
      'expected NAME:/PATH or NAME:/PATH:ro',
      `for example: ${flag} data:/var/lib/postgresql/data`,
    );
  }
  if (/^[.~]/.test(source)) {
    throw refuse(
      'local directories cannot be mounted, because instances run on other hosts',
      "specify a volume name or an absolute path on the host. To mount a single file, see 'skep file --help'",
    );
  }
  const isHost = source.startsWith('/');
  if (isHost && flag === '--volume-each') throw refuse('expected a volume name', `use --volume ${text}`);
  if (!isHost && source.includes('/')) {
    const [application, name] = source.split('/');
    throw refuse(
      'a volume can only be mounted by services and tasks in its own application',
      `to use a volume from ${application}: --app ${application} ${flag} ${name}:${path}${list ? `:${list}` : ''}. With --like, omit --app. For a bind mount, start the path with "/"`,
    );
  }
  const options = list?.split(',') ?? [];
  const own = isHost ? 'create' : 'nocopy';
  const unknown = options.find((option) => !['ro', own, ...idle].includes(option));
  if (unknown === 'z' || unknown === 'Z')
    throw refuse('SELinux relabelling is not supported', `remove "${unknown}"`);
  if (unknown !== undefined)
    throw refuse(`unknown option "${unknown}"`, `valid options are ro, rw and ${own}`);
  if (options.includes('ro') && options.includes('rw'))
    throw refuse('the ro and rw mount options cannot be used together', 'specify either ro or rw');
  const place = { path: tidy(path), ...(options.includes('ro') && { readOnly: true }) };
  if (isHost)
    return { kind: 'host', source: tidy(source), ...(options.includes(own) && { create: true }), ...place };
  const each = flag === '--volume-each' && { each: true };
  return {
    kind: 'volume',
    volume: source,
    ...each,
    ...(options.includes(own) && { noCopy: true }),
    ...place,
  };
}

/** Merges mounts for `skep update`. A new mount replaces an existing one at the same path. */
export const mergeMounts = (before: readonly Mount[], given: readonly Mount[]): Mount[] => [
  ...before.map((old) => given.find(({ path }) => path === old.path) ?? old),
  ...given.filter(({ path }) => !before.some((old) => old.path === path)),
];

/** The names `--volume-rm` accepts for a mount: its container path or its volume name. */
export const namesOfMount = (mount: Mount): string[] =>
  mount.kind === 'volume' ? [mount.path, mount.volume] : [mount.path];
