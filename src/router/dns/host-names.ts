/**
 * Makes the names of services valid on this host. It writes files for two dnsmasq and for containers, and sees to it
 * that both servers answer. They outlive the agent, and one answers while the other starts again.
 */
import { createHash } from 'node:crypto';
import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Rng } from '../../base/core/rng.ts';
import type { Log } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import type { HostTrouble } from '../../model/host-trouble.ts';
import { applicationZone, serviceZone } from '../../model/service.ts';
import { nameServerConf, nameServers, type Resolver, resolvConf } from '../core/names.ts';
import type { Names, ServiceNames } from '../names.ts';
import { ask } from './ask.ts';
import { keepEtcHosts } from './etc-hosts.ts';
import {
  detachedNameServer,
  isUnderSystemd,
  keepsOldNames,
  lastWords,
  type NameServer,
  startFailure,
  systemdNameServer,
  type Which,
} from './name-server.ts';
import { NamesFolder } from './names-folder.ts';
import { letPass, openFolder, putText, readText } from './text-file.ts';

export interface HostNamesOptions {
  /** The folder `network` in the data folder of the agent. */
  readonly folder: string;
  /** dns-steer.sh of this release. */
  readonly steer: string;
  /** The host's own resolv.conf, if not /etc/resolv.conf. */
  readonly hostConf?: string | undefined;
  /** etc-hosts.sh of this release. Absent: the host itself does not learn the names. */
  readonly etcHosts?: string | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly rng: Rng;
  readonly signal: AbortSignal;
}

const lookMs = 2_000;
const filesLookMs = 30_000;
/** How long a server may take to answer after its start. */
const answerMs = 3_000;
const pollMs = 50;
/** What could not be started is tried again after this time. */
const againMs = 20_000;
/** A busy host may miss an answer now and then. */
const missesMax = 3;

interface Watched {
  readonly which: Which;
  readonly conf: string;
  readonly server: NameServer;
  /** Passes in a row without an answer. */
  misses: number;
  /** Not tried again before this time. */
  waitUntil: number;
  failure: string | undefined;
}

export class HostNames implements Names {
  readonly #options: HostNamesOptions;
  readonly #names: NamesFolder;
  readonly #servers: readonly Watched[];
  readonly #tellHost: ((now: number) => Promise<void>) | undefined;
  readonly #loop: Loop;
  #list: ServiceNames | undefined;
  /** Writes take turns. */
  #writing: Promise<void> = Promise.resolve();
  /** The files of the name servers were right for this range. They are read again at `until`. */
  #well = { range: '', until: 0 };
  /** Which of the two name servers the last pass asked: 0 or 1. */
  #asked = 0;
  #keepsOldNames: Promise<boolean> | undefined;
  #diskFailure: string | undefined;
  #troubles: readonly HostTrouble[] = [];
  #changed: () => void = () => undefined;

  constructor(options: HostNamesOptions) {
    this.#options = options;
    const { folder, clock, log, rng, signal } = options;
    this.#names = new NamesFolder(join(folder, 'names'));
    this.#tellHost =
      options.etcHosts === undefined ? undefined : keepEtcHosts(options.etcHosts, join(folder, 'names'));
    this.#servers = ([1, 2] as const).map((which) => {
      const conf = join(folder, 'dns', `${which}.conf`);
      const make = isUnderSystemd() ? systemdNameServer : detachedNameServer;
      const server = make({ which, conf, steer: { script: options.steer, folder }, clock, signal });
      return { which, conf, server, misses: 0, waitUntil: 0, failure: undefined };
    });
    const times = { everyMs: lookMs, isOnBeat: true, debounceMs: 0, maxDelayMs: 0 };
    this.#loop = startLoop({
      name: 'names',
      clock,
      log,
      rng,
      signal,
      ...times,
      pass: ({ sweep }) => this.#pass(sweep),
    });
  }

  get done(): Promise<void> {
    return this.#loop.done;
  }

  get troubles(): readonly HostTrouble[] {
    return this.#troubles;
  }

  onTroubles(changed: () => void): void {
    this.#changed = changed;
  }

  async serve(list: ServiceNames): Promise<void> {
    const isFirst = this.#list === undefined;
    this.#list = list;
    await this.#write();
    if (isFirst || this.#diskFailure !== undefined) this.#loop.wake();
  }

  async resolvConf(application: string, range: string, resolver?: Resolver): Promise<string> {
    const folder = join(this.#options.folder, 'resolv');
    const own =
      resolver && `+${createHash('sha256').update(JSON.stringify(resolver)).digest('hex').slice(0, 16)}`;
    const path = join(folder, applicationZone(application) + (own ?? ''));
    await openFolder(folder);
    await putText(path, resolvConf(application, range, await this.#hostConf(), resolver));
    return path;
  }

  async #hostConf(): Promise<string> {
    return (await readText(this.#options.hostConf ?? '/etc/resolv.conf')) ?? '';
  }

  #write(): Promise<void> {
    this.#writing = this.#writing.then(async () => {
      try {
        if (await this.#names.write(this.#list?.services ?? [])) await this.#dropOldNames();
        this.#diskFailure = undefined;
      } catch (error) {
        this.#diskFailure = messageOf(error);
      }
    });
    return this.#writing;
  }

  async #dropOldNames(): Promise<void> {
    if (!(await (this.#keepsOldNames ??= keepsOldNames()))) return;
    // One that does not run reads the files when it starts.
    for (const { server } of this.#servers) await server.reread().catch(() => undefined);
  }

  async #pass(isSweep: boolean): Promise<void> {
    if (this.#list === undefined) return;
    if (this.#diskFailure !== undefined) await this.#write();
    const { range } = this.#list;
    if (!isSweep || !(await this.#isWell(range))) await this.#lookAfterAll(range);
    await this.#tellHost?.(this.#options.clock.monotonic()).catch((error: unknown) =>
      this.#options.log.warn('names.etc_hosts_not_written', { reason: messageOf(error) }),
    );
    this.#report();
  }

  /** While all is well, it is enough to ask the servers in turn. Each stands in for the other. */
  async #isWell(range: string): Promise<boolean> {
    const { range: before, until } = this.#well;
    if (range !== before || this.#options.clock.monotonic() >= until) return false;
    this.#asked = 1 - this.#asked;
    return await this.#answers(nameServers(range)[this.#asked] ?? '');
  }

  async #lookAfterAll(range: string): Promise<void> {
    const { folder, clock } = this.#options;
    this.#well = { range, until: 0 };
    await openFolder(folder);
    await openFolder(join(folder, 'dns'));
    // The name servers are no root, and the data folder may be closed to others.
    await letPass(dirname(folder));
    const addresses = nameServers(range);
    for (const one of this.#servers) {
      const address = addresses[one.which - 1] ?? '';
      await this.#lookAfter(one, address, nameServerConf({ address, names: join(folder, 'names') }));
    }
    if (this.#servers.every(({ misses }) => misses === 0))
      this.#well = { range, until: clock.monotonic() + filesLookMs };
  }

  /** Starts a server that does not answer, and one whose settings are new, but never both at once. */
  async #lookAfter(one: Watched, address: string, text: string): Promise<void> {
    const { clock, log } = this.#options;
    const used = one.conf.replace(/\.conf$/, '.used');
    await putText(one.conf, text);
    const isNew = (await readText(used)) !== text;
    const answers = await this.#answers(address);
    if (answers) one.misses = 0;
    else one.misses += 1;
    if ((answers && !isNew) || clock.monotonic() < one.waitUntil) return;
    const other = this.#servers.find(({ which }) => which !== one.which);
    if (answers && other !== undefined && other.misses > 0) return;
    try {
      if (!isNew) await one.server.start();
      // One that runs and still does not know our names has lost sight of their folder, or hangs.
      if (isNew || !(await this.#comes(address))) await one.server.restart();
      if (!(await this.#comes(address))) throw new Error((await lastWords(one.conf)) || 'it does not answer');
      await putText(used, text);
      one.misses = 0;
      one.failure = undefined;
      log.info('names.server_started', { address });
    } catch (error) {
      one.misses += 1;
      one.failure = startFailure(error);
      one.waitUntil = clock.monotonic() + againMs;
      log.warn('names.server_failed', { address, reason: one.failure });
    }
  }

  async #comes(address: string): Promise<boolean> {
    const { clock, signal } = this.#options;
    const until = clock.monotonic() + answerMs;
    while (clock.monotonic() < until) {
      if (await this.#answers(address)) return true;
      if (!(await pause(clock, pollMs, signal))) return false;
    }
    return false;
  }

  /** Whether it answers, and knows our names. */
  async #answers(address: string): Promise<boolean> {
    const sample = this.#names.sample;
    const found = await ask(address, sample?.host ?? serviceZone);
    return found !== undefined && (sample === undefined || found.includes(sample.address));
  }

  #report(): void {
    const silent = this.#servers.find((one) => one.misses >= missesMax || one.failure !== undefined);
    const reason = this.#diskFailure ?? (silent && (silent.failure ?? 'dnsmasq does not answer'));
    const [now] = this.#troubles;
    if (now?.reason === reason) return;
    this.#troubles = reason === undefined ? [] : [{ code: 'network.names', reason: reason.slice(0, 256) }];
    this.#changed();
  }
}
