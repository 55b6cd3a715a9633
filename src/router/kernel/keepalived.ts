/** Manages the keepalived process: as a systemd unit, or else detached so that it outlives the agent. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { keepalivedConf, type LinkedDuty, type ProxyUse } from '../routes/core/public-address.ts';
import { isUpOn } from './address-probe.ts';
import { runTool } from './program.ts';

export interface KeepalivedOptions {
  readonly folder: string;
  readonly hasSystemd: boolean;
  /** Atomically replaces a file if its content differs. */
  putText(path: string, text: string): Promise<unknown>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const unit = 'skep-address.service';
const changeMs = 10_000;
const pollMs = 50;
/** keepalived ignores reload signals during startup. */
const startMs = 300;
/** A temporary keepalived exits after this long, in case the agent dies during a restart. */
const temporarySeconds = 60;

/** Returns undefined if keepalived is not running. The command line is checked because PIDs are reused. */
export async function keepalivedPid(folder: string, which: 'main' | 'vrrp'): Promise<number | undefined> {
  const pid = Number(await readFile(join(folder, `${which}.pid`), 'utf8').catch(() => ''));
  const words = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
  return words.split('\0').includes(join(folder, 'keepalived.conf')) ? pid : undefined;
}

export class Keepalived {
  readonly #options: KeepalivedOptions;
  readonly #conf: string;
  readonly #isTemporary: boolean;
  /**
   * The config that keepalived is known to have loaded. A previous agent may have written the file without reloading.
   */
  #told: string | undefined;

  constructor(options: KeepalivedOptions, isTemporary = false) {
    this.#isTemporary = isTemporary;
    this.#options = options;
    this.#conf = this.#path('keepalived.conf');
  }

  /** Starts or reloads keepalived with this config. It keeps the addresses that it holds. */
  async run(settings: string): Promise<void> {
    await this.#options.putText(this.#conf, settings);
    const pid = await this.#pid('main');
    if (pid === undefined) await this.#start();
    else if (settings !== this.#told) process.kill(pid, 'SIGHUP');
    this.#told = settings;
  }

  /** Stops keepalived, which notifies the other hosts so that they take over immediately. */
  async stop(): Promise<void> {
    // Without this file the unit does not start again.
    await rm(this.#conf, { force: true });
    const pid = await this.#pid('main');
    if (pid === undefined) return;
    if (this.#options.hasSystemd && !this.#isTemporary)
      await runTool('systemctl', ['stop', unit], this.#options);
    else process.kill(pid);
    await this.#until('stop', async () => (await this.#pid('main')) === undefined);
  }

  /**
   * Restarts without a failover, which would reset open connections. Meanwhile a temporary keepalived advertises the
   * addresses of this host and keeps them on the loopback interface. The caller must have loaded `restartRules`.
   */
  async restart(duties: readonly LinkedDuty[], proxy: ProxyUse): Promise<void> {
    await this.requireInstalled();
    const folder = this.#path('restart');
    const temporary = new Keepalived({ ...this.#options, folder }, true);
    await mkdir(folder, { recursive: true });
    await temporary.stop();

    const isHeld = (duty: LinkedDuty): boolean => isUpOn(duty.interface, duty.address);
    const held = duties.filter(isHeld);
    try {
      if (held.length > 0) await temporary.run(keepalivedConf(held, proxy, 'lo'));
      await temporary.#until('take over', async () => held.every(({ address }) => isUpOn('lo', address)));

      // systemd completes a restart even if the agent stops in the middle of it.
      if (this.#options.hasSystemd) {
        await this.#start('restart');
      } else {
        await this.stop();
        await this.run(keepalivedConf(duties, proxy));
      }
      await this.#until('reclaim its addresses', async () => held.every(isHeld));
    } finally {
      await temporary.stop();
    }
  }

  async requireInstalled(): Promise<void> {
    await runTool('keepalived', ['--version'], this.#options);
  }

  async #start(verb: 'start' | 'restart' = 'start'): Promise<void> {
    const { hasSystemd, clock, signal } = this.#options;
    await this.requireInstalled();
    if (hasSystemd && !this.#isTemporary) await runTool('systemctl', [verb, unit], { signal });
    else await this.#launch();
    await this.#until('start', async () => (await this.#pid('vrrp')) !== undefined);
    await clock.sleep(startMs, signal);
  }

  /** Starts keepalived the same way as packaging/skep-address.service. */
  async #launch(): Promise<void> {
    await this.#until('stop', async () => (await this.#pid('vrrp')) === undefined);
    const [main, vrrp] = [this.#path('main.pid'), this.#path('vrrp.pid')];
    await Promise.all([main, vrrp].map((path) => rm(path, { force: true })));
    const words = ['--dont-fork', '--vrrp', '--log-console', '-f', this.#conf, '-p', main, '-r', vrrp];
    const limit = this.#isTemporary ? ['timeout', '--foreground', `${temporarySeconds}`] : [];
    const [program = '', ...args] = [...limit, 'keepalived', ...words];
    if (this.#options.hasSystemd) {
      // The agent's own unit does not allow the packet socket that keepalived needs.
      const transient = ['--quiet', '--collect', '--unit=skep-address-restart', '--property=CPUWeight=1000'];
      await runTool('systemd-run', [...transient, program, ...args], this.#options);
      return;
    }

    const said = openSync(this.#path('keepalived.log'), 'w');
    try {
      const child = spawn(program, args, { cwd: '/', detached: true, stdio: ['ignore', said, said] });
      child.unref();
      await once(child, 'spawn');
    } finally {
      closeSync(said);
    }
  }

  async #until(verb: string, isDone: () => Promise<boolean>): Promise<void> {
    const { hasSystemd, clock, signal } = this.#options;
    const log = hasSystemd ? "journalctl -u 'skep-address*'" : this.#path('keepalived.log');
    for (const end = clock.monotonic() + changeMs; !(await isDone()); await clock.sleep(pollMs, signal)) {
      if (clock.monotonic() > end)
        throw new SkepError('Unavailable', `keepalived failed to ${verb}: see ${log}`);
    }
  }

  #pid(which: 'main' | 'vrrp'): Promise<number | undefined> {
    return keepalivedPid(this.#options.folder, which);
  }

  #path(name: string): string {
    return join(this.#options.folder, name);
  }
}
