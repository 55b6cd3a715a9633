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
}

const askMs = 30_000;
const againMs = 20_000;
/** A task that runs every few minutes finds its server again. */
const idleMs = 600_000;

export class ViewServers {
  readonly #options: ViewServersOptions;
  readonly #served = new Map<string, Served>();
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
      if (key !== undefined) this.#add(key, port);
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
  }

  #add(key: string, port: number | undefined): Served {
    const state = { isUp: port !== undefined, hosts: undefined, failure: undefined, dueAt: 0 };
    const one = { key, port, ...state, wantedAt: this.#options.clock.monotonic(), turn: Promise.resolve() };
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
      if (now - one.wantedAt < idleMs) return;
      await this.#end(one);
      if (!this.#wanted.has(one.key)) this.#served.delete(one.key);
      return;
    }
    one.wantedAt = now;
    if (one.failure !== undefined && now < one.dueAt) return;
    one.port ??= await this.#freePort();
    await this.#keep(one, one.port, wanted);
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
    one.failure = `the name server for ${one.key} has failed: ${reason}`;
    one.dueAt = clock.monotonic() + againMs;
    one.hosts = undefined;
    // A server that still answers is better than none, as when the disk is full.
    if (one.port !== undefined && (await answersAt(one.port))) return;
    await this.#end(one).catch(() => undefined);
  }

  async #end(one: Served): Promise<void> {
    const { folder, serverAt } = this.#options;
    const { port } = one;
    Object.assign(one, { isUp: false, hosts: undefined });
    if (port === undefined) return;
    await serverAt(port, this.#paths(port).conf).stop();
    for (const end of ['conf', 'hosts', 'servers', 'pid', 'log'])
      await rm(join(folder, `${port}.${end}`), { force: true });
    one.port = undefined;
  }

  async #freePort(): Promise<number> {
    for (let tries = 0; tries < viewPorts.count; tries++) {
      const port = viewPorts.from + (this.#nextPort++ % viewPorts.count);
      if ([...this.#served.values()].some((one) => one.port === port)) continue;
      if (!(await isPortInUse(port, '0.0.0.0', 'udp')) && !(await isPortInUse(port, '0.0.0.0'))) return port;
    }
    throw new Error(`all ${viewPorts.count} ports from ${viewPorts.from} are taken`);
  }

  #paths(port: number): ViewFiles & { readonly conf: string } {
    const path = join(this.#options.folder, `${port}`);
    return { conf: `${path}.conf`, hosts: `${path}.hosts`, servers: `${path}.servers` };
  }
}
