/**
 * Runs a dnsmasq for each view that containers of this host have. They outlive the agent, and the next one knows them by
 * their settings. While a view has no server, the two name servers answer its containers, who then need their search list.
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
  /** For their settings and files. */
  readonly folder: string;
  serverAt(port: number, conf: string): NameServer;
  /** Whether the server at this port answers, and has read its files. */
  answersAt(port: number): Promise<boolean>;
  /** Whether this dnsmasq can keep a name to itself without the names below it. */
  hasWildcards(): Promise<boolean>;
  /** Moves the last clients off a replaced server. False: the rules still use its port. */
  releasePort(port: number): Promise<boolean>;
  /** `portOf` or `failure` may differ. */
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
  /** Undefined: it has no server. */
  port: number | undefined;
  /** It answered last time. That of an earlier agent counts until it is asked, so that the rules stay as they are. */
  isUp: boolean;
  /** What it has read. */
  hosts: string | undefined;
  /** When it is asked next, or tried again. */
  dueAt: number;
  wantedAt: number;
  failure: string | undefined;
  turn: Promise<void>;
  readonly updates: UpdateWatcher;
}

const askMs = 30_000;
const againMs = 20_000;
/** A task that runs every few minutes finds its server again. */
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

  /** Undefined: no server answers for this view. */
  portOf({ key }: View): number | undefined {
    const one = this.#served.get(key);
    return one?.isUp === true ? one.port : undefined;
  }

  get failure(): string | undefined {
    return [...this.#served.values()].find(({ failure }) => failure !== undefined)?.failure;
  }

  /** Does not wait: a server that cannot start must not hold up the names of others. */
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

  /** Starts what has ended, and ends what nobody needs. Never rejects. */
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
    // Only now, because SIGHUP would end a server that is just starting.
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
    // A server that still answers is better than none, as when the disk is full.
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
