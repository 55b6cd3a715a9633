/**
 * The name servers as processes. systemd has a unit for each. Without systemd the agent starts them, and they
 * outlive it. It ends only those that an agent has started.
 */
import { spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { type Clock, pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { runShortProgram } from '../../base/short-program.ts';

export interface NameServer {
  /** Starts it, unless it runs. Rejects with the reason when that fails. */
  start(): Promise<void>;
  /** Starts it again with its new settings. If it is one of the two, the other one gets its questions meanwhile. */
  restart(): Promise<void>;
  /** It forgets all names, and reads their files again. */
  reread(): Promise<void>;
  stop(): Promise<void>;
  /** Undefined: it is not running. */
  pid(): Promise<number | undefined>;
}

export interface NameServerOptions {
  /** 1 or 2 for the two servers of the host, or the port of the server of a view. */
  readonly which: number;
  /** Its settings, and beside them what belongs to its process. */
  readonly conf: string;
  /** dns-steer.sh, which leads the questions for one server to the other, and the directory that it reads. */
  readonly steer: { readonly script: string; readonly folder: string };
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const commandMs = 30_000;
const endMs = 5_000;
/** How long a server may take to answer after its start. */
const answerMs = 3_000;
const pollMs = 20;

const run = async (file: string, args: readonly string[]): Promise<void> => {
  await runShortProgram(file, args, { deadlineMs: commandMs });
};

const withSbin = () => ({
  ...process.env,
  PATH: `${process.env['PATH'] ?? ''}:/usr/local/sbin:/usr/sbin:/sbin`,
});

/** Before version 2.88, dnsmasq adds the names of a changed file, and keeps the old ones. If in doubt, it does. */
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
        // Without rules there is nothing to lead.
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
  /** Its settings have changed. */
  readonly isNew: boolean;
  answers(): Promise<boolean>;
}

/** Starts a server, and waits for its answer. Rejects with the reason when none comes. */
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
  // One that runs and still does not know our names has lost sight of their directory, or hangs.
  if (isNew || !(await comes())) await server.restart();
  if (!(await comes())) throw new Error((await lastWords(conf)) || 'it is not responding');
}

/** What dnsmasq says before it serves is in a file beside its settings. Later it writes to the log of the system. */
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

/** Why it does not answer, in its own words; empty when it said nothing. */
async function lastWords(conf: string): Promise<string> {
  const text = await readFile(conf.replace(/\.conf$/, '.log'), 'utf8').catch(() => '');
  return text.trim().split('\n').at(-1) ?? '';
}

/** For a trouble: what the operator must know about a server that could not be started. */
export function startFailure(error: unknown): string {
  const { code, stderr } = error as { readonly code?: unknown; readonly stderr?: unknown };
  if (code === 'ENOENT') return 'dnsmasq is not installed';
  const said = typeof stderr === 'string' ? stderr.trim().split('\n').at(-1) : undefined;
  return said || messageOf(error);
}
