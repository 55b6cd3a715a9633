/**
 * Serves service names on this host. Writes the files for two dnsmasq servers and for containers, and keeps both
 * servers running. They outlive the agent, and one answers while the other restarts. The view servers forward to them.
 */
import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Rng } from '../../base/core/rng.ts';
import type { Log } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import { isUnderSystemd } from '../../base/systemd.ts';
import type { HostProblem } from '../../model/host-problem.ts';
import { serviceZone } from '../../model/service.ts';
import { type Asker, type PlainNames, plainNames, viewOf, viewProbe } from '../core/name-views.ts';
import { nameServerConf, nameServers, resolvConf } from '../core/names.ts';
import type { Names, ServiceNames } from '../names.ts';
import { UpdateWatcher } from '../update-watcher.ts';
import { ask } from './ask.ts';
import { keepEtcHosts } from './etc-hosts.ts';
import {
  bringUp,
  detachedNameServer,
  keepsOldNames,
  type NameServer,
  startFailure,
  systemdNameServer,
  validateConf,
} from './name-server.ts';
import { NamesDirectory } from './names-directory.ts';
import { ResolvFiles } from './resolv-files.ts';
import { allowTraversal, openDirectory, putText, readText } from './text-file.ts';
import { ViewServers, type ViewServersOptions } from './view-servers.ts';

export interface HostNamesOptions {
  /** The `network` directory in the agent's data directory. */
  readonly folder: string;
  /** The path of this release's dns-steer.sh. */
  readonly steer: string;
  /** The host's own resolv.conf, if not /etc/resolv.conf. */
  readonly hostConf?: string | undefined;
  /** This release's etc-hosts.sh. If undefined, service names are not added to the host's /etc/hosts. */
  readonly etcHosts?: string | undefined;
  readonly releasePort: ViewServersOptions['releasePort'];
  readonly clock: Clock;
  readonly log: Log;
  readonly rng: Rng;
  readonly signal: AbortSignal;
}

const lookMs = 2_000;
const filesLookMs = 30_000;
/** Retry delay after a failed start. */
const againMs = 20_000;
/** A busy host may occasionally miss a query. */
const missesMax = 3;

interface Watched {
  readonly which: 1 | 2;
  readonly conf: string;
  readonly server: NameServer;
  readonly updates: UpdateWatcher;
  /** Consecutive passes without a response. */
  misses: number;
  /** The earliest time for the next retry. */
  waitUntil: number;
  failure: string | undefined;
}

export class HostNames implements Names {
  readonly #options: HostNamesOptions;
  readonly #query: typeof ask;
  readonly #names: NamesDirectory;
  readonly #servers: readonly Watched[];
  readonly #views: ViewServers;
  readonly #resolv: ResolvFiles;
  readonly #tellHost: ((now: number) => Promise<void>) | undefined;
  readonly #loop: Loop;
  #list: ServiceNames | undefined;
  #plain: PlainNames = new Map();
  /** Serializes writes. */
  #writing: Promise<void> = Promise.resolve();
  /** The range for which the name servers' files were last verified. They are checked again at `until`. */
  #well = { range: '', until: 0 };
  /** Which name server the last pass queried: 0 or 1. */
  #asked = 0;
  #keepsOldNames: Promise<boolean> | undefined;
  #diskFailure: string | undefined;
  #troubles: readonly HostProblem[] = [];
  #changed: () => void = () => undefined;
  #portsChanged: () => void = () => undefined;

  constructor(options: HostNamesOptions, query = ask) {
    this.#options = options;
    this.#query = query;
    const { folder, clock, log, rng, signal } = options;
    this.#names = new NamesDirectory(join(folder, 'names'));
    this.#tellHost =
      options.etcHosts === undefined ? undefined : keepEtcHosts(options.etcHosts, join(folder, 'names'));
    const make = isUnderSystemd() ? systemdNameServer : detachedNameServer;
    const serverAt = (which: number, conf: string): NameServer =>
      make({ which, conf, steer: { script: options.steer, folder }, clock, signal });
    this.#resolv = new ResolvFiles(join(folder, 'containers'));
    this.#views = new ViewServers({
      ...options,
      folder: join(folder, 'dns'),
      serverAt,
      answersAt: async (port) =>
        (await query(nameServers(this.#list?.range ?? '')[0], viewProbe, port))?.length === 1,
      hasWildcards: async () => !(await this.#isOld()),
      changed: () => {
        this.#portsChanged();
        this.#report();
      },
    });
    this.#servers = ([1, 2] as const).map((which) => {
      const conf = join(folder, 'dns', `${which}.conf`);
      const updates = new UpdateWatcher('dnsmasq', options);
      return {
        which,
        conf,
        updates,
        server: serverAt(which, conf),
        misses: 0,
        waitUntil: 0,
        failure: undefined,
      };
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

  get troubles(): readonly HostProblem[] {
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

  portOf(asker: Asker, range: string): number | undefined {
    return this.#views.portOf(viewOf(asker, range));
  }

  onPorts(changed: () => void): void {
    this.#portsChanged = changed;
  }

  settled(asker: Asker, range: string): Promise<void> {
    return this.#views.settled(viewOf(asker, range));
  }

  async resolvConf(asker: Asker, range: string): Promise<string> {
    const { instanceGuid, application, resolver, isOnHost } = asker;
    const host = (await readText(this.#options.hostConf ?? '/etc/resolv.conf')) ?? '';
    await openDirectory(this.#options.folder);
    return await this.#resolv.write(instanceGuid, resolvConf(application, range, host, resolver, isOnHost));
  }

  #write(): Promise<void> {
    this.#writing = this.#writing.then(async () => {
      const list = this.#list;
      if (list === undefined) return;
      try {
        if (await this.#names.write(list.services)) {
          this.#plain = plainNames(list.services);
          await this.#openFolders();
          await this.#dropOldNames();
        }
        const views = list.containers.filter((one) => !one.isOnHost).map((one) => viewOf(one, list.range));
        this.#views.serve(list.range, views, this.#plain);
        this.#diskFailure = undefined;
      } catch (error) {
        this.#diskFailure = messageOf(error);
      }
    });
    return this.#writing;
  }

  #isOld(): Promise<boolean> {
    return (this.#keepsOldNames ??= keepsOldNames());
  }

  async #dropOldNames(): Promise<void> {
    if (!(await this.#isOld())) return;
    // A stopped server reads the files when it starts.
    for (const { server } of this.#servers) await server.reread().catch(() => undefined);
  }

  async #pass(isSweep: boolean): Promise<void> {
    if (this.#list === undefined) return;
    if (this.#diskFailure !== undefined) await this.#write();
    const { range } = this.#list;
    if (!isSweep || !(await this.#isWell(range))) await this.#lookAfterAll(range);
    await this.#applyUpdates(range);
    await this.#views.look();
    await this.#resolv.sweep(this.#options.clock.monotonic(), this.#list.containers);
    await this.#tellHost?.(this.#options.clock.monotonic()).catch((error: unknown) =>
      this.#options.log.warn('names.etc_hosts_not_written', { reason: messageOf(error) }),
    );
    this.#report();
  }

  /** Restarts at most one server per pass, so that the other can finish the queries that both were sent. */
  async #applyUpdates(range: string): Promise<void> {
    const answersAt = (which: number) => this.#answers(nameServers(range)[which - 1] ?? '');
    for (const { which, conf, server, updates } of this.#servers) {
      const restart = async (): Promise<void> => {
        await validateConf(conf);
        if (!(await answersAt(3 - which))) throw new Error("the host's other DNS server is not responding");
        await bringUp({ ...this.#options, conf, server, isNew: true, answers: () => answersAt(which) });
      };
      if (await updates.poll(() => server.pid(), restart)) return;
    }
  }

  /** While both are healthy, queries one server per pass. That is enough, since each covers for the other. */
  async #isWell(range: string): Promise<boolean> {
    const { range: before, until } = this.#well;
    if (range !== before || this.#options.clock.monotonic() >= until) return false;
    this.#asked = 1 - this.#asked;
    return await this.#answers(nameServers(range)[this.#asked] ?? '');
  }

  async #openFolders(): Promise<void> {
    const { folder } = this.#options;
    await openDirectory(folder);
    await openDirectory(join(folder, 'dns'));
    // The name servers do not run as root, and the data directory may be private.
    await allowTraversal(dirname(folder));
  }

  async #lookAfterAll(range: string): Promise<void> {
    const { folder, clock } = this.#options;
    this.#well = { range, until: 0 };
    await this.#openFolders();
    const addresses = nameServers(range);
    for (const one of this.#servers) {
      const address = addresses[one.which - 1] ?? '';
      await this.#lookAfter(one, address, nameServerConf({ address, names: join(folder, 'names') }));
    }
    if (this.#servers.every(({ misses }) => misses === 0))
      this.#well = { range, until: clock.monotonic() + filesLookMs };
  }

  /** Restarts a server that is unresponsive or has a new config, without taking both servers down at once. */
  async #lookAfter(one: Watched, address: string, text: string): Promise<void> {
    const { clock, log } = this.#options;
    const used = one.conf.replace(/\.conf$/, '.used');
    await putText(one.conf, text);
    const isNew = (await readText(used)) !== text;
    const answers = await this.#answers(address);
    if (answers) one.misses = 0;
    else one.misses += 1;
    // A server may come up after its start timed out.
    if (answers && !isNew) one.failure = undefined;
    if ((answers && !isNew) || clock.monotonic() < one.waitUntil) return;
    const other = this.#servers.find(({ which }) => which !== one.which);
    if (answers && other !== undefined && other.misses > 0) return;
    try {
      await bringUp({ ...this.#options, ...one, isNew, answers: () => this.#answers(address) });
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

  /** Whether the server responds and resolves Skep's names. */
  async #answers(address: string): Promise<boolean> {
    const sample = this.#names.sample;
    const found = await this.#query(address, sample?.host ?? serviceZone);
    return found !== undefined && (sample === undefined || found.includes(sample.address));
  }

  #report(): void {
    const silent = this.#servers.find((one) => one.misses >= missesMax || one.failure !== undefined);
    const reason =
      this.#diskFailure ?? (silent && (silent.failure ?? 'dnsmasq is not responding')) ?? this.#views.failure;
    const [now] = this.#troubles;
    if (now?.reason === reason) return;
    this.#troubles = reason === undefined ? [] : [{ code: 'network.names', reason: reason.slice(0, 256) }];
    this.#changed();
  }
}
