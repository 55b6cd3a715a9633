/**
 * Starts, finds and stops this host's etcd process, which outlives the agent. Processes are identified by PID and start
 * time, because PIDs are reused.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { open, readdir, readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { z } from 'zod';
import { abortable, type Clock } from '../../base/clock.ts';
import { isShortage } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import { defaults } from '../../model/defaults.ts';
import { etcdDataDirectory } from '../core/etcd-args.ts';
import type { EtcdExit } from '../core/etcd-output.ts';
import { parseCmdline, parseStat } from '../core/proc.ts';
import { etcdLogPath } from './hand-over.ts';

export interface EtcdProcess {
  readonly pid: number;
  readonly startTime: number;
  /** The process's command-line arguments, as reported by the kernel. */
  readonly args: readonly string[];
  /** Resolves with its exit status. Undefined if a previous agent started it, in which case poll `isAlive`. */
  readonly ended: Promise<EtcdExit> | undefined;
}

export const pidFileSchema = z.object({
  pid: z.number().int(),
  startTime: z.number(),
  args: z.array(z.string()),
});

const pidFile = (dataDir: string): string => `${dataDir}/etcd.pid.json`;

/** Whether exactly this process still runs. */
export function isAlive(process: Pick<EtcdProcess, 'pid' | 'startTime'>): boolean {
  const stat = statOf(process.pid);
  return stat !== undefined && !stat.dead && stat.startTime === process.startTime;
}

function statOf(pid: number): ReturnType<typeof parseStat> {
  try {
    return parseStat(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    // A failed read means that the process has exited.
    return undefined;
  }
}

/**
 * The running etcd of this data directory: the one in the pid file, otherwise any process that uses this directory. An agent
 * may have been killed between starting etcd and writing the file.
 */
export async function findEtcd(binary: string, dataDir: string): Promise<EtcdProcess | undefined> {
  const noted = await readPidFile(dataDir);
  if (noted && isAlive(noted)) {
    const found = await inspect(noted.pid, binary, dataDir);
    if (found) return found;
  }
  for (const entry of await readdir('/proc')) {
    if (!/^\d+$/.test(entry)) continue;
    const found = await inspect(Number(entry), binary, dataDir);
    if (found) {
      await writePidFile(dataDir, found);
      return found;
    }
  }
  return undefined;
}

async function inspect(pid: number, binary: string, dataDir: string): Promise<EtcdProcess | undefined> {
  let words: string[];
  try {
    words = parseCmdline(await readFile(`/proc/${pid}/cmdline`, 'utf8'));
  } catch {
    // The process has exited in the meantime.
    return undefined;
  }

  const [command = '', ...args] = words;
  if (basename(command) !== basename(binary)) return undefined;
  if (!args.includes(`--data-dir=${etcdDataDirectory(dataDir)}`)) return undefined;
  const stat = statOf(pid);
  return stat && !stat.dead ? { pid, startTime: stat.startTime, args, ended: undefined } : undefined;
}

/**
 * Starts etcd in its own session, logging to etcd.log. Throws `InvalidConfig` if the binary is missing or cannot run,
 * and `Unavailable` if the host is out of resources.
 */
export async function spawnEtcd(
  binary: string,
  dataDir: string,
  args: readonly string[],
): Promise<EtcdProcess> {
  const log = await open(etcdLogPath(dataDir), 'a', 0o600);
  try {
    const child = spawn(binary, [...args], {
      cwd: dataDir,
      detached: true,
      stdio: ['ignore', log.fd, log.fd],
      env: environment(),
    });
    const ended = exitOf(child);
    const pid = await pidOf(child, binary);

    // A running etcd must not keep the agent from exiting.
    child.unref();
    const started = { pid, startTime: statOf(pid)?.startTime ?? 0, args, ended };
    await writePidFile(dataDir, started);
    return started;
  } finally {
    await log.close();
  }
}

/** Passes only what etcd needs, because ETCD_* variables of the agent would contradict the options. */
function environment(): Record<string, string> {
  const path = process.env['PATH'] ?? '/usr/bin:/bin';
  // On other CPUs than x86-64, etcd 3.4 needs this variable.
  return process.arch === 'x64' ? { PATH: path } : { PATH: path, ETCD_UNSUPPORTED_ARCH: process.arch };
}

function exitOf(child: ChildProcess): Promise<EtcdExit> {
  return new Promise((resolve) => {
    child.once('exit', (code, signal) => resolve({ code: code ?? undefined, killedBy: signal ?? undefined }));
  });
}

function pidOf(child: ChildProcess, binary: string): Promise<number> {
  return new Promise((resolve, reject) => {
    child.once('spawn', () => resolve(child.pid ?? 0));
    child.once('error', (cause: NodeJS.ErrnoException) =>
      reject(
        new SkepError(
          isShortage(cause) ? 'Unavailable' : 'InvalidConfig',
          `cannot run etcd (${binary}): ${explainSpawn(cause)}`,
          {
            field: 'etcdBinary',
            hint: "install etcd with 'apt-get install etcd-server', or configure a different binary",
            cause,
          },
        ),
      ),
    );
  });
}

function explainSpawn(error: NodeJS.ErrnoException): string {
  if (error.code === 'ENOENT') return 'no such file';
  if (error.code === 'EACCES') return 'it is not executable';
  return messageOf(error);
}

/** Sends a signal, if the process still runs. */
export function signalEtcd(target: EtcdProcess, name: 'SIGTERM' | 'SIGKILL'): void {
  if (!isAlive(target)) return;
  try {
    process.kill(target.pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

const pollMs = 100;
/** An etcd started by a previous agent is not a child process, so it must be polled, possibly for months. */
const steadyPollMs = 1_000;

/** Resolves when the process has ended. Rejects with the signal's reason. */
export async function waitForEnd(
  target: EtcdProcess,
  clock: Clock,
  signal: AbortSignal,
  everyMs = steadyPollMs,
): Promise<EtcdExit> {
  if (target.ended) return abortable(target.ended, signal);
  while (isAlive(target)) await clock.sleep(everyMs, signal);
  return { code: undefined, killedBy: undefined };
}

/** Sends SIGTERM, waits, then sends SIGKILL. Throws `Unavailable` when the process still runs. */
export async function endEtcd(target: EtcdProcess, clock: Clock): Promise<void> {
  signalEtcd(target, 'SIGTERM');
  if (await endsWithin(target, defaults.etcdStopMs, clock)) return;
  signalEtcd(target, 'SIGKILL');
  if (await endsWithin(target, defaults.etcdKillMs, clock)) return;
  throw new SkepError('Unavailable', `etcd (pid ${target.pid}) did not exit, even after SIGKILL`, {
    hint: 'this usually means that disk I/O is hanging: check dmesg for disk errors',
  });
}

async function endsWithin(target: EtcdProcess, ms: number, clock: Clock): Promise<boolean> {
  const waiting = new AbortController();
  const timer = clock.after(ms, () => waiting.abort());
  try {
    await waitForEnd(target, clock, waiting.signal, pollMs);
    return true;
  } catch (error) {
    if (waiting.signal.aborted) return false;
    throw error;
  } finally {
    timer.cancel();
  }
}

type PidFile = z.infer<typeof pidFileSchema>;

async function readPidFile(dataDir: string): Promise<PidFile | undefined> {
  try {
    return pidFileSchema.parse(JSON.parse(await readFile(pidFile(dataDir), 'utf8')));
  } catch {
    // The file is written atomically, but may not exist yet. Either way, fall back to searching /proc.
    return undefined;
  }
}

/** A full disk is no error here, because the search in /proc finds the process without the file. */
async function writePidFile(dataDir: string, { pid, startTime, args }: EtcdProcess): Promise<void> {
  const text = JSON.stringify({ pid, startTime, args } satisfies Omit<PidFile, 'args'> & {
    args: readonly string[];
  });
  try {
    await writeDurably(pidFile(dataDir), `${text}\n`);
  } catch (error) {
    if (!isShortage(error)) throw error;
  }
}
