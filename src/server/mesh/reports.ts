/**
 * Stores the mesh hosts' reports and gives each host what it needs. Uses only memory and the replica, so hosts can find
 * new paths without quorum.
 */
import { createHash } from 'node:crypto';
import { type MeshList, type PeerView, syncHoldMs } from '../../api/mesh/mesh-list.ts';
import { type HeardReport, type MeshReport, reportFreshMs } from '../../api/mesh/mesh-report.ts';
import { type Clock, wakeableSleep } from '../../base/clock.ts';
import { splitPort } from '../../model/address.ts';
import type { MeshHost } from '../../model/mesh.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Replica } from '../../store/replica.ts';
import { peerViewsOf } from './core/peer-views.ts';

export const meshHostsOf = (state: ClusterState): MeshHost[] =>
  [...state.meshHosts.values()].map(({ value }) => value).sort((a, b) => (a.name < b.name ? -1 : 1));

export function meshListOf(state: ClusterState): MeshList {
  const servers = [...state.servers.values()].flatMap(({ value }) => {
    const port = splitPort(value.apiAddress)?.port;
    return port === undefined ? [] : [{ name: value.server, port }];
  });
  const epoch = state.restored?.value.at ?? 0;
  return { epoch, revision: state.revision, hosts: meshHostsOf(state), servers };
}

interface SyncAnswer {
  readonly version: string;
  readonly news?: { readonly list: MeshList; readonly sights: PeerView[] };
}

/** The parts of a report that other hosts act on. Excludes round-trip times, which change constantly. */
const gistOf = ({ peers, local }: MeshReport): string =>
  JSON.stringify([local, peers.map(({ peer, direct, via, endpoint }) => [peer, direct, via, endpoint])]);

/** Reports expire without an event, so peer views are recomputed after this time. */
const sightsKeptMs = 1_000;

export class MeshReports {
  readonly range: string;
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #heard = new Map<string, { readonly report: MeshReport; readonly at: number }>();
  /** At most one pending request per host. */
  readonly #waiting = new Map<string, { end(): void }>();
  #sights: { readonly of: (asker: string) => PeerView[]; readonly at: number } | undefined;

  constructor(range: string, { replica, clock }: { readonly replica: Replica; readonly clock: Clock }) {
    this.range = range;
    this.#replica = replica;
    this.#clock = clock;
    replica.subscribe((touched) => {
      if (touched.mesh || touched.servers || touched.all) this.#changed();
    });
  }

  reports(): ReadonlyMap<string, HeardReport> {
    const now = this.#clock.monotonic();
    return new Map([...this.#heard].map(([name, { report, at }]) => [name, { report, ageMs: now - at }]));
  }

  async sync(
    name: string,
    { report, known }: { readonly report: MeshReport; readonly known?: string | undefined },
    signal: AbortSignal,
  ): Promise<SyncAnswer> {
    const before = this.#heard.get(name)?.report;
    this.#heard.set(name, { report, at: this.#clock.monotonic() });
    if (before === undefined || gistOf(before) !== gistOf(report)) this.#changed();
    const wait = wakeableSleep(this.#clock, signal);
    this.#waiting.get(name)?.end();
    this.#waiting.set(name, wait);
    const until = this.#clock.monotonic() + syncHoldMs;
    for (;;) {
      const answer = this.#answer(name);
      if (answer.version !== known) return answer;
      const leftMs = until - this.#clock.monotonic();
      if (leftMs <= 0 || signal.aborted || this.#waiting.get(name) !== wait) return { version: known };
      await wait.take(leftMs);
    }
  }

  #changed(): void {
    this.#sights = undefined;
    for (const wait of this.#waiting.values()) wait.end();
  }

  #answer(name: string): SyncAnswer {
    const list = meshListOf(this.#replica.state);
    const at = this.#clock.monotonic();
    if (this.#sights === undefined || at - this.#sights.at >= sightsKeptMs) {
      this.#forgetRemoved(list.hosts);
      this.#sights = { of: peerViewsOf(list.hosts, this.reports()), at };
    }
    const sights = this.#sights.of(name);
    const text = JSON.stringify([list.epoch, list.hosts, list.servers, sights]);
    return { version: createHash('sha256').update(text).digest('base64url'), news: { list, sights } };
  }

  #forgetRemoved(hosts: readonly MeshHost[]): void {
    for (const [name, { ageMs }] of this.reports()) {
      if (ageMs < reportFreshMs || hosts.some((host) => host.name === name)) continue;
      this.#heard.delete(name);
      this.#waiting.delete(name);
    }
  }
}
