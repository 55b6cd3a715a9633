/** Runs this host's side of automatic failover, as the home of some volumes and the standby of others. */

import type { StandbyAnswer, StandbyAsk } from '../../api/failover/protocol.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { type Clock, pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { type Rng, randomName } from '../../base/core/rng.ts';
import type { Log } from '../../base/log.ts';
import type { CellPresence } from '../../model/cell.ts';
import { maySendGrant, renewEveryMs } from '../../rules/failover.ts';
import { limit } from '../limit.ts';
import type { Links } from '../links/links.ts';
import { Fence } from './fence.ts';
import { HomeRole } from './home-role.ts';
import { PeerLink } from './peer-link.ts';
import { type FailoverPorts, fencedInstances, type GuardedInstance, type SavedFailover } from './ports.ts';
import { StandbyRole } from './standby-role.ts';

export interface GuardOptions {
  readonly ports: FailoverPorts;
  readonly cellId: string;
  readonly links: Pick<Links, 'request'>;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
  volumes(): readonly AssignedVolume[];
  /** Everything that is running or starting. Undefined until the engine has listed its containers. */
  instances(): GuardedInstance[] | undefined;
  readonly kill: (instanceGuids: readonly string[]) => void;
  onPresenceChange(): void;
}

const rebootNotice = { timeoutMs: 10_000, retryMs: 200 };

export class FailoverGuard {
  readonly fence: Fence;
  readonly #options: GuardOptions;
  readonly #keys: SavedFailover['keys'];
  readonly #run: string;
  readonly #peers: PeerLink;
  readonly #home: HomeRole;
  readonly #standby: StandbyRole;
  readonly #fenceTurn = limit(1);
  #instances: GuardedInstance[];
  /** The state saved on disk. Only this state is reported to other hosts. */
  #durable: SavedFailover | undefined;
  /** A write that is in progress or has failed, and so may be on disk instead. */
  #unconfirmed: SavedFailover | undefined;
  #saving: Promise<void> | undefined;
  #isTicking = false;
  #isAskingQuorum = false;
  #isRebooting = false;

  constructor(options: GuardOptions, saved: SavedFailover | undefined) {
    const { ports, cellId, clock, rng, log, kill } = options;
    this.#options = options;
    this.#durable = saved;
    this.#keys = saved?.keys ?? ports.createKeys();
    this.#instances = saved?.instances ?? [];

    this.#run = randomName(rng, 16);
    this.#peers = new PeerLink(ports, cellId, this.#keys.privateKey);
    this.#home = new HomeRole(saved?.homes ?? []);
    this.#standby = new StandbyRole(saved ?? { standbys: [], consents: [] }, clock, ports);
    this.fence = new Fence(ports, log, kill);
  }

  get presence(): CellPresence['failover'] {
    if (this.#durable === undefined || !this.#options.ports.canFence()) return undefined;

    const { homes, instances, consents } = this.#durable;
    const blocked = homes.flatMap(({ pair, isBlocked }) => (isBlocked ? pair.id : []));
    const unpermitted = fencedInstances({ homes: homes.filter(({ isBlocked }) => !isBlocked), instances });
    const fenced = [...new Set(unpermitted.flatMap(({ sets }) => sets))];
    return { publicKey: this.#keys.publicKey, consents, fenced, ...(blocked.length > 0 && { blocked }) };
  }

  /** The pairs in which this host is the home, and their containers as Docker last listed them. */
  get guarded(): Pick<SavedFailover, 'homes' | 'instances'> {
    return { homes: this.#home.saved, instances: this.#instances };
  }

  /** Fences the pairs' containers and blocks their restart. Throws if that cannot be saved. */
  async block(pairIds: readonly string[]): Promise<{ isSaved: boolean; isFenced: boolean }> {
    this.#home.block(pairIds);
    const isFenced = await this.#applyFence();

    await this.#saving;
    await this.#save();
    const isSaved = pairIds.every((id) =>
      this.#durable?.homes.some((one) => one.pair.id === id && one.isBlocked),
    );
    return { isSaved, isFenced };
  }

  /** Starts the timer, which stops automatically once this host has no volume with failover. */
  wake(): void {
    if (!this.#isTicking) void this.#keepTicking();
  }

  mayStartOn(setId: string): boolean {
    return this.#home.mayStartOn(setId, this.#options.clock.monotonic());
  }

  recordSync(setIds: readonly string[], isInUse: (setId: string) => boolean): void {
    const listed = this.#options
      .volumes()
      .flatMap(({ sets, spares }) => [...sets.map(({ id }) => id), ...spares]);
    this.#standby.recordSync(setIds, (id) => listed.includes(id) || isInUse(id));
    this.#saveInBackground();
  }

  async answerLeader(ask: StandbyAsk): Promise<StandbyAnswer> {
    const pairIds = ask.copies.map(({ pairId }) => pairId);
    if (ask.silentMs !== undefined) this.#standby.recordSilence(pairIds, ask.attempt);

    const verdict = this.#standby.verdictOn(ask);
    if (verdict !== 'ready') return verdict;

    if (ask.silentMs === undefined) {
      const home = this.#standby.pair(pairIds[0] ?? '')?.home;
      return home && (await this.#options.ports.probe(home.address)) ? 'ready' : 'unprobed';
    }

    this.#standby.recordConsent(pairIds);
    await this.#saving;
    await this.#save();
    return 'ready';
  }

  /** Tells the standby hosts to wait for this host instead of taking over, and repeats that until they acknowledge it. */
  async announceReboot(): Promise<void> {
    const { clock, log, signal } = this.#options;
    const startedAt = clock.monotonic();
    const waiting = () => this.#home.standbysSilentSince(startedAt);
    this.#isRebooting = true;

    while (waiting().length > 0 && clock.monotonic() - startedAt < rebootNotice.timeoutMs) {
      this.#requestPermits();
      if (!(await pause(clock, rebootNotice.retryMs, signal))) break;
    }
    if (waiting().length > 0) log.warn('failover.reboot_not_acknowledged', { hosts: waiting().join(', ') });
  }

  async #keepTicking(): Promise<void> {
    const { clock, log, signal } = this.#options;
    this.#isTicking = true;

    for (let waitMs = 0; this.#hasWork() && (await pause(clock, waitMs, signal)); waitMs = renewEveryMs) {
      await this.#enforcePermits();
      try {
        this.#contactOthers();
      } catch (error) {
        log.warn('failover.not_renewed', { reason: messageOf(error) });
      }
    }
    this.#isTicking = false;
  }

  #hasWork(): boolean {
    const isAssigned = this.#options.volumes().some(({ failover }) => failover !== undefined);
    const saved = [this.#durable?.homes ?? [], this.#durable?.standbys ?? []].flat();
    return isAssigned || this.#pairs.length > 0 || saved.length > 0 || !this.fence.isOpen;
  }

  get #pairs() {
    return [...this.#home.saved.map(({ pair }) => pair), ...this.#standby.pairs];
  }

  /** Enforces the permits without waiting for the disk or Docker. */
  async #enforcePermits(): Promise<void> {
    const { ports, clock } = this.#options;
    const guarded = new Set(this.#home.saved.map(({ pair }) => pair.data));
    const current = this.#options.instances()?.filter(({ sets }) => sets.some((set) => guarded.has(set)));
    this.#instances = current ?? this.#instances;
    if (current !== undefined) this.#home.forgetStopped(current);

    this.#home.countAttempt(clock.monotonic());
    if (ports.takeLiftRequest()) this.#home.liftFences();
    await this.#applyFence();

    this.#saveInBackground();
  }

  /** One at a time, so that an older fence never replaces a newer one. It also finishes during a shutdown. */
  #applyFence(): Promise<boolean> {
    return this.#fenceTurn.run(
      () => this.fence.apply(fencedInstances(this.#state)),
      new AbortController().signal,
    );
  }

  #saveInBackground(): void {
    const { log } = this.#options;
    if (this.#saving === undefined)
      this.#save().catch((error: unknown) => log.warn('failover.not_saved', { reason: messageOf(error) }));
  }

  #contactOthers(): void {
    const { ports, clock } = this.#options;
    const held = this.#pairs.map(({ id }) => id).sort();
    const assigned = this.#options.volumes().flatMap(({ failover }) => failover?.pairId ?? []);
    const hasChanged = held.join() !== assigned.sort().join();
    if (!this.#isAskingQuorum && (hasChanged || this.#home.needsQuorum(clock.monotonic())))
      void this.#askQuorum();

    ports.listen((datagram) => this.#receive(datagram));
    this.#requestPermits();
    for (const pair of this.#standby.unheardPairs()) this.#peers.send(pair, { kind: 'hello' });
  }

  #requestPermits(): void {
    const armed = new Set(this.#durable?.homes.flatMap(({ pair, isArmed }) => (isArmed ? pair.id : [])));
    const stamp = { run: this.#run, sentAt: this.#options.clock.monotonic(), isRebooting: this.#isRebooting };
    for (const { pair } of this.#home.saved)
      this.#peers.send(pair, { kind: 'request', ...stamp, isArmed: armed.has(pair.id) });
  }

  #receive(datagram: string): void {
    const received = this.#peers.read(datagram, (id) => this.#home.pair(id) ?? this.#standby.pair(id));
    if (received === undefined) return;

    const { pair, message } = received;
    if (message.kind === 'grant' && message.run === this.#run)
      this.#home.acceptStandbyGrant(pair.id, message.sentAt, this.#options.clock.monotonic());
    if (message.kind !== 'request' || !this.#standby.grant(pair.id, message)) return;

    const onDisk = [this.#durable, this.#unconfirmed ?? this.#durable];
    if (onDisk.every((state) => maySendGrant(state?.progress?.watches[pair.id], message.isRebooting)))
      this.#peers.send(pair, { kind: 'grant', run: message.run, sentAt: message.sentAt });
    else this.#saveInBackground();
  }

  /** Pairs change only here, one request at a time, so a stale server cannot lift a fence. */
  async #askQuorum(): Promise<void> {
    const { cellId, links, clock, log, signal } = this.#options;
    const sentAt = clock.monotonic();
    this.#isAskingQuorum = true;

    try {
      for (const { pair, verdict } of await links.request('renewPairs', { pairs: this.#pairs }, { signal })) {
        if (pair.home.cellId === cellId) this.#home.acceptVerdict(pair, verdict, sentAt, clock.monotonic());
        else this.#standby.acceptVerdict(pair, verdict);
      }
    } catch (error) {
      log.debug('failover.no_quorum', { reason: messageOf(error) });
    }
    this.#isAskingQuorum = false;
  }

  get #state(): SavedFailover {
    return { keys: this.#keys, homes: this.#home.saved, ...this.#standby.saved, instances: this.#instances };
  }

  /** Saves the state, or joins a write that is already in progress. */
  #save(): Promise<void> {
    this.#saving ??= this.#write(this.#state).finally(() => (this.#saving = undefined));
    return this.#saving;
  }

  async #write(state: SavedFailover): Promise<void> {
    if (this.#unconfirmed === undefined && JSON.stringify(state) === JSON.stringify(this.#durable)) return;

    this.#unconfirmed = state;
    await this.#options.ports.save(state);

    const before = JSON.stringify(this.presence);
    this.#durable = state;
    this.#unconfirmed = undefined;
    if (JSON.stringify(this.presence) !== before) this.#options.onPresenceChange();
  }
}
