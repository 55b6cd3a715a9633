/**
 * Reads repositories with restic on a host that may have nothing installed. Keys are passed on stdin and kept only in
 * memory.
 */
import { hash, randomUUID } from 'node:crypto';
import type { Writable } from 'node:stream';
import { newerResticHint, oldestRestic, outdatedRestic } from '../../../agent/core/restic-version.ts';
import {
  lastingFailure,
  resticFailure,
  resticVariables,
  sshAlias,
  sshConfig,
} from '../../../agent/volumes/core/restic-text.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';
import { parseTarget } from '../../../model/backup-target.ts';
import type { Repository } from '../../../model/volume-backup.ts';
import type { HostShell } from '../../hosts/restore/ports.ts';

const fetchDeadlineMs = 10 * 60_000;
/** Without this limit, restic would retry for 15 minutes. */
const listSeconds = 90;
const dumpSeconds = 3_600;
const statusOfTimeout = 124;
const socketSalt = randomUUID();
const sshMark = 'ssh said:';

/**
 * Prints the path of restic, and its version on stderr. If it is not installed, unpacks the distribution's package without touching apt's state.
 */
const findScript = `command -v restic && restic version >&2 && exit
at=$(mktemp -d -p /var/tmp skep-restic.XXXXXX) && cd "$at" && mkdir -p lists/partial cache || exit
apt() { apt-get -q -o APT::Sandbox::User=root "$@" >&2; }
own="-o Dir::State::Lists=$at/lists -o Dir::Cache=$at/cache"
{ cp /var/cache/apt/archives/restic_*.deb . 2>/dev/null || apt download restic || { apt $own update; apt $own download restic; }; } &&
  dpkg-deb --fsys-tarfile "$(ls ./*.deb | tail -n 1)" | tar -xO ./usr/bin/restic >restic && chmod 755 restic &&
  ./restic version >&2 && echo "$at/restic" || { rm -rf "$at"; exit 1; }`;

export interface RemoteRestic {
  /** What `restic snapshots --json` prints. */
  snapshots(repository: Repository): Promise<string>;
  dump(repository: Repository, snapshot: string, file: string, output: Writable): Promise<void>;
}

/** Downloads restic only if `work` needs it. */
export async function withRemoteRestic<T>(
  host: HostShell,
  work: (restic: RemoteRestic) => Promise<T>,
): Promise<T> {
  let found: ReturnType<typeof findRestic> | undefined;
  const run = async (
    repository: Repository,
    words: readonly string[],
    seconds: number,
    output?: Writable,
  ) => {
    found ??= findRestic(host);
    const { path, oldVersion } = await found;
    if (oldVersion !== undefined)
      throw new SkepError(
        'InvalidStateTransition',
        `${host.destination} has restic ${oldVersion}, but reading the backup requires ${oldestRestic} or later`,
        { hint: newerResticHint },
      );
    return await runRestic(host, { program: path, repository, words, seconds, output });
  };
  try {
    return await work({
      // Skips any note about the repository that restic prints before the JSON.
      snapshots: async (repository) =>
        /^(\[|null).*/m.exec(await run(repository, ['snapshots', '--json'], listSeconds))?.[0] ?? 'null',
      dump: async (repository, snapshot, file, output) =>
        void (await run(repository, ['dump', '--quiet', '--', snapshot, `/${file}`], dumpSeconds, output)),
    });
  } finally {
    const [unpacked] =
      /^\/var\/tmp\/skep-restic\.\w+/.exec((await found?.catch(() => undefined))?.path ?? '') ?? [];
    if (unpacked !== undefined) await host.run(`rm -rf ${unpacked}`).catch(() => undefined);
  }
}

async function findRestic(host: HostShell) {
  const { code, stdout, stderr } = await host.run(findScript, { deadlineMs: fetchDeadlineMs });
  if (code === 0) return { path: stdout.trim().split('\n').at(-1) ?? '', oldVersion: outdatedRestic(stderr) };
  const why = stderr.trim().split('\n').at(-1);
  throw new SkepError(
    'InvalidStateTransition',
    `restic is required to read the backup, but is not available on ${host.destination}: ${why}`,
    {
      hint: "make sure 'apt-get download restic' works on that host, or install restic on its PATH",
    },
  );
}

/** Shell lines that set the variables and write the files. */
function keyLines({ target: typed, keys }: Repository): string {
  const target = parseTarget(typed);
  if (target === undefined) throw new SkepError('InvalidRequest', `invalid backup target ${typed}`);
  const files = target.kind === 'sftp' &&
    keys.ssh && {
      key: `${keys.ssh.key.replaceAll('\r', '').trimEnd()}\n`,
      known_hosts: keys.ssh.hostKeys.map((one) => `${sshAlias} ${one}\n`).join(''),
      config: sshConfig(target, { key: 'key', knownHosts: 'known_hosts' }),
    };
  return [
    ...Object.entries(resticVariables(target, keys)).map(
      ([name, value]) => `export ${name}=${shellWord(value)}`,
    ),
    ...Object.entries(files || {}).map(([name, text]) => `printf %s ${shellWord(text)} >${name}`),
  ].join('\n');
}

interface Call {
  readonly program: string;
  readonly repository: Repository;
  readonly words: readonly string[];
  readonly seconds: number;
  readonly output: Writable | undefined;
}

async function runRestic(
  host: HostShell,
  { program, repository, words, seconds, output }: Call,
): Promise<string> {
  const { target } = repository;
  // One connection serves all calls with these credentials, because the server may limit logins.
  const socket = hash(
    'sha256',
    JSON.stringify([socketSalt, { ...parseTarget(target), path: '' }, repository.keys.ssh]),
  ).slice(0, 24);
  const sharing = `-S ../skep-ssh-${socket} -oControlMaster=auto -oControlPersist=8`;
  const sftp = target.startsWith('sftp:')
    ? [`--option=sftp.command=ssh -F config -E log ${sharing} ${sshAlias} -s sftp`]
    : [];
  const command = [program, '--no-lock', '--no-cache', ...sftp, ...words].map(shellWord).join(' ');
  const script = `umask 077; keys=$(mktemp -d -p /run 2>/dev/null || mktemp -d) || exit
trap 'rm -rf "$keys"' EXIT; trap 'exit 1' HUP PIPE TERM
cd "$keys" && : >log && eval "$(cat)" || exit
timeout ${seconds} ${command} </dev/null; status=$?
echo '${sshMark}' >&2; cat log >&2; exit $status`;
  const options = {
    input: keyLines(repository),
    deadlineMs: (seconds + 60) * 1_000,
    ...(output && { output }),
  };
  const { code, stdout, stderr } = await host.run(script, options);
  if (code === 0) return stdout;
  const [said = '', sshSaid = ''] = stderr.split(`${sshMark}\n`);
  const lasting = said.split('\n').map((line) => lastingFailure(target, line, () => sshSaid));
  const late = new SkepError(
    'Timeout',
    `request to ${target} from ${host.destination} timed out after ${seconds} s`,
  );
  throw lasting.find(Boolean) ?? (code === statusOfTimeout ? late : resticFailure(target, said, sshSaid));
}
