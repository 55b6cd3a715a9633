/** The permits for volumes whose active copy is on this host. */

import { type PairVerdict } from '../../api/failover/verdicts.ts';
import type { FailoverPair } from '../../model/volume-failover.ts';
import {
  mayStart,
  type Permit,
  permitAfterAttempt,
  permitAfterGrant,
  permitAtStart,
  permitMs,
  renewEveryMs,
} from '../../rules/failover.ts';
import type { GuardedInstance, SavedFailover } from './ports.ts';

type Home = Omit<SavedFailover['homes'][number], 'isFenced'> & {
  permit: Permit;
  /** When this host sent the latest request that the standby host granted. */
  acknowledgedAt?: number;
};

export class HomeRole {
  readonly #homes: Map<string, Home>;

  constructor(saved: SavedFailover['homes']) {
    this.#homes = new Map(
      saved.map(({ isFenced, ...home }) => [home.pair.id, { ...home, permit: permitAtStart(isFenced) }]),
    );
  }

  get saved(): SavedFailover['homes'] {
    return [...this.#homes.values()].map(({ permit, acknowledgedAt: _, ...home }) => ({
      ...home,
      isFenced: permit.isFenced,
    }));
  }

  pair(id: string): FailoverPair | undefined {
    return this.#homes.get(id)?.pair;
  }

  mayStartOn(setId: string, now: number): boolean {
    const allows = ({ isReplaced, isArmed, isLifted, isBlocked, permit }: Home): boolean =>
      !isReplaced && !isBlocked && (!isArmed || isLifted || mayStart(permit, now));
    return [...this.#homes.values()].filter(({ pair }) => pair.data === setId).every(allows);
  }

  /** The servers are asked only while the standby host is not responding. */
  needsQuorum(now: number): boolean {
    return [...this.#homes.values()].some(({ permit }) => permit.until - now < permitMs - 2 * renewEveryMs);
  }

  /** The standby hosts that could take over, and have granted no request that was sent after this time. */
  standbysSilentSince(time: number): string[] {
    const silent = [...this.#homes.values()].filter(
      ({ isArmed, isReplaced, acknowledgedAt = time }) => isArmed && !isReplaced && acknowledgedAt <= time,
    );
    return [...new Set(silent.map(({ pair }) => pair.standby.cellId))];
  }

  countAttempt(now: number): void {
    for (const home of this.#homes.values())
      if (home.isArmed) home.permit = permitAfterAttempt(home.permit, now);
  }

  acceptStandbyGrant(pairId: string, sentAt: number, now: number): void {
    const home = this.#homes.get(pairId);
    if (home === undefined) return;

    home.isArmed = true;
    home.acknowledgedAt = Math.max(sentAt, home.acknowledgedAt ?? sentAt);
    renew(home, sentAt, now);
  }

  acceptVerdict(pair: FailoverPair, verdict: PairVerdict, sentAt: number, now: number): void {
    // A restored store may have forgotten a handover, and no standby host has recorded it.
    const { isBlocked, isReplaced } = this.#homes.get(pair.id) ?? {};
    if (isBlocked && isReplaced) return;
    if (verdict === 'released') return void this.#homes.delete(pair.id);

    const fresh = { pair, isArmed: false, isLifted: false, isReplaced: false, permit: permitAtStart(false) };
    const home = this.#homes.get(pair.id) ?? fresh;
    this.#homes.set(pair.id, home);

    if (verdict === 'replaced') home.isReplaced = true;
    if (verdict === 'granted') renew(home, sentAt, now);
  }

  block(pairIds: readonly string[]): void {
    for (const home of this.#homes.values()) if (pairIds.includes(home.pair.id)) home.isBlocked = true;
  }

  liftFences(): void {
    for (const home of this.#homes.values()) home.isLifted = home.permit.isFenced;
  }

  /** A replaced copy stays fenced until its last container has stopped. */
  forgetStopped(instances: readonly GuardedInstance[]): void {
    for (const [id, { isReplaced, pair }] of this.#homes)
      if (isReplaced && !instances.some(({ sets }) => sets.includes(pair.data))) this.#homes.delete(id);
  }
}

function renew(home: Home, sentAt: number, now: number): void {
  home.permit = permitAfterGrant(home.permit, sentAt, now);
  home.isLifted &&= home.permit.isFenced;
}
