/**
 * Runs one dnsmasq per view in use on this host. They outlive the agent, and the next agent identifies them by their
 * configs. If a view has no server, its containers use the two main name servers and depend on their search list.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { isPortInUse } from '../../base/port-in-use.ts';
import { isUnderSystemd } from '../../base/systemd.ts';
import {
  keyInConf,
  type PlainNames,
  type View,
  type ViewFiles,
  viewConf,
  viewFiles,
  viewPorts,
} from '../core/name-views.ts';
import { UpdateWatcher } from '../update-watcher.ts';
import { bringUp, type NameServer, startFailure } from './name-server.ts';
import { putText } from './text-file.ts';

export interface ViewServersOptions {
  /** The directory for the servers' configs and data files. */
  readonly folder: string;
  serverAt(port: number, conf: string): NameServer;
  /** Whether the server at this port answers, and has read its files. */
  answersAt(port: number): Promise<boolean>;
  /** Whether this dnsmasq can treat a name as local while still forwarding its subdomains. */
  hasWildcards(): Promise<boolean>;
  /** Moves the last clients off a replaced server. Returns false if the rules still use its port. */
  releasePort(port: number): Promise<boolean>;
  /** Called when `portOf` or `failure` may have changed. */
  changed(): void;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
}

interface Wanted extends ViewFiles {
  readonly view: View;
}

interface Served {
  readonly key: string;
  /** Undefined if the view has no server. */
  port: number | undefined;
  /** Whether the last probe succeeded. An adopted server is assumed to be up, so the rules do not change. */
  isUp: boolean;
  /** The hosts file content that the server has loaded. */
  hosts: string | undefined;
  /** Time of the next probe or retry. */
  dueAt: number;
  wantedAt: number;
  failure: string | undefined;
  turn: Promise<void>;
  readonly updates: UpdateWatcher;
}

const askMs = 30_000;
const againMs = 20_000;
/** Idle servers are kept this long, so a task that runs every few minutes can reuse one. */
const idleMs = 600_000;
/** How long a replaced server has to finish its queries. */
const drainMs = 5_000;

export class ViewServers {
  readonly #options: ViewServersOptions;
  readonly #served = new Map<string, Served>();
  /** When to stop each replaced server, by port. */
  readonly #draining = new Map<number, number>();
  #range = '';
  #names: PlainNames | undefined;
  #wanted: ReadonlyMap<string, Wanted> = new Map();
  #nextPort = 0;

  constructor(options: ViewServersOptions) {
    this.#options = options;
    const { folder } = options;
    for (const name of existsSync(folder) ? readdirSync(folder) : []) {
      const port = Number(/^(\d{5})\.conf$/.exec(name)?.[1] ?? 0);
      const key = port === 0 ? undefined : keyInConf(readFileSync(join(folder, name), 'utf8'));
      if (key === undefined) continue;
      // A view has two servers if the last agent stopped during an update.
      if (this.#served.has(key)) this.#drain(port);
      else this.#add(key, port);
    }
  }

  /** Returns undefined if the view has no working server. */
  portOf({ key }: View): number | undefined {
    const one = this.#served.get(key);
    return one?.isUp === true ? one.port : undefined;
  }

  get failure(): string | undefined {
    return [...this.#served.values()].find(({ failure }) => failure !== undefined)?.failure;
  }

  /** Updates the views' DNS servers without waiting, so that one that cannot start does not delay the others. */
  serve(range: string, views: readonly View[], names: PlainNames): void {
    const before = names === this.#names ? this.#wanted : undefined;
    this.#range = range;
    this.#names = names;
    const each = new Map(views.map((view) => [view.key, view]));
    this.#wanted = new Map(
      [...each].map(([key, view]) => [key, before?.get(key) ?? { view, ...viewFiles(view, names) }]),
    );
    for (const key of each.keys())
      if (before?.has(key) !== true) void this.#inTurn(this.#served.get(key) ?? this.#add(key, undefined));
  }

  /** Resolves when the server of the view has the names of the last `serve`, or has failed. */
  async settled({ key }: View): Promise<void> {
    await this.#served.get(key)?.turn;
  }

  /** Restarts dead servers and stops unused ones. Never rejects. */
  async look(): Promise<void> {
    await Promise.all([...this.#served.values()].map((one) => this.#inTurn(one)));
    await this.#stopDrained();
  }

  #drain(port: number): void {
    this.#draining.set(port, this.#options.clock.monotonic() + drainMs);
  }

  async #stopDrained(): Promise<void> {
    const { clock, log, releasePort } = this.#options;
    for (const [port, stopAt] of this.#draining) {
      if (clock.monotonic() < stopAt) continue;
      this.#drain(port);
      try {
        if (!(await releasePort(port))) continue;
        await this.#remove(port);
        this.#draining.delete(port);
      } catch (error) {
        log.warn('program.update_failed', { program: 'dnsmasq', port, reason: startFailure(error) });
      }
    }
  }

  #add(key: string, port: number | undefined): Served {
    const state = { isUp: port !== undefined, hosts: undefined, failure: undefined, dueAt: 0 };
    const updates = new UpdateWatcher('dnsmasq', this.#options);
    const one = {
      key,
      port,
      updates,
      ...state,
      wantedAt: this.#options.clock.monotonic(),
      turn: Promise.resolve(),
    };
    this.#served.set(key, one);
    return one;
  }

  #inTurn(one: Served): Promise<void> {
    one.turn = one.turn.then(async () => {
      const before = [one.isUp, one.port, one.failure].join();
      await this.#lookAfter(one).catch((error: unknown) => this.#failed(one, error));
      if ([one.isUp, one.port, one.failure].join() !== before) this.#options.changed();
    });
    return one.turn;
  }

  async #lookAfter(one: Served): Promise<void> {
    const { clock, signal } = this.#options;
    if (this.#names === undefined || signal.aborted || this.#served.get(one.key) !== one) return;
    const wanted = this.#wanted.get(one.key);
    const now = clock.monotonic();
    if (wanted === undefined) {
      one.failure = undefined;
      if (now - one.wantedAt < idleMs) return await this.#pollUpdates(one, () => this.#end(one));
      await this.#end(one);
      if (!this.#wanted.has(one.key)) this.#served.delete(one.key);
      return;
    }
    one.wantedAt = now;
    if (one.failure !== undefined && now < one.dueAt) return;
    one.port ??= await this.#freePort();
    await this.#keep(one, one.port, wanted);
    await this.#pollUpdates(one, (port) => this.#replace(one, port, wanted));
  }

  async #pollUpdates({ port, updates }: Served, apply: (port: number) => Promise<void>): Promise<void> {
    if (port === undefined) return;
    await updates.poll(
      () => this.#options.serverAt(port, this.#paths(port).conf).pid(),
      () => apply(port),
    );
  }

  /** A view has only one server, so its replacement starts on another port before the old one stops. */
  async #replace(one: Served, oldPort: number, wanted: Wanted): Promise<void> {
    const port = await this.#freePort();
    try {
      await this.#keep({ ...one, hosts: undefined }, port, wanted);
    } catch (error) {
      await this.#remove(port);
      throw error;
    }

    one.port = port;
    this.#drain(oldPort);
  }

  async #keep(one: Served, port: number, { view, hosts, servers }: Wanted): Promise<void> {
    const { clock, serverAt, answersAt, hasWildcards } = this.#options;
    const { conf, ...paths } = this.#paths(port);
    const server = serverAt(port, conf);
    if (hosts === one.hosts && clock.monotonic() < one.dueAt) {
      if (!isUnderSystemd()) await server.start();
      return;
    }
    await putText(paths.hosts, hosts);
    await putText(paths.servers, (await hasWildcards()) ? servers : '');
    const isNew = await putText(conf, viewConf(view, this.#range, port, paths));
    const answers = (): Promise<boolean> => answersAt(port);
    if (isNew || !(await answers())) await bringUp({ ...this.#options, server, conf, answers, isNew });
    // Reload only after the server responds, because SIGHUP would kill it during startup.
    if (!isNew && hosts !== one.hosts) await server.reread();
    Object.assign(one, { isUp: true, hosts, failure: undefined, dueAt: clock.monotonic() + askMs });
  }

  async #failed(one: Served, error: unknown): Promise<void> {
    const { clock, log, signal, answersAt } = this.#options;
    if (signal.aborted) return;
    const reason = startFailure(error);
    log.warn('names.view_failed', { view: one.key, port: one.port, reason });
    one.failure = `the DNS server for ${one.key} failed: ${reason}`;
    one.dueAt = clock.monotonic() + againMs;
    one.hosts = undefined;
    // Keep a server that still responds, for example when a full disk prevented its update.
    if (one.port !== undefined && (await answersAt(one.port))) return;
    await this.#end(one).catch(() => undefined);
  }

  async #end(one: Served): Promise<void> {
    const { port } = one;
    Object.assign(one, { isUp: false, hosts: undefined });
    if (port === undefined) return;
    await this.#remove(port);
    one.port = undefined;
  }

  async #remove(port: number): Promise<void> {
    const { folder, serverAt } = this.#options;
    await serverAt(port, this.#paths(port).conf).stop();
    for (const end of ['conf', 'hosts', 'servers', 'pid', 'log'])
      await rm(join(folder, `${port}.${end}`), { force: true });
  }

  async #freePort(): Promise<number> {
    for (let tries = 0; tries < viewPorts.count; tries++) {
      const port = viewPorts.from + (this.#nextPort++ % viewPorts.count);
      if (this.#draining.has(port) || [...this.#served.values()].some((one) => one.port === port)) continue;
      if (!(await isPortInUse(port, '0.0.0.0', 'udp')) && !(await isPortInUse(port, '0.0.0.0'))) return port;
    }
    throw new Error(`all ${viewPorts.count} ports starting at ${viewPorts.from} are in use`);
  }

  #paths(port: number): ViewFiles & { readonly conf: string } {
    const path = join(this.#options.folder, `${port}`);
    return { conf: `${path}.conf`, hosts: `${path}.hosts`, servers: `${path}.servers` };
  }
}
