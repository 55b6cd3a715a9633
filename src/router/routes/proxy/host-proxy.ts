/**
 * Keeps this host's HAProxy in sync with the routes and the service list. Nothing runs until the first route exists.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { OpenRequests } from '../../../api/networking/connection-shapes.ts';
import {
  type EdgeGap,
  type EdgeList,
  type EdgeTraffic,
  edgeGapsMax,
  needsProxy,
} from '../../../api/routes/edge-shapes.ts';
import { pause } from '../../../base/clock.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import type { Rng } from '../../../base/core/rng.ts';
import type { Log } from '../../../base/log.ts';
import { type Loop, startLoop } from '../../../base/loop.ts';
import type { HostProblem } from '../../../model/host-problem.ts';
import { edgePortsOf, frontPorts, isWebPort, routeName } from '../../../model/route.ts';
import type { KnownServices, ListChange } from '../../core/list.ts';
import { nameServers } from '../../core/names.ts';
import type { Edge, RouteGate } from '../../edge.ts';
import type { Kernel } from '../../kernel-port.ts';
import type { ServiceList } from '../../list.ts';
import type { ProxyState } from '../../parts.ts';
import { UpdateWatcher } from '../../update-watcher.ts';
import { blamedRoute, type ProxyConfig, type ProxyFacts, proxyConfig } from '../core/haproxy.ts';
import { frontendName } from '../core/haproxy-frontends.ts';
import { openRequestsIn } from '../core/haproxy-requests.ts';
import { hasClosedPorts, hasMark, portsIn, withClosedPorts } from '../core/haproxy-resume.ts';
import type { Stats } from '../core/haproxy-stats.ts';
import { hasSlots, routeId, serverCommands, type Target, targetsOf } from '../core/haproxy-targets.ts';
import { gapsOf, type ProxyFaults, proxyProblems } from '../core/proxy-gaps.ts';
import { fetchCertificates } from './certificate-fetch.ts';
import { Front } from './front.ts';
import { HaproxyProcess, type ProcessOptions, type Worker } from './haproxy-process.ts';
import { showCertificates } from './live-certificates.ts';
import { digest, ProxyDirectory } from './proxy-directory.ts';
import { takenPorts } from './taken-ports.ts';
import { TrafficMeter } from './traffic-meter.ts';

export interface HostProxyOptions extends ProcessOptions {
  readonly services: Pick<ServiceList, 'current' | 'onChange'>;
  readonly kernel: Pick<Kernel, 'listeners' | 'load'>;
  readonly gate?: RouteGate | undefined;
  /** Fetches chain and key as PEM. */
  readonly certificate: (name: string, options: { readonly signal: AbortSignal }) => Promise<string>;
  /** How long a request waits for an instance. */
  readonly holdMs: number;
  readonly log: Log;
  readonly rng: Rng;
}

const lookMs = 2_000;
const certificatesLookMs = 10_000;
/** A host that loses its routes keeps serving this long, while its public addresses move. */
const lingerMs = 2_000;
/** How long a metrics read waits for a new list to be applied. */
const settleMs = 3_000;
const pollMs = 25;
const stillLoading = 'HAProxy is still loading the routes';

const addressesOf = (targets: readonly Target[]): string =>
  JSON.stringify(targets.map(({ at, loginAt }) => [at, loginAt]));

export class HostProxy implements Edge, ProxyState {
  readonly #options: HostProxyOptions;
  readonly #haproxy: HaproxyProcess;
  readonly #folder: ProxyDirectory;
  readonly #meter: TrafficMeter;
  readonly #front: Front;
  readonly #updates: UpdateWatcher;
  /** A package update has replaced HAProxy or one of its libraries. */
  #needsReload = false;
  #loops: { readonly proxy: Loop; readonly certificates: Loop; readonly end: AbortController } | undefined;
  #list: EdgeList | undefined;
  #takenAt = 0;
  #onTried = (): void => undefined;
  /** The list used by the last completed pass. */
  #tried: EdgeList | undefined;
  /** The routes' LRPs, mapped to whether HAProxy tracks their individual instances. */
  readonly #guids = new Map<string, boolean>();
  #seen: KnownServices | undefined;
  /** The service addresses that the last pass gave HAProxy. */
  #addresses: string | undefined;
  #isStale = true;
  /** The PID of the worker that was up to date after the last pass. */
  #pid: number | undefined;
  /** The routes in `among` that HAProxy rejected, as a map from ID to name. */
  #refused: { readonly among: EdgeList['routes']; readonly names: ReadonlyMap<string, string> } | undefined;
  /** Required ports that are taken, mapped to the program using each. */
  #takenPorts: ReadonlyMap<number, string> = new Map();
  #failure: string | undefined;
  /** The error for each missing certificate, by name. */
  #certificateFailures: ReadonlyMap<string, string> = new Map();
  /** Serials of the certificates that HAProxy serves, by name. */
  #shown: ReadonlyMap<string, string> = new Map();
  #changed = (): void => undefined;
  troubles: readonly HostProblem[] = [];
  behind: ProxyState['behind'];

  constructor(options: HostProxyOptions) {
    this.#options = options;
    this.#haproxy = new HaproxyProcess(options);
    this.#folder = new ProxyDirectory(options.folder, (path) => this.#haproxy.check(path));
    this.#meter = new TrafficMeter(this.#haproxy, options.clock, options.signal);
    this.#front = new Front(options);
    this.#updates = new UpdateWatcher('haproxy', options);
    options.services.onChange((change) => this.#servicesChanged(change));
    if (this.#folder.hasConfig) this.#wake();
  }

  take(list: EdgeList, onTried: () => void): void {
    this.#list = list;
    this.#onTried = onTried;
    this.#takenAt = this.#options.clock.monotonic();
    this.#guids.clear();
    for (const route of list.routes)
      for (const { guid } of route.targets)
        this.#guids.set(guid, hasSlots(route) || this.#guids.get(guid) === true);
    for (const { guid } of list.routes.flatMap(({ forwardAuth }) => forwardAuth ?? []))
      if (!this.#guids.has(guid)) this.#guids.set(guid, false);
    if (needsProxy(list) || this.#loops !== undefined) this.#wake();
    if (!needsProxy(list)) this.#options.gate?.open([]);
    this.#loops?.certificates.wake();
  }

  gaps(): EdgeGap[] {
    if (this.#isStarting()) return [{ reason: stillLoading, isUnderWay: true }];
    const missing = this.#tried?.certificates.filter(({ name, serial }) => this.#shown.get(name) !== serial);
    const own = gapsOf(this.#faults(), missing?.map(({ name }) => name) ?? []);
    return [...(this.#options.gate?.gaps() ?? []), ...own].slice(0, edgeGapsMax);
  }

  #isStarting(): boolean {
    return this.#loops !== undefined && (this.#tried === undefined || !needsProxy(this.#tried));
  }

  #faults(): ProxyFaults {
    return {
      failure: this.#failure,
      refused: [...(this.#refused?.names.values() ?? [])],
      ports: this.#takenPorts,
      certificates: this.#certificateFailures,
    };
  }

  async traffic(): Promise<EdgeTraffic> {
    const { clock, signal } = this.#options;
    const [until, before] = [clock.monotonic() + settleMs, this.#tried];
    // Wait for a pending reload, during which the master drops queries. Wait for one pass only, so frequent updates
    // cannot starve metrics.
    while (this.#loops !== undefined && this.#tried === before && before !== this.#list)
      if (clock.monotonic() > until || !(await pause(clock, pollMs, signal))) break;
    if (this.#isStarting()) throw new SkepError('Unavailable', this.#failure ?? stillLoading);
    const rows = await this.#meter.read().finally(() => {
      if (!this.#isSeenWell()) this.#loops?.proxy.wake();
    });
    if (rows === undefined) throw new SkepError('Unavailable', this.#failure ?? 'HAProxy is not running');
    // Return any metrics despite a failure, since working routes need them to scale. The failure is reported as a host
    // problem.
    if (rows.length === 0 && this.#failure !== undefined) throw new SkepError('Unavailable', this.#failure);
    return rows;
  }

  async requests(): Promise<OpenRequests> {
    const [list, known] = [this.#list, this.#options.services.current];
    if (list === undefined || known === undefined) throw new SkepError('Unavailable', stillLoading);
    return openRequestsIn(await this.#haproxy.streams(), targetsOf(list.routes, known));
  }

  /** Metrics are read every 2 s. While the expected worker returns them, no separate health check is needed. */
  #isSeenWell(): boolean {
    return this.#haproxy.hasAnswered(this.#pid, 1.5 * lookMs);
  }

  onWaiting(changed: () => void): void {
    this.#meter.onWaiting = changed;
  }

  onCounted(take: TrafficMeter['onCounted']): void {
    this.#meter.onCounted = take;
  }

  onChange(changed: () => void): void {
    this.#changed = changed;
  }

  #servicesChanged({ services, cells, range }: ListChange): void {
    const before = this.#seen;
    this.#seen = this.#options.services.current;
    if (this.#loops === undefined) return;
    const touched = [...services].flatMap((guid) => this.#guids.get(guid) ?? []);
    if (touched.includes(true)) this.behind ??= before ?? { revision: 0, epoch: 0 };
    if (touched.includes(true) || cells || range) this.#wake();
    else if (touched.length > 0) this.#followTargets();
  }

  /** Without slots, HAProxy knows only the service addresses, so a change of instances affects just the metrics. */
  #followTargets(): void {
    const [list, known] = [this.#list, this.#options.services.current];
    const targets = list && known && targetsOf(list.routes, known);
    if (targets === undefined || addressesOf(targets) !== this.#addresses) this.#wake();
    else this.#meter.follow(targets);
  }

  #wake(): void {
    this.#isStale = true;
    if (this.#loops === undefined) {
      const end = new AbortController();
      const common = {
        ...this.#options,
        signal: AbortSignal.any([this.#options.signal, end.signal]),
        isOnBeat: true,
        debounceMs: 5,
        maxDelayMs: 50,
      };
      this.#loops = {
        end,
        proxy: startLoop({ ...common, name: 'proxy', everyMs: lookMs, pass: () => this.#pass() }),
        certificates: startLoop({
          ...common,
          name: 'proxy-certificates',
          everyMs: certificatesLookMs,
          pass: () => this.#fetch(),
        }),
      };
    }
    this.#loops.proxy.wake();
  }

  /** Fetches certificates in a separate loop, so a slow server does not delay routes. */
  async #fetch(): Promise<void> {
    const { certificate, signal } = this.#options;
    const failures = await fetchCertificates(this.#list?.certificates ?? [], {
      folder: this.#folder,
      fetch: (name) => certificate(name, { signal }),
      onNew: () => this.#wake(),
    });
    this.#certificateFailures = failures;
    this.#report();
    const [failure] = failures.values();
    if (failure !== undefined) throw new Error(failure);
  }

  /** A reload executes the newly installed binary, so check that it accepts the config first. */
  async #scheduleReload(): Promise<void> {
    const complaint = await this.#haproxy.check(join(this.#options.folder, 'haproxy.cfg'));
    if (complaint !== undefined)
      throw new Error(`the installed HAProxy version rejected the route configuration: ${complaint}`);
    this.#needsReload = true;
    this.#isStale = true;
  }

  async #pass(): Promise<void> {
    await this.#updates.poll(
      async () => (await this.#haproxy.worker())?.pid,
      () => this.#scheduleReload(),
    );

    const { services, log, signal } = this.#options;
    const [list, onTried, known, isStale] = [this.#list, this.#onTried, services.current, this.#isStale];
    if (!isStale && this.#takenPorts.size === 0 && list?.front === undefined && this.#isSeenWell()) return;
    this.#isStale = false;
    try {
      const worker = await this.#haproxy.worker();
      const isRight =
        !isStale && worker !== undefined && worker.pid === this.#pid && this.#takenPorts.size === 0;
      if (list === undefined || known === undefined) await this.#resume(worker);
      else if (!needsProxy(list)) await this.#retire(list, known, worker);
      else if (!isRight && !(await this.#apply(list, known, worker))) return;
      await this.#keepFront(list, known);
      this.#failure = undefined;
    } catch (error) {
      if (signal.aborted) return;
      if (this.#failure !== messageOf(error)) log.warn('proxy.failed', { reason: messageOf(error) });
      this.#failure = messageOf(error);
      this.#pid = undefined;
      await this.#keepFront(list, known).catch(() => undefined);
    }
    if (known !== undefined && this.#tried !== list) {
      this.#tried = list;
      onTried();
    }
    this.#report();
    if (this.behind === undefined) return;
    // Advance even after a failure, so a broken proxy does not block every update.
    this.behind = this.#isStale ? known : undefined;
    this.#changed();
  }

  /** Until a server sends routes, serves the previous agent's routes on the ports that are still free. */
  async #resume(worker: Worker | undefined): Promise<void> {
    if (!this.#folder.hasConfig || (worker !== undefined && !hasClosedPorts(worker.mark))) return;
    const last = await this.#folder.lastConfig();
    // HAProxy would also start from an empty file, and listen on nothing.
    if (!hasMark(last)) return;
    const taken = await this.#taken(portsIn(last), worker && (await this.#haproxy.stats()));
    if (await this.#hasOtherWorker(worker)) return;
    this.#takenPorts = taken;
    const { text, mark } = withClosedPorts(last, [...taken.keys()]);
    await this.#folder.amendConfig(text);
    await this.#haproxy.load(mark);
  }

  /** Restarts the pass if HAProxy started in the meantime, since the ports that seemed taken would be its own. */
  async #hasOtherWorker(worker: Worker | undefined): Promise<boolean> {
    const isOther = (await this.#haproxy.worker())?.pid !== worker?.pid;
    if (isOther) this.#wake();
    return isOther;
  }

  #taken(ports: readonly number[], stats: Stats | undefined): Promise<Map<number, string>> {
    const missing = ports.filter((port) => stats?.has(frontendName(port)) !== true);
    return takenPorts(missing, this.#options.kernel, this.#options.signal);
  }

  /** The old proxy gets all clients again when HAProxy is down, so its sites stay up. */
  async #keepFront(list: EdgeList | undefined, known: KnownServices | undefined): Promise<void> {
    if (list === undefined || known === undefined || (list.front === undefined && !this.#front.isOn)) return;
    const listens = (await this.#haproxy.stats()).has(frontendName(frontPorts[443]));
    if (list.front !== undefined && listens) return await this.#front.lead(nameServers(known.range)[0]);
    if (!this.#front.isOn) return;
    await this.#front.leave();
    this.#wake();
  }

  /** Returns false if the pass must be repeated. */
  async #apply(list: EdgeList, known: KnownServices, worker: Worker | undefined): Promise<boolean> {
    const { folder, holdMs } = this.#options;
    const targets = targetsOf(list.routes, known);
    this.#addresses = addressesOf(targets);
    this.#meter.follow(targets);
    // The list may have changed since this pass began.
    if (known !== this.#options.services.current) this.#followTargets();
    const stats = worker && (await this.#moveServers(targets, worker));
    const ports = await this.#freePorts(list, stats);
    if (await this.#hasOtherWorker(worker)) return false;
    const shown = new Map<string, string>();
    for (const one of list.certificates) if (await this.#folder.has(one)) shown.set(one.name, one.serial);
    const certificates = await this.#folder.held(list.certificates);
    const hasIpv6 = existsSync('/proc/net/if_inet6');
    const [source] = nameServers(known.range);
    const { config, refused } = await this.#write(
      { list, targets, certificates, ports, stats, folder, hasIpv6, source, holdMs, digest },
      worker,
    );
    if (await this.#bringInForce(config, list.routes.length, worker))
      await this.#folder.sweep(config, [...list.certificates, ...(this.#list?.certificates ?? [])]);
    this.#refused = { among: list.routes, names: refused };
    this.#shown = shown;
    // Keep ports used by other programs closed in the firewall, since they may belong to sshd or a database.
    const needed = list.routes.flatMap(edgePortsOf);
    this.#options.gate?.open(ports.filter((port) => needed.includes(port)));
    return true;
  }

  /** Only changed routes or a package update need a reload. Returns whether files may be left over. */
  async #bringInForce(
    { mark, certificates }: ProxyConfig,
    routes: number,
    worker: Worker | undefined,
  ): Promise<boolean> {
    const { log, signal } = this.#options;
    if (mark === worker?.mark && !this.#needsReload) {
      try {
        const isNew =
          (await showCertificates(certificates, this.#haproxy, this.#folder)) || this.#pid !== worker.pid;
        this.#pid = worker.pid;
        return isNew;
      } catch (error) {
        signal.throwIfAborted();
        log.warn('proxy.certificates_need_reload', { reason: messageOf(error) });
      }
    }
    this.#needsReload = false;
    await this.#haproxy.load(mark, worker?.pid);
    log.info('proxy.loaded', { routes, certificates: certificates.held.length });
    return true;
  }

  /**
   * Updates server addresses and returns the worker's stats. Old workers are updated too, because they may hold waiting
   * requests.
   */
  async #moveServers(targets: readonly Target[], worker: Worker): Promise<Stats> {
    const commands = (stats: Stats): string[] =>
      targets.flatMap((one) => serverCommands(one, stats.get(one.backend)));
    const own = await this.#haproxy.stats();
    const moves = commands(own);
    if (moves.length === 0) return own;
    await this.#haproxy.tell(moves);
    for (const [pid, stats] of await this.#haproxy.allStats())
      if (pid !== worker.pid) await this.#haproxy.tell(commands(stats), pid);
    return own;
  }

  /** Filters out taken ports, because HAProxy serves nothing if any bind fails. */
  async #freePorts({ routes, front }: EdgeList, stats: Stats | undefined): Promise<number[]> {
    const isOwn = (port: number): boolean => front === undefined || !isWebPort(port);
    // Keep these open until the redirect rules are removed.
    const inFront = front !== undefined || this.#front.isOn ? Object.values(frontPorts) : [];
    const needed = new Set([...routes.flatMap(edgePortsOf).filter(isOwn), ...inFront]);
    // Port 80 also tells load balancers that this host is alive.
    const wanted = [...new Set([...(routes.length > 0 && isOwn(80) ? [80] : []), ...needed])].sort(
      (a, b) => a - b,
    );
    const taken = await this.#taken(wanted, stats);
    this.#takenPorts = new Map([...taken].filter(([port]) => needed.has(port)));
    return wanted.filter((port) => !taken.has(port));
  }

  /** Writes the config, disabling routes that HAProxy rejects so that the others can still be updated. */
  async #write(facts: Omit<ProxyFacts, 'refused'>, worker: Worker | undefined) {
    const { among, names } = this.#refused ?? {};
    const refused = new Map(names?.size && isDeepStrictEqual(among, facts.list.routes) ? names : []);
    for (;;) {
      const config = proxyConfig({ ...facts, refused: new Set(refused.keys()) });
      const complaint = await this.#folder.putConfig(config, facts.ports, config.mark !== worker?.mark);
      if (complaint === undefined) return { config, refused };
      const route = blamedRoute(facts.list.routes, config.text, complaint);
      if (route === undefined || refused.has(routeId(route)))
        throw new Error(`HAProxy rejected the new routes: ${complaint.replace(/^.*?\] ?: /, '')}`);
      // Only log the error: it may contain a header or password hash, and host problems are visible to all viewers.
      this.#options.log.warn('proxy.route_refused', { route: routeName(route), reason: complaint });
      refused.set(routeId(route), routeName(route));
    }
  }

  /** Frees the ports and removes the keys. HAProxy ends after its last request. */
  async #retire(list: EdgeList, known: KnownServices, worker: Worker | undefined): Promise<void> {
    const { clock, signal } = this.#options;
    if (this.#front.isOn) await this.#front.leave();
    if (worker !== undefined) {
      await clock.sleep(Math.max(0, this.#takenAt + lingerMs - clock.monotonic()), signal);
      if (list !== this.#list) return;
      await this.#apply(list, known, worker);
      if ((await this.#haproxy.pids('worker')).length > 1) return;
    }
    if (this.#folder.hasConfig) await this.#haproxy.stop();
    await this.#folder.remove();
    if (list !== this.#list) return this.#loops?.certificates.wake();
    this.#meter.follow([]);
    this.#refused = undefined;
    this.#takenPorts = new Map();
    this.#certificateFailures = new Map();
    this.#loops?.end.abort();
    this.#loops = undefined;
  }

  #report(): void {
    const problems = proxyProblems(this.#faults());
    if (JSON.stringify(problems) === JSON.stringify(this.troubles)) return;
    this.troubles = problems;
    this.#changed();
  }
}
