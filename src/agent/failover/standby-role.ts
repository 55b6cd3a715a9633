/** Grants permits to the homes of this host's standby copies, and decides whether it may take over from them. */
import type { StandbyAsk } from '../../api/failover/protocol.ts';
import { type PairVerdict, type StandbyVerdict } from '../../api/failover/verdicts.ts';
import type { Clock } from '../../base/clock.ts';
import type { FailoverPair } from '../../model/volume-failover.ts';
import {
  readiness,
  renewEveryMs,
  type SavedWatch,
  standbyConsent,
  type Watch,
  watchAfterRequest,
  watchAfterSilence,
  watchAtStart,
  watchToSave,
} from '../../rules/failover.ts';
import type { PeerMessage } from './peer-link.ts';
import type { FailoverPorts, SavedFailover } from './ports.ts';

const consentsMax = 256;

type Saved = Pick<SavedFailover, 'standbys' | 'consents' | 'progress'>;
type Host = Pick<FailoverPorts, 'boot' | 'uptimeMs'>;

interface Entry {
  readonly pair: FailoverPair;
  watch: Watch;
  /** The home's agent that announced a reboot. Its earlier requests may still arrive afterwards. */
  rebootingRun?: string;
}

export class StandbyRole {
  readonly #clock: Clock;
  readonly #host: Host;
  readonly #pairs = new Map<string, Entry>();
  /** When each copy's sync began, by set ID. */
  readonly #syncs: Map<string, { readonly uptime: number; readonly wall: number }>;
  /** The previous agent's watches. A pair that it consented to returns only through a quorum read. */
  readonly #resumed: Map<string, SavedWatch>;
  #consents: string[];

  constructor({ standbys, consents, progress }: Saved, clock: Clock, host: Host) {
    this.#clock = clock;
    this.#host = host;
    this.#consents = consents;

    const resumed = progress?.boot === host.boot ? progress : undefined;
    this.#syncs = new Map(Object.entries(resumed?.syncs ?? {}));
    this.#resumed = new Map(Object.entries(resumed?.watches ?? {}));
    for (const pair of standbys) this.#add(pair);
  }

  get saved(): Saved {
    const granting = [...this.#pairs.values()].filter(({ watch }) => !watch.hasConsented);
    const progress = {
      boot: this.#host.boot,
      syncs: Object.fromEntries(this.#syncs),
      watches: Object.fromEntries([...this.#pairs].map(([id, { watch }]) => [id, watchToSave(watch)])),
    };
    return { standbys: granting.map(({ pair }) => pair), consents: this.#consents, progress };
  }

  get pairs(): FailoverPair[] {
    return [...this.#pairs.values()].map(({ pair }) => pair);
  }

  pair(id: string): FailoverPair | undefined {
    return this.#pairs.get(id)?.pair;
  }

  unheardPairs(): FailoverPair[] {
    const since = this.#host.uptimeMs() - 2 * renewEveryMs;
    return [...this.#pairs.values()].flatMap(({ pair, watch }) =>
      watch.isAcknowledged && watch.grantedAt > since ? [] : pair,
    );
  }

  acceptVerdict(pair: FailoverPair, verdict: PairVerdict): void {
    if (verdict === 'released' || verdict === 'replaced') this.#pairs.delete(pair.id);
    else if (!this.#pairs.has(pair.id)) this.#add(pair);
  }

  /** Returns false if the request is refused. */
  grant(pairId: string, { run, isArmed, isRebooting }: Extract<PeerMessage, { kind: 'request' }>): boolean {
    const entry = this.#pairs.get(pairId);
    if (entry === undefined) return false;

    if (isRebooting) entry.rebootingRun = run;
    const request = { isArmed, isRebooting: entry.rebootingRun === run };
    const watch = watchAfterRequest(entry.watch, request, this.#host.uptimeMs());
    if (watch === undefined) return false;

    entry.watch = watch;
    return true;
  }

  /** @param isKept whether an earlier copy still exists */
  recordSync(setIds: readonly string[], isKept: (setId: string) => boolean): void {
    for (const id of this.#syncs.keys()) if (!isKept(id)) this.#syncs.delete(id);

    const began = { uptime: this.#host.uptimeMs(), wall: this.#clock.now() };
    for (const id of setIds) this.#syncs.set(id, began);
  }

  recordSilence(pairIds: readonly string[], attempt: string | undefined): void {
    for (const entry of pairIds.flatMap((id) => this.#pairs.get(id) ?? []))
      entry.watch = watchAfterSilence(entry.watch, attempt, this.#host.uptimeMs());
  }

  /** The copies are ready only if every one of them is. */
  verdictOn({ copies, silentMs }: StandbyAsk): StandbyVerdict {
    const now = this.#host.uptimeMs();
    const verdicts = copies.map(({ pairId, setId, maxLossMs }) => {
      const watch = this.#pairs.get(pairId)?.watch;
      if (watch === undefined) return 'unpaired';

      const copy = { ageMs: this.#ageOf(setId), maxLossMs };
      return silentMs === undefined
        ? readiness(watch, copy, now)
        : standbyConsent(watch, copy, silentMs, now);
    });
    return verdicts.find((verdict) => verdict !== 'ready') ?? 'ready';
  }

  /** Records consent to a failover, after which these pairs' homes are refused. */
  recordConsent(pairIds: readonly string[]): void {
    for (const entry of pairIds.flatMap((id) => this.#pairs.get(id) ?? []))
      entry.watch = { ...entry.watch, hasConsented: true };
    this.#consents = [...new Set([...this.#consents, ...pairIds])].slice(-consentsMax);
  }

  #add(pair: FailoverPair): void {
    const saved = this.#resumed.get(pair.id);
    this.#resumed.delete(pair.id);

    const watch = watchAtStart(this.#consents.includes(pair.id), this.#host.uptimeMs(), saved);
    this.#pairs.set(pair.id, { pair, watch });
  }

  /** Uptime stops while a virtual machine is paused, so the wall clock can make a copy older, but never younger. */
  #ageOf(setId: string): number | undefined {
    const began = this.#syncs.get(setId);
    return began && Math.max(this.#host.uptimeMs() - began.uptime, this.#clock.now() - began.wall);
  }
}
