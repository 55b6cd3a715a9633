/**
 * Keeps each host's route list current and stores edge hosts' traffic reports. Hosts report which list they have, so
 * any server can tell when to send a new one.
 */
import { createHash } from 'node:crypto';
import {
  type EdgeGap,
  type EdgeMessage,
  type EdgeTraffic,
  edgeGapsMax,
  isNewerList,
  type ListMark,
  notShownYet,
  type TrafficMessage,
} from '../../api/routes/edge-shapes.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import type { CellId } from '../../model/ids.ts';
import { canBeEdge, chosenEdgeHosts } from '../../store/core/edge-hosts.ts';
import type { ClusterState, Touched } from '../../store/core/state.ts';
import type { Replica } from '../../store/replica.ts';
import { edgeListOf } from './list.ts';

const gatherMs = 20;
/** How long a report stays valid. Hosts report every 2 s. */
const reportLifeMs = 7_000;

export interface EdgeReport {
  readonly rows: EdgeTraffic;
  /** Why the proxy has no statistics. `rows` is then empty, even if there is traffic. */
  readonly problem?: string | undefined;
  /** Undefined if the host's release does not report gaps. */
  readonly gaps?: readonly EdgeGap[] | undefined;
  /** Whether the host has the list that this server would send. */
  readonly isCurrent: boolean;
  /** The host's list includes all changes up to this revision. Absent if the list predates a cluster restore. */
  readonly revision?: number | undefined;
}

/** Treats hosts that have revision `since` as current, so a command waits only for its own change. */
export function reportsSince(reports: ReadonlyMap<CellId, EdgeReport>, since = Infinity) {
  const judged = (one: EdgeReport): EdgeReport =>
    (one.revision ?? -1) >= since ? { ...one, isCurrent: true } : one;
  return new Map([...reports].map(([cellId, one]) => [cellId, judged(one)]));
}

export interface EdgeReports {
  /** Reports received from edge hosts in the last few seconds. */
  reports(): ReadonlyMap<CellId, EdgeReport>;
  /** Calls the listener after each edge host report. Returns an unsubscribe function. */
  onReport(listener: () => void): () => void;
}

interface Follower {
  said: TrafficMessage;
  at: number;
  sent?: ListMark;
  isSending?: boolean;
  readonly send: (message: EdgeMessage) => Promise<void>;
}

type Made = Pick<EdgeMessage, 'list'> & { readonly digest: string };

export class EdgeFeed implements EdgeReports {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #followers = new Map<CellId, Follower>();
  readonly #made = new Map<CellId, Made>();
  readonly #listeners = new Set<() => void>();
  #timer: Timer | undefined;

  constructor({ replica, clock }: { readonly replica: Replica; readonly clock: Clock }) {
    this.#replica = replica;
    this.#clock = clock;
  }

  hear(touched: Touched, state: ClusterState): void {
    if (this.#followers.size === 0 || !concerns(touched, state)) return;
    this.#made.clear();
    if (this.#timer !== undefined) return;
    this.#timer = this.#clock.after(gatherMs, () => {
      this.#timer = undefined;
      for (const cellId of this.#followers.keys()) this.#tell(cellId);
    });
  }

  /**
   * A connection's first message subscribes it to the list.
   * @param send must be the same function throughout a connection, and never reject
   */
  take(cellId: CellId, said: TrafficMessage, send: Follower['send']): void {
    const known = this.#followers.get(cellId);
    const news = { said, at: this.#clock.monotonic() };
    if (known?.send === send) Object.assign(known, news);
    else this.#followers.set(cellId, { ...news, send });
    this.#tell(cellId);
    if (chosenEdgeHosts(this.#replica.state).includes(cellId)) for (const tell of this.#listeners) tell();
  }

  ended(cellId: CellId): void {
    this.#followers.delete(cellId);
    this.#made.delete(cellId);
  }

  reports(): ReadonlyMap<CellId, EdgeReport> {
    const reports = new Map<CellId, EdgeReport>();
    for (const cellId of chosenEdgeHosts(this.#replica.state)) {
      const { said, sent, at = 0 } = this.#followers.get(cellId) ?? {};
      if (said?.holds === undefined || this.#clock.monotonic() - at > reportLifeMs) continue;
      const { holds, rows, problem, gaps } = said;
      const { list, digest } = this.#listOf(cellId);
      // After a change is reverted, the host may still be loading the intermediate list.
      const isCurrent = holds.digest === digest && (sent === undefined || !isNewerList(sent, holds));
      const revision = holds.epoch === epochOf(this.#replica.state) ? holds.revision : undefined;
      reports.set(cellId, { rows, problem, gaps: gaps && withUntold(gaps, list), isCurrent, revision });
    }
    return reports;
  }

  onReport(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #listOf(cellId: CellId): Made {
    const known = this.#made.get(cellId);
    if (known !== undefined) return known;
    const list = edgeListOf(this.#replica.state, cellId);
    const made = { list, digest: createHash('sha256').update(JSON.stringify(list)).digest('base64url') };
    this.#made.set(cellId, made);
    return made;
  }

  #tell(cellId: CellId): void {
    const { state } = this.#replica;
    const follower = this.#followers.get(cellId);
    if (follower === undefined || follower.isSending === true) return;
    // An agent that has just started has no service addresses yet. Its proxy must keep the routes that it has.
    if (!canBeEdge(state, cellId) && chosenEdgeHosts(state).includes(cellId)) return;
    const { list, digest } = this.#listOf(cellId);
    const mark = { digest, revision: state.revision, epoch: epochOf(state) };
    const { sent, said } = follower;
    const has = sent !== undefined && isNewerList(sent, said.holds) ? sent : said.holds;
    if (has?.digest === digest || !isNewerList(mark, has)) return;
    follower.sent = mark;
    follower.isSending = true;
    void follower.send({ type: 'edge', mark, list }).then(() => {
      follower.isSending = false;
      this.#tell(cellId);
    });
  }
}

const epochOf = (state: ClusterState): number => state.restored?.value.at ?? 0;

/** A report holds a limited number of gaps. If it is full, certificates after the last gap are treated as missing. */
function withUntold(gaps: readonly EdgeGap[], { certificates }: Made['list']): readonly EdgeGap[] {
  if (gaps.length < edgeGapsMax) return gaps;
  const last = gaps.at(-1)?.certificate ?? '';
  const untold = certificates.filter(({ name }) => name > last);
  return [
    ...gaps,
    ...untold.map(({ name }) => ({ certificate: name, reason: notShownYet(name), isUnderWay: true })),
  ];
}

function concerns(touched: Touched, state: ClusterState): boolean {
  if (touched.all || touched.edge || touched.servers) return true;
  // A former edge host may still be handing over an address.
  if (touched.cells.size > 0 && state.edge.addresses !== undefined) return true;
  if (touched.cells.size > 0 && chosenEdgeHosts(state).some((cellId) => touched.cells.has(cellId)))
    return true;
  const { routesTo } = state.edge;
  return (
    touched.definitions && routesTo.size > 0 && [...touched.lrps.keys()].some((guid) => routesTo.has(guid))
  );
}
