/** Grants permits to the homes of this host's standby copies, and decides whether it may take over from them. */
import type { StandbyAsk } from '../../api/failover/protocol.ts';
import {
  consent,
  type PairVerdict,
  readiness,
  renewEveryMs,
  type StandbyVerdict,
  type Watch,
  watchAfterRequest,
  watchAtStart,
} from '../../api/failover/rules.ts';
import type { Clock } from '../../base/clock.ts';
import type { FailoverPair } from '../../model/volume-failover.ts';
import type { SavedFailover } from './ports.ts';

const consentsMax = 256;

export class StandbyRole {
  readonly #clock: Clock;
  readonly #pairs = new Map<string, { readonly pair: FailoverPair; watch: Watch }>();
  /** When each copy's sync began, by set ID. */
  readonly #syncs = new Map<string, { readonly monotonic: number; readonly wall: number }>();
  #consents: string[];

  constructor({ standbys, consents }: Pick<SavedFailover, 'standbys' | 'consents'>, clock: Clock) {
    this.#clock = clock;
    this.#consents = consents;
    for (const pair of standbys) this.#add(pair);
  }

  get saved(): Pick<SavedFailover, 'standbys' | 'consents'> {
    const granting = [...this.#pairs.values()].filter(({ watch }) => !watch.hasConsented);
    return { standbys: granting.map(({ pair }) => pair), consents: this.#consents };
  }

  get pairs(): FailoverPair[] {
    return [...this.#pairs.values()].map(({ pair }) => pair);
  }

  pair(id: string): FailoverPair | undefined {
    return this.#pairs.get(id)?.pair;
  }

  unheardPairs(): FailoverPair[] {
    const since = this.#clock.monotonic() - 2 * renewEveryMs;
    return [...this.#pairs.values()].flatMap(({ pair, watch }) =>
      watch.isAcknowledged && watch.grantedAt > since ? [] : pair,
    );
  }

  acceptVerdict(pair: FailoverPair, verdict: PairVerdict): void {
    if (verdict === 'released' || verdict === 'replaced') this.#pairs.delete(pair.id);
    else if (!this.#pairs.has(pair.id)) this.#add(pair);
  }

  /** Returns false if the request is refused. */
  grant(pairId: string, request: Parameters<typeof watchAfterRequest>[1]): boolean {
    const entry = this.#pairs.get(pairId);
    const watch = entry && watchAfterRequest(entry.watch, request, this.#clock.monotonic());
    if (entry === undefined || watch === undefined) return false;

    entry.watch = watch;
    return true;
  }

  /** @param isKept whether an earlier copy still exists */
  recordSync(setIds: readonly string[], isKept: (setId: string) => boolean): void {
    for (const id of this.#syncs.keys()) if (!isKept(id)) this.#syncs.delete(id);

    const began = { monotonic: this.#clock.monotonic(), wall: this.#clock.now() };
    for (const id of setIds) this.#syncs.set(id, began);
  }

  /** The copies are ready only if every one of them is. */
  verdictOn({ copies, silentMs }: StandbyAsk): StandbyVerdict {
    const now = this.#clock.monotonic();
    const verdicts = copies.map(({ pairId, setId, maxLossMs }) => {
      const watch = this.#pairs.get(pairId)?.watch;
      if (watch === undefined) return 'unpaired';

      const copy = { ageMs: this.#ageOf(setId), maxLossMs };
      return silentMs === undefined ? readiness(watch, copy, now) : consent(watch, copy, silentMs, now);
    });
    return verdicts.find((verdict) => verdict !== 'ready') ?? 'ready';
  }

  /** Refuses these pairs' homes from now on. */
  recordConsent(pairIds: readonly string[]): void {
    for (const entry of pairIds.flatMap((id) => this.#pairs.get(id) ?? []))
      entry.watch = { ...entry.watch, hasConsented: true };
    this.#consents = [...new Set([...this.#consents, ...pairIds])].slice(-consentsMax);
  }

  #add(pair: FailoverPair): void {
    const watch = watchAtStart(this.#consents.includes(pair.id), this.#clock.monotonic());
    this.#pairs.set(pair.id, { pair, watch });
  }

  /** The monotonic clock stops while a host is suspended, so the wall clock can make a copy older, but never younger. */
  #ageOf(setId: string): number | undefined {
    const began = this.#syncs.get(setId);
    return began && Math.max(this.#clock.monotonic() - began.monotonic, this.#clock.now() - began.wall);
  }
}
