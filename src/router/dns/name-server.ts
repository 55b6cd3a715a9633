/**
 * Manages name server processes. Under systemd, each has a unit. Otherwise the agent starts them detached, and only
 * stops those that an agent started.
 */
import { spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { type Clock, pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { runShortProgram } from '../../base/short-program.ts';

export interface NameServer {
  /** Starts the server unless it is running. Rejects with the reason on failure. */
  start(): Promise<void>;
  /** Restarts the server with its new config. Meanwhile, a main server's queries go to the other one. */
  restart(): Promise<void>;
  /** Clears the server's names and reloads them from its files. */
  reread(): Promise<void>;
  stop(): Promise<void>;
  /** Returns undefined if the server is not running. */
  pid(): Promise<number | undefined>;
}

export interface NameServerOptions {
  /** 1 or 2 for the host's two main DNS servers, or the port of a view's server. */
  readonly which: number;
  /** Path of the config file. The PID and log files are stored next to it. */
  readonly conf: string;
  /** dns-steer.sh, which redirects one server's queries to the other, and the directory that it reads. */
  readonly steer: { readonly script: string; readonly folder: string };
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const commandMs = 30_000;
const endMs = 5_000;
/** The startup timeout for a DNS server. */
const answerMs = 3_000;
const pollMs = 20;

const run = async (file: string, args: readonly string[]): Promise<void> => {
  await runShortProgram(file, args, { deadlineMs: commandMs });
};

const withSbin = () => ({
  ...process.env,
  PATH: `${process.env['PATH'] ?? ''}:/usr/local/sbin:/usr/sbin:/sbin`,
});

/** True for dnsmasq before 2.88, which keeps old names when a hosts file changes. Assumed if the version is unknown. */
export async function keepsOldNames(): Promise<boolean> {
  const { stdout } = await runShortProgram('dnsmasq', ['--version'], {
    env: withSbin(),
    deadlineMs: commandMs,
  }).catch(() => ({ stdout: '' }));
  const [, major, minor] = /version (\d+)\.(\d+)/.exec(stdout) ?? [];
  return !(Number(major) * 1_000 + Number(minor) >= 2_088);
}

/** Rejects unless the installed dnsmasq runs and accepts this configuration. */
export async function validateConf(conf: string): Promise<void> {
  await runShortProgram('dnsmasq', ['--test', '-C', conf], { env: withSbin(), deadlineMs: commandMs });
}

const unitOf = (which: number): string => `skep-dns@${which}.service`;
const pidFileOf = (conf: string): string => conf.replace(/\.conf$/, '.pid');

/** Undefined unless the process runs with this configuration, because pids are reused. */
async function verifyPid(pid: number | undefined, conf: string): Promise<number | undefined> {
  const words = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
  return words.split('\0').includes(conf) ? pid : undefined;
}

export async function detachedPid(conf: string): Promise<number | undefined> {
  return await verifyPid(Number(await readFile(pidFileOf(conf), 'utf8').catch(() => '')), conf);
}

/** Cached, so that an idle agent does not run systemctl. */
const unitPids = new Map<number, number | undefined>();

export async function systemdPid(which: number, conf: string): Promise<number | undefined> {
  if ((await verifyPid(unitPids.get(which), conf)) === undefined) {
    const args = ['show', '--property=MainPID', '--value', unitOf(which)];
    const { stdout } = await runShortProgram('systemctl', args, { deadlineMs: commandMs });
    unitPids.set(which, Number(stdout) || undefined);
  }
  return unitPids.get(which);
}

export function systemdNameServer({ which, conf }: NameServerOptions): NameServer {
  const unit = unitOf(which);
  return {
    pid: () => systemdPid(which, conf),
    start: () => run('systemctl', ['start', unit]),
    restart: () => run('systemctl', ['restart', unit]),
    reread: () => run('systemctl', ['kill', '--signal=HUP', '--kill-who=main', unit]),
    stop: () => run('systemctl', ['stop', unit]),
  };
}

export function detachedNameServer(options: NameServerOptions): NameServer {
  const { which, conf, steer, clock, signal } = options;
  const ours = (): Promise<number | undefined> => detachedPid(conf);

  const start = async (): Promise<void> => {
    if ((await ours()) !== undefined) return;
    const pid = await launch(conf);
    await writeFile(pidFileOf(conf), `${pid}\n`);
  };

  const stop = async (): Promise<void> => {
    const pid = await ours();
    if (pid === undefined) return;
    process.kill(pid);
    const until = clock.monotonic() + endMs;
    while ((await ours()) !== undefined && clock.monotonic() < until) {
      if (!(await pause(clock, pollMs, signal))) return;
    }
  };

  return {
    start,
    stop,
    pid: ours,
    async reread() {
      const pid = await ours();
      if (pid !== undefined) process.kill(pid, 'SIGHUP');
    },
    async restart() {
      if ((await ours()) === undefined) return await start();
      const lead = (to: number): Promise<void> =>
        // Fails harmlessly if no rules are loaded.
        run('sh', [steer.script, steer.folder, `${which}`, `${to}`]).catch(() => undefined);
      await lead(3 - which);
      await stop();
      await start();
      await lead(which);
    },
  };
}

interface Silent extends Pick<NameServerOptions, 'conf' | 'clock' | 'signal'> {
  readonly server: NameServer;
  /** Whether the server's configuration has changed. */
  readonly isNew: boolean;
  answers(): Promise<boolean>;
}

/** Starts a server and waits until it responds. Rejects with the reason if it does not. */
export async function bringUp({ server, conf, isNew, answers, clock, signal }: Silent): Promise<void> {
  const comes = async (): Promise<boolean> => {
    const until = clock.monotonic() + answerMs;
    while (clock.monotonic() < until) {
      if (await answers()) return true;
      if (!(await pause(clock, pollMs, signal))) return false;
    }
    return false;
  };
  if (!isNew) await server.start();
  // A running server that still cannot resolve our names is hung, or has lost its watch on their directory.
  if (isNew || !(await comes())) await server.restart();
  if (!(await comes())) throw new Error((await lastWords(conf)) || 'it is not responding');
}

/** dnsmasq's startup errors go to a file next to its config. Once running, it logs to syslog. */
async function launch(conf: string): Promise<number> {
  const said = openSync(conf.replace(/\.conf$/, '.log'), 'w');
  try {
    const stdio = ['ignore', 'ignore', said] as ('ignore' | number)[];
    const child = spawn('dnsmasq', ['-C', conf], { cwd: '/', env: withSbin(), detached: true, stdio });
    await new Promise<void>((resolve, reject) => {
      child.once('spawn', resolve);
      child.once('error', reject);
    });
    child.unref();
    if (child.pid === undefined) throw new Error('could not get the PID of dnsmasq');
    return child.pid;
  } finally {
    closeSync(said);
  }
}

/** Returns the last line of dnsmasq's startup log, or an empty string. */
async function lastWords(conf: string): Promise<string> {
  const text = await readFile(conf.replace(/\.conf$/, '.log'), 'utf8').catch(() => '');
  return text.trim().split('\n').at(-1) ?? '';
}

/** Formats a start error for the host's problem report. */
export function startFailure(error: unknown): string {
  const { code, stderr } = error as { readonly code?: unknown; readonly stderr?: unknown };
  if (code === 'ENOENT') return 'dnsmasq is not installed';
  const said = typeof stderr === 'string' ? stderr.trim().split('\n').at(-1) : undefined;
  return said || messageOf(error);
}
