/**
 * Copies directories with rsync. The sender is a client, and the receiver is a single-connection daemon chrooted to its
 * directory. Both talk to the agent through pipes, so no port is opened.
 */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex, Readable, Writable } from 'node:stream';
import { freeing, gathered } from '../../base/buffers.ts';
import type { Clock } from '../../base/clock.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { SkepError } from '../../base/core/errors.ts';
import { yieldToContainers } from '../../base/cpu-share.ts';
import type { Copier, Line } from '../volumes/copier.ts';
import { isWorthCompressing } from '../volumes/core/copy-content.ts';
import type { CopyRun } from '../volumes/core/copy-runs.ts';
import { coarseTickMs } from '../volumes/core/listing.ts';
import { rsyncReceiverXattrFlags, rsyncXattrFlags } from '../volumes/core/xattrs.ts';
import { cloneChanges, makeNames } from './clone-changes.ts';
import { directoryProver } from './directory-prover.ts';
import { compressedShare, forEachFile } from './file-digest.ts';
import { mayHideWrites } from './hidden-writes.ts';
import { listDirectory } from './list-directory.ts';
import { findOldDigests, reread } from './saved-digests.ts';

const [partial, vanished] = [23, 24];
/** rsync's errors for a file that shrinks or a path that changes during a read. The next pass resends those files. */
const raced =
  /^$|vanished|failed verification|^rsync error: some files|^rsync: \[sender\] .*: (No data available|No such file or directory|Not a directory|Is a directory|Too many levels of symbolic links|Invalid argument) \(\d+\)$/;
const complaintMaxChars = 8_192;
/** rsync writes 32 KB at a time, and each frame costs time in three agents. */
const frameBytes = 256 * 1024;

/** Without `--modify-window=-1` rsync misses a file that changes twice in one second. */
const always = [
  '--numeric-ids',
  '--force',
  '--no-whole-file',
  '--modify-window=-1',
  '--timeout=1800',
  // Otherwise `cat` fails as soon as checksums arrive faster than rsync reads them.
  '--blocking-io',
];
/** Replaces ssh by connecting rsync to descriptor 3. Like ssh, it exits with the receiver, which rsync waits for. */
const shell = `--rsh=sh -c 'exec 4<&0 2>&-; cat <&4 >&3 & exec cat <&3' sh`;

/** The path comes from the environment, so it needs no quoting. */
const daemonConfig = `log file = %SKEP_LOG%
reverse lookup = no
[set]
path = %SKEP_SET%
use chroot = yes
munge symlinks = no
numeric ids = yes
uid = 0
gid = 0
read only = no
write only = yes
`;

/** @param searchPath the PATH used to find the programs */
export function rsyncCopier(clock: Clock, searchPath = process.env['PATH']): Copier {
  const env = { PATH: searchPath, LC_ALL: 'C' };
  const flush: Copier['flush'] = async (path, signal) => {
    const at = clock.now() - coarseTickMs;
    requireSuccess(await start('sync', ['--file-system', path], { env, clock }, signal).ended);
    return at;
  };
  return {
    async check(signal) {
      requireSuccess(await start('rsync', ['--version'], { env, clock }, signal).ended);
    },
    flush,
    list: (path, options, signal) => listDirectory(clock, path, options, signal),
    mayHideWrites,
    prover: directoryProver(clock),
    findOldDigests,
    reread: (files, signal) => reread(files, { clock, signal, flush: (path) => flush(path, signal) }),
    clone: (from, to, changes, source, signal) =>
      cloneChanges({ from, to, changes, source, isLive: false }, { clock, signal }),
    send: (path, run, line, signal) =>
      withFlags(run, async (flags) => {
        const from = run.keeps
          ? await makeNames(`${path}.names`, run.paths ?? [], run.keeps, { clock, signal })
          : path;
        const args = [
          ...flags,
          ...rsyncReceiverXattrFlags,
          ...(await compression(path, run)),
          shell,
          `${from}/`,
          'cell::set/',
        ];
        const { child, ended } = start(
          'rsync',
          args,
          { env, clock, stdio: ['ignore', 'ignore', 'pipe', 'pipe'] },
          signal,
        );
        const pipe = child.stdio[3] as Duplex;
        const end = await connect(line, { input: pipe, output: pipe, child, ended }, clock, signal);
        if (!(run.isLive && hasRaced(end))) requireSuccess(end);
      }),
    receive: (path, line, signal) =>
      runInTempDirectory(async (scratch) => {
        const [config, log] = [join(scratch, 'rsyncd.conf'), join(scratch, 'log')];
        await fs.writeFile(config, daemonConfig);
        const options = { env: { ...env, SKEP_SET: path, SKEP_LOG: log }, clock, stdio: 'pipe' } as const;
        const { child, ended } = start(
          'rsync',
          ['--server', '--daemon', `--config=${config}`, '.'],
          options,
          signal,
        );
        // The sender receives and handles the daemon's errors, but may miss a final "disk full" message.
        const checked = ended.then(async (end) => {
          const said = end.status === 0 ? '' : await fs.readFile(log, 'utf8').catch(() => '');
          if (isFull(said)) throw new SkepError('InsufficientResources', 'its disk is full');
          return end;
        });
        await connect(
          line,
          { input: child.stdin as Writable, output: child.stdout as Readable, child, ended: checked },
          clock,
          signal,
        );
      }),
  };
}

/** Runs rsync once between two local directories. */
export function copyOnHost(
  from: string,
  to: string,
  run: CopyRun,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  return withFlags(run, async (flags) => {
    const env = { PATH: process.env['PATH'], LC_ALL: 'C' };
    const end = await start('rsync', [...flags, `${from}/`, `${to}/`], { env, clock }, signal).ended;
    if (!(run.isLive && hasRaced(end))) requireSuccess(end);
  });
}

function withFlags(run: CopyRun, work: (flags: string[]) => Promise<void>): Promise<void> {
  return runInTempDirectory(async (scratch) => {
    const list = join(scratch, 'paths');
    // rsync would treat a name that starts with "#" or ";" as a comment.
    if (run.paths !== undefined)
      await fs.writeFile(list, run.paths.map((one) => `./${one}\0`).join(''), 'latin1');
    await work([...always, ...flagsOf(run, list), ...sizeFlags(run)]);
  });
}

const isSparse = ({ content }: CopyRun): boolean => content === undefined || content.hasHoles;

function flagsOf(run: CopyRun, list: string): string[] {
  const { paths, byContent, hasLinks, isLive, keeps } = run;
  const some = [`--files-from=${list}`, '--from0', '--dirs', ...(isLive ? ['--ignore-missing-args'] : [])];
  if (keeps !== undefined) return [...some, '--delete', '--existing', '--ignore-existing'];
  return [
    '-lptgoDAX',
    ...rsyncXattrFlags,
    ...(paths === undefined ? ['--recursive'] : some),
    ...(paths === undefined || !byContent ? ['--delete'] : []),
    ...(isLive ? ['--ignore-errors'] : []),
    ...(byContent ? ['--ignore-times'] : []),
    ...(hasLinks ? ['--hard-links'] : []),
    // With --sparse too, rsync 3.2 keeps the old bytes where a file now ends in zeros.
    ...(hasLinks || isSparse(run) ? [] : ['--inplace']),
  ];
}

/**
 * A huge sparse file may appear after a live pass's scan, and would fill the disk. It is safe to skip, because the next
 * pass sees it as changed.
 */
function sizeFlags(run: CopyRun): string[] {
  const { content, isLive, maxBytes = Infinity } = run;
  const limit = Math.min(
    maxBytes,
    isLive && content?.hasHoles === false ? 2 * content.largestBytes + 2 ** 24 : Infinity,
  );
  return [...(isSparse(run) ? ['--sparse'] : []), ...(limit === Infinity ? [] : [`--max-size=${limit}`])];
}

/**
 * Compressing is much cheaper than passing the bytes through two agents and a server, unless they are incompressible.
 * Only a full live pass takes the time to sample them.
 */
async function compression(path: string, { content, paths, isLive }: CopyRun): Promise<string[]> {
  const shares: number[] = [];
  await forEachFile(isLive && paths === undefined ? (content?.spots ?? []) : [], async (spot) => {
    const share = await compressedShare(path, spot);
    if (share !== undefined) shares.push(share);
  });
  return isWorthCompressing(shares) ? ['--compress', '--compress-level=1'] : [];
}

interface End {
  readonly program: string;
  readonly status: number | null;
  readonly complaint: string;
}

interface Started {
  readonly child: ChildProcess;
  /** Rejects if the program is missing or the signal aborts. */
  readonly ended: Promise<End>;
}

function start(
  program: string,
  args: readonly string[],
  { clock, ...options }: SpawnOptions & { readonly clock: Clock },
  signal: AbortSignal,
): Started {
  signal.throwIfAborted();
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'], ...options, detached: true });
  const over = new AbortController();
  child.on('exit', () => over.abort());
  void yieldToContainers(child.pid, clock, over.signal);
  let complaint = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    if (complaint.length < complaintMaxChars) complaint += text;
  });
  const stop = (): void => killGroup(child);
  signal.addEventListener('abort', stop, { once: true });
  // Kill the remaining child processes, which would keep the pipes open.
  child.on('exit', stop);
  const ended = new Promise<End>((resolve, reject) => {
    child.on('error', (error) => reject(notStarted(program, error)));
    child.on('close', (status) =>
      signal.aborted ? reject(signal.reason as Error) : resolve({ program, status, complaint }),
    );
  });
  return { child, ended: ended.finally(() => signal.removeEventListener('abort', stop)) };
}

/** Kills the process and all its children. */
function killGroup(child: ChildProcess): void {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
  } catch {
    // The whole group has already exited.
  }
}

function notStarted(program: string, cause: Error): SkepError {
  if (errnoOf(cause) !== 'ENOENT')
    return new SkepError('Unavailable', `cannot start ${program}: ${cause.message}`);
  return new SkepError('InvalidConfig', `${program} is not installed`, {
    hint: program === 'rsync' ? 'install rsync on that host: apt-get install rsync' : undefined,
  });
}

const isFull = (text: string): boolean => /No space left|quota exceeded/i.test(text);

const hasRaced = ({ status, complaint }: End): boolean =>
  status === vanished ||
  (status === partial &&
    complaint
      .split('\n')
      .slice(0, -1)
      .every((line) => raced.test(line)));

function requireSuccess({ program, status, complaint }: End): void {
  if (status === 0) return;
  const said = complaint.split('\n').find((line) => line !== '' && !line.includes('vanished'));
  const message = said?.slice(0, 500) ?? `${program} exited with status ${status ?? 'unknown'}`;
  throw new SkepError(isFull(complaint) ? 'InsufficientResources' : 'Unavailable', message);
}

/** Relays bytes in both directions, with backpressure, until both programs have exited. */
async function connect(
  line: Line,
  { input, output, child, ended }: Started & { readonly input: Writable; readonly output: Readable },
  clock: Clock,
  signal: AbortSignal,
): Promise<End> {
  // The program's exit status explains a broken pipe.
  for (const pipe of [input, output]) pipe.on('error', () => undefined);
  const out = async (): Promise<End> => {
    for await (const chunk of untilBroken(output, clock)) await line.write(chunk);
    const end = await ended;
    await line.end();
    return end;
  };
  const into = async (): Promise<void> => {
    for await (const chunk of freeing(line.chunks)) await new Promise((taken) => input.write(chunk, taken));
    input.end();
  };
  const { promise: givenUp, reject } = Promise.withResolvers<never>();
  const giveUp = (): void => reject(signal.reason);
  signal.addEventListener('abort', giveUp, { once: true });
  const failed = ended.then(() => givenUp);
  try {
    return (await Promise.race([Promise.all([out(), into()]), givenUp, failed]))[0];
  } catch (error) {
    if (child.exitCode === null && child.signalCode === null) killGroup(child);
    for (const pipe of [input, output]) pipe.destroy();
    await ended.catch(() => undefined);
    throw error;
  } finally {
    signal.removeEventListener('abort', giveUp);
  }
}

async function* untilBroken(output: Readable, clock: Clock): AsyncGenerator<Uint8Array> {
  try {
    yield* freeing(gathered(output, frameBytes, clock));
  } catch {
    // The program exited with unread input.
  }
}

async function runInTempDirectory(work: (folder: string) => Promise<void>): Promise<void> {
  const folder = await fs.mkdtemp(join(tmpdir(), 'skep-copy-'));
  try {
    await work(folder);
  } finally {
    await fs.rm(folder, { recursive: true, force: true });
  }
}
