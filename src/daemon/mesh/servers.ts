/**
 * Syncs mesh state through one long poll per server. It uses the tunnel, or the server's external address if the tunnel
 * is down, so even a very stale peer list can be replaced.
 */
import { type MeshList, type PeerView, syncHoldMs } from '../../api/mesh/mesh-list.ts';
import type { MeshReport } from '../../api/mesh/mesh-report.ts';
import { type Clock, pause } from '../../base/clock.ts';
import { backoffMs } from '../../base/core/backoff.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Rng } from '../../base/core/rng.ts';
import type { Log } from '../../base/log.ts';
import type { Client } from '../../client/client.ts';
import { splitPort, withPort } from '../../model/address.ts';
import type { MeshHost } from '../../model/mesh.ts';
import type { Health } from './core/paths.ts';

export interface MeshServersOptions {
  readonly name: string;
  /** The API of this host, if it is a server. */
  readonly ownApi: string;
  /** The `join` setting. */
  readonly join: readonly string[];
  clientOf(address: string): Pick<Client, 'call'>;
  list(): MeshList;
  report(): MeshReport;
  healthOf(name: string): Health;
  heard(list: MeshList): void;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/** Network timeout, in addition to the server's long-poll time. */
const answerMs = 5_000;
const seekEveryMs = 3_000;

export class MeshServers {
  readonly #options: MeshServersOptions;
  readonly #asked = new Set<string>();
  /** Peer views from each responding server, most recent last. */
  readonly #sights = new Map<string, readonly PeerView[]>();
  /** The last external or local address at which a server responded. */
  #outside: string | undefined;
  #again = new AbortController();

  constructor(options: MeshServersOptions) {
    this.#options = options;
  }

  get isHeard(): boolean {
    return this.#sights.size > 0;
  }

  /** Merges the servers' views, preferring fresh ones, since a newly started server has no reports. */
  sights(): ReadonlyMap<string, PeerView> {
    const all = [...this.#sights.values()].flat();
    const ordered = [...all.filter(({ isFresh }) => !isFresh), ...all.filter(({ isFresh }) => isFresh)];
    return new Map(ordered.map((sight) => [sight.name, sight]));
  }

  /** Sends the report now. */
  tell(): void {
    this.#again.abort(new SkepError('Cancelled', 'the mesh status report has changed'));
    this.#again = new AbortController();
  }

  /** Starts polling any servers that are new in the list. */
  follow(): void {
    for (const { name } of this.#options.list().servers) {
      if (this.#asked.has(name)) continue;
      this.#asked.add(name);
      void this.#keepAsking(name);
    }
  }

  /**
   * Registers this host's key and endpoint. Avoids the tunnel, because peers drop the old key immediately and the
   * response would be lost.
   */
  async register(body: Pick<MeshHost, 'publicKey' | 'address' | 'endpoint'>): Promise<MeshList> {
    const { clientOf, signal, list, name } = this.#options;
    const known = list().servers.toSorted((a, b) => Number(b.name === name) - Number(a.name === name));
    const addresses = [known.flatMap((one) => this.#addressesOf(one.name)?.outer ?? []), this.#outside ?? []];
    let last: unknown = new SkepError('Unavailable', 'no server has a WireGuard endpoint configured');
    for (const address of new Set(addresses.flat())) {
      try {
        return await clientOf(address).call('setMeshHost', { body }, { signal, deadlineMs: 2 * answerMs });
      } catch (error) {
        if (signal.aborted || (error instanceof SkepError && !error.retryable)) throw error;
        last = error;
      }
    }
    throw last;
  }

  /** While no listed server responds, tries this host, the `join` addresses and every known endpoint. */
  async seek(): Promise<void> {
    const { list, ownApi, join, clock, signal, clientOf, report, heard } = this.#options;
    const port = splitPort(ownApi)?.port ?? 0;
    const ask = async (address: string): Promise<void> => {
      const limits = { signal, deadlineMs: answerMs };
      const { news } = await clientOf(address).call('syncMesh', { body: { report: report() } }, limits);
      this.#outside = address;
      if (news !== undefined) heard(news.list);
    };
    for (let round = 0; !signal.aborted; round++) {
      const isLost = !this.isHeard && (round > 0 || list().servers.length === 0);
      const outer = list().hosts.flatMap((host) => outerOf(host, port) ?? []);
      if (isLost) await Promise.allSettled([...new Set([ownApi, ...join, ...outer])].map(ask));
      await pause(clock, list().servers.length === 0 ? seekEveryMs / 6 : seekEveryMs, signal);
    }
  }

  /** Returns undefined if the host is no longer a server. */
  #addressesOf(server: string): { readonly inner: string; readonly outer: string | undefined } | undefined {
    const { list, name, ownApi } = this.#options;
    const port = list().servers.find((one) => one.name === server)?.port;
    if (port === undefined) return undefined;
    if (server === name) return { inner: ownApi, outer: ownApi };
    const host = list().hosts.find((one) => one.name === server);
    return host && { inner: withPort(host.address, port), outer: outerOf(host, port) };
  }

  async #keepAsking(server: string): Promise<void> {
    const { clientOf, report, healthOf, heard, clock, rng, log, signal } = this.#options;
    let known: string | undefined;
    let failures = 0;
    for (let at = this.#addressesOf(server); at && !signal.aborted; at = this.#addressesOf(server)) {
      // Alternate between the tunnel and the external address after each failure.
      const isInside = (healthOf(server) === 'works') === (failures % 2 === 0);
      const address = isInside ? at.inner : (at.outer ?? at.inner);
      const again = this.#again.signal;
      const until = AbortSignal.any([signal, again]);
      try {
        const limits = { signal: until, deadlineMs: (known === undefined ? 0 : syncHoldMs) + answerMs };
        const body = { report: report(), known };
        const { version, news } = await clientOf(address).call('syncMesh', { body }, limits);
        [known, failures] = [version, 0];
        if (news === undefined) continue;
        this.#sights.delete(server);
        this.#sights.set(server, news.sights);
        heard(news.list);
      } catch (error) {
        if (until.aborted) continue;
        known = undefined;
        this.#sights.delete(server);
        if (++failures === 4) log.warn('mesh.server_silent', { server, address, reason: messageOf(error) });
        await pause(clock, backoffMs({ firstMs: 100, maxMs: 3_000 }, failures, rng), until);
      }
    }
    this.#sights.delete(server);
    this.#asked.delete(server);
  }
}

function outerOf({ endpoint }: MeshHost, port: number): string | undefined {
  const host = splitPort(endpoint ?? '')?.host;
  return host === undefined ? undefined : withPort(host, port);
}
