/**
 * This host's talk with the servers about the mesh. It keeps one question open with each. It asks through the tunnel,
 * and at the server's outer address while the tunnel does not work. So a list of any age can be replaced.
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
  /** The setting `join`. */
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

/** For an answer to travel, on top of the time for which the server holds it. */
const answerMs = 5_000;
const seekEveryMs = 3_000;

export class MeshServers {
  readonly #options: MeshServersOptions;
  readonly #asked = new Set<string>();
  /** Of the servers that answer. The newest news come last. */
  readonly #sights = new Map<string, readonly PeerView[]>();
  /** Where a server has answered last, outside the tunnel or on this host. */
  #outside: string | undefined;
  #again = new AbortController();

  constructor(options: MeshServersOptions) {
    this.#options = options;
  }

  get isHeard(): boolean {
    return this.#sights.size > 0;
  }

  /** A server that has just started has no reports, so those of another one count more. */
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

  /** Begins to ask the servers that are new in the list. */
  follow(): void {
    for (const { name } of this.#options.list().servers) {
      if (this.#asked.has(name)) continue;
      this.#asked.add(name);
      void this.#keepAsking(name);
    }
  }

  /**
   * Registers this host's key and endpoint. Never through the tunnel: the other hosts drop the old key at once, and the
   * answer would be lost.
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

  /** While no listed server answers, asks wherever one could be: here, at `join`, and at every endpoint. */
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

  /** Undefined: it is no server any more. */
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
      // After a failure it tries the other way.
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
