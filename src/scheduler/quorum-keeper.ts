/**
 * Adds, replaces and removes servers while this one is the leader. Every two seconds it polls the members and takes the
 * step that core/quorum.ts chooses. All state is in `brain/quorum`, so the next leader can resume. Not used with an
 * external etcd.
 */

import { type Clock, pause, toNextBeat, withDeadline } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { defaultBrainSettings } from '../model/cell-spec.ts';
import { defaults } from '../model/defaults.ts';
import type { EventType } from '../model/event.ts';
import type { CellId, Millis } from '../model/ids.ts';
import {
  automatic,
  emptyQuorum,
  type MeshLinks,
  type Quorum,
  type QuorumChange,
  quorumSchema,
} from '../model/quorum.ts';
import type { Bbs, Comparison, Mutation, Put } from '../store/bbs.ts';
import { encode } from '../store/core/codec.ts';
import { quorumKey, serverKey } from '../store/core/keys.ts';
import type { ClusterState } from '../store/core/state.ts';
import type { LeaderTerm } from '../store/election.ts';
import type { Asking, Member, MemberStatus, Members } from '../store/members.ts';
import { newEventKey } from '../store/new-event-key.ts';
import type { Replica } from '../store/replica.ts';
import { isRotatedSince, withoutFormerServers } from './core/former-servers.ts';
import { type HostView, type MemberView, planQuorum } from './core/quorum.ts';
import { type ChangeMove, endedChange, nextMove, withReason } from './core/quorum-change.ts';

export interface ServerOrders {
  /**
   * Resolves once the host has begun its promotion or is already a server. Throws the host's error if it rejects the
   * request, or `Unavailable` if it is unreachable.
   */
  serve(host: string, options: { readonly signal: AbortSignal; readonly by: string }): Promise<void>;
  /** Resolves once the host has deleted the cluster state from its time as a server. */
  deleteOldState(host: string, signal: AbortSignal): Promise<void>;
}

/** Revokes the server certificates of a removed server. */
export interface ServerCertificates {
  /** Returns the records to write when the removal completes. Throws `Unavailable`. */
  leaving(
    server: string,
    options: { readonly by: string; readonly signal: AbortSignal },
  ): Promise<{
    readonly compare: readonly Comparison[];
    readonly puts: readonly Put[];
    readonly serials: readonly string[];
  }>;
}

export interface QuorumKeeperOptions {
  readonly bbs: Bbs;
  readonly replica: Replica;
  readonly members: Members;
  readonly statuses: (options: Asking) => Promise<ReadonlyMap<string, MemberStatus>>;
  readonly orders: ServerOrders;
  /** Absent without TLS. */
  readonly certificates?: ServerCertificates | undefined;
  readonly links?: ((state: ClusterState) => MeshLinks | undefined) | undefined;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
}

/** Delay before retrying a failed promotion request. */
const orderAgainMs = 3_000;
const deletionDeadlineMs = 5_000;

/** Runs until the signal of the term aborts. It logs errors and tries again. */
export async function keepQuorum(options: QuorumKeeperOptions, term: LeaderTerm): Promise<void> {
  await new Keeper(options, term).run();
}

interface Stored {
  readonly value: Quorum;
  readonly revision: number;
}

class Keeper {
  readonly #options: QuorumKeeperOptions;
  readonly #term: LeaderTerm;
  /** When this leader first saw each host. */
  readonly #seenSince = new Map<CellId, Millis>();
  /** Former servers that have deleted their state, until the record says so. */
  readonly #cleaned = new Set<string>();
  #orderAt = 0;
  #failure = '';
  #failedStep: { readonly changeAt: Millis; readonly why: string } | undefined;

  constructor(options: QuorumKeeperOptions, term: LeaderTerm) {
    this.#options = options;
    this.#term = term;
  }

  async run(): Promise<void> {
    const { clock, log, replica } = this.#options;
    const { signal } = this.#term;
    while (!signal.aborted) {
      try {
        await replica.waitFor(this.#term.fence.revision, defaults.apiDeadlineMs, signal);
        await this.#look(replica.state);
        this.#failure = '';
      } catch (error) {
        if (signal.aborted || (error instanceof SkepError && error.code === 'Fenced')) return;
        const reason = messageOf(error);
        if (reason !== this.#failure) log.warn('quorum.look_failed', { reason });
        this.#failure = reason;
      }
      const isBusy = replica.state.quorum?.value.change !== undefined;
      const pauseMs = isBusy ? defaults.serverChangeLookMs : defaults.serverLookMs;
      await pause(clock, toNextBeat(clock, pauseMs), signal);
    }
  }

  async #look(state: ClusterState): Promise<void> {
    if (state.corrupt.has(quorumKey)) return;
    const now = this.#options.clock.now();
    // The state can change while the members are polled, so the write must compare the revision it was planned from.
    const before = state.quorum;
    const record = await this.#cleanFormerServers(state, before?.value ?? emptyQuorum);
    const members = await this.#members(record.change !== undefined);
    const hosts = this.#hosts(state, now);
    const settings = state.settings?.value ?? defaultBrainSettings;
    const planned = planQuorum({ members, hosts, record, settings, mesh: this.#options.links?.(state), now });
    const { change } = planned;
    if (change === undefined) return void (await this.#keep(before, planned, now));

    const failure = this.#failedStep?.changeAt === change.at ? this.#failedStep.why : undefined;
    const move = nextMove({ change, members, hosts, now, failure });
    const kept = await this.#keep(before, withReason(planned, move, failure), now);
    if (kept === undefined) return;

    try {
      await this.#make(move, change, kept, now);
      this.#failedStep = undefined;
    } catch (error) {
      this.#failedStep = { changeAt: change.at, why: messageOf(error) };
      throw error;
    }
  }

  /** Tells former servers to delete their state, and returns the record without those that are now harmless. */
  async #cleanFormerServers(state: ClusterState, record: Quorum): Promise<Quorum> {
    const { orders, certificates, clock, log } = this.#options;
    for (const [host, since] of Object.entries(record.formerServers ?? {})) {
      // A server that was removed before a restore may have rejoined since, and have the newest state.
      if (since <= (state.restored?.value.at ?? 0)) continue;
      const { serving } = state.cells.get(host as CellId)?.value ?? {};
      const isStandingDown = serving?.is === true && !state.servers.has(host);
      if (serving?.oldState === undefined || isStandingDown || this.#cleaned.has(host)) continue;

      const late = () => new SkepError('Timeout', `host ${host} did not respond`);
      await withDeadline(clock, deletionDeadlineMs, this.#term.signal, late, (signal) =>
        orders.deleteOldState(host, signal),
      ).then(
        () => this.#cleaned.add(host),
        (error: unknown) => log.info('quorum.old_state_kept', { host, reason: messageOf(error) }),
      );
    }

    for (const host of this.#cleaned)
      if (record.formerServers?.[host] === undefined) this.#cleaned.delete(host);
    const hadNoKeys = (host: string) => certificates === undefined && !state.cells.has(host as CellId);
    return withoutFormerServers(
      record,
      (host, since) =>
        this.#cleaned.has(host) || hadNoKeys(host) || isRotatedSince(state.trust?.value, since),
    );
  }

  async #members(isChanging: boolean): Promise<MemberView[]> {
    const { members, statuses } = this.#options;
    const { signal } = this.#term;
    // With no change in progress, the election's cached statuses are fresh enough.
    const maxAgeMs = isChanging ? 0 : defaults.raftStatusAgeMs;
    const listed = await members.list({ signal, maxAgeMs });
    const answered = await statuses({ signal, maxAgeMs });
    const leaders = new Set([...answered.values()].map(({ leaderId }) => leaderId));

    return listed.map((member) => {
      const { id, learner } = member;
      const isReachable = answered.has(id);
      return { server: nameOf(member), isLearner: learner, isReachable, leads: leaders.has(id) };
    });
  }

  #hosts(state: ClusterState, now: Millis): HostView[] {
    for (const name of this.#seenSince.keys()) if (!state.cells.has(name)) this.#seenSince.delete(name);
    return [...state.cells.values()].map(({ value }) => {
      const { cellId, zone, version, registeredAt, serving } = value;
      const seenSince = this.#seenSince.get(cellId) ?? now;
      this.#seenSince.set(cellId, seenSince);
      const spec = state.cellSpecs.get(cellId)?.value;
      const isCordoned = spec?.cordon !== undefined || spec?.drain !== undefined;
      const [canServe, serves] = [serving?.can === true, serving?.is === true];
      return { name: cellId, zone, canServe, serves, isCordoned, version, seenSince, registeredAt };
    });
  }

  /** Writes the record if it changed. Returns undefined on a write conflict. */
  async #keep(before: Stored | undefined, planned: Quorum, now: Millis): Promise<Stored | undefined> {
    // Parse with the schema first, so that both records have the same field order.
    if (
      before !== undefined &&
      encode('quorum', before.value) === encode('quorum', quorumSchema.parse(planned))
    )
      return before;
    const begun =
      planned.change !== undefined && before?.value.change === undefined ? planned.change : undefined;
    const puts = begun === undefined ? [] : [this.#begun(begun, now)];
    return await this.#write(before?.revision ?? 0, planned, { puts });
  }

  #begun({ kind, server, reason }: QuorumChange, now: Millis): Put {
    const [type, what] =
      kind === 'add'
        ? (['server.adding', `is being promoted to a server: ${reason}`] as const)
        : (['server.removing', `is being removed as a server: ${reason}`] as const);
    this.#options.log.info('quorum.change_begins', { kind, server, reason });
    return this.#line(type, server, what, now);
  }

  #line(type: EventType, subject: string, message: string, at: Millis, actor?: string): Put {
    const who = actor === undefined || actor === automatic ? {} : { actor };
    const event = { v: 1, type, at, subject, message, ...who } as const;
    return { key: newEventKey(at, this.#options.rng), value: encode('event', event) };
  }

  /** Writes the quorum record. Returns undefined without writing if a compared record has changed. */
  async #write(revision: number, record: Quorum, more: Partial<Mutation>): Promise<Stored | undefined> {
    const { bbs, replica } = this.#options;
    const { fence, signal } = this.#term;
    const mutation = {
      compare: [{ key: quorumKey, revision }, ...(more.compare ?? [])],
      puts: [{ key: quorumKey, value: encode('quorum', record) }, ...(more.puts ?? [])],
      deletes: more.deletes ?? [],
    };
    const [outcome] = await bbs.commit([mutation], { fence, signal });
    if (outcome?.committed !== true) return undefined;
    await replica.waitFor(outcome.revision, defaults.apiDeadlineMs, signal);
    return { value: record, revision: outcome.revision };
  }

  async #make(move: ChangeMove, change: QuorumChange, record: Stored, now: Millis): Promise<void> {
    const { members, log } = this.#options;
    const { server } = change;
    const options = { signal: this.#term.signal };
    switch (move.do) {
      case 'wait':
        return;
      case 'order':
        return await this.#order(change, record, now);
      case 'handOver':
        log.info('quorum.hands_over', { from: server, to: move.to });
        return await members.handOver(server, move.to, options);
      case 'remove':
        log.info('quorum.removes', { server, reason: change.reason });
        return await members.remove(server, { ...options, isUnreachable: move.isUnreachable });
      case 'end':
        return await this.#end(record, change, move, now);
    }
  }

  async #order(change: QuorumChange, record: Stored, now: Millis): Promise<void> {
    const { orders, log } = this.#options;
    if (now < this.#orderAt) return;
    this.#orderAt = now + orderAgainMs;

    const { server, by } = change;
    try {
      await orders.serve(server, { signal: this.#term.signal, by });
      log.info('quorum.ordered', { server });
    } catch (error) {
      if (this.#term.signal.aborted) throw error;
      const isFinal = error instanceof SkepError && !error.retryable;
      log.warn('quorum.order_failed', { server, reason: messageOf(error), isFinal });
      if (isFinal) await this.#end(record, change, { isDone: false, outcome: messageOf(error) }, now);
    }
  }

  async #end(
    { value: record, revision }: Stored,
    change: QuorumChange,
    how: { readonly isDone: boolean; readonly outcome: string },
    now: Millis,
  ): Promise<void> {
    const { kind, server, by } = change;
    this.#options.log.info('quorum.change_ended', { kind, server, ...how });
    const line = this.#line(...told(change, how), now, by);
    const isGone = kind === 'remove' && how.isDone;
    const left = isGone ? await this.#leaving(server, by, now) : { compare: [], puts: [] };
    await this.#write(revision, endedChange(record, change, how, now), {
      compare: left.compare,
      puts: [...left.puts, line],
      deletes: isGone ? [serverKey(server)] : [],
    });
  }

  /**
   * One write ends the removal and revokes the server certificates. If the leader dies before it, the next leader ends
   * the change.
   */
  async #leaving(
    server: string,
    by: string,
    now: Millis,
  ): Promise<{ readonly compare: readonly Comparison[]; readonly puts: readonly Put[] }> {
    const { certificates } = this.#options;
    if (certificates === undefined) return { compare: [], puts: [] };
    const { compare, puts, serials } = await certificates.leaving(server, { by, signal: this.#term.signal });
    if (serials.length === 0) return { compare, puts };
    const which = `${serials.length === 1 ? 'certificate' : 'certificates'} ${serials.join(', ')}`;
    const what = `${which} of ${server}: revoked for server use and rejected by etcd, but still valid for running containers until reissued`;
    return { compare, puts: [...puts, this.#line('auth.certificate', server, what, now, by)] };
  }
}

function told(
  { kind, server, reason }: QuorumChange,
  { isDone, outcome }: { readonly isDone: boolean; readonly outcome: string },
): [EventType, string, string] {
  if (!isDone) {
    const what = kind === 'add' ? 'could not become a server' : 'remains a server';
    return ['server.unchanged', server, `${what}: ${outcome}`];
  }
  return kind === 'add'
    ? ['server.added', server, `is now a server: ${reason}`]
    : ['server.removed', server, `is no longer a server: ${reason}`];
}

/** A member that never started has no name, so use its address. */
const nameOf = ({ server, peerUrls, id }: Member): string => server || peerUrls[0] || id;
