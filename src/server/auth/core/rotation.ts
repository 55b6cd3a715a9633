/**
 * The steps of a live CA rotation, and which hosts each step waits for. Each step is one transaction, so any server can
 * resume after a crash.
 */
import { SkepError } from '../../../base/core/errors.ts';
import type { CaKeys, CaSet, Trust, TrustPhase } from '../../../model/auth.ts';

export interface CaPair {
  readonly cluster: CaKeys;
  readonly store: CaKeys;
}

/** What one step writes: the CAs with their keys, and the trust record that every server watches. */
export interface TrustStep {
  readonly authorities: CaSet;
  readonly trust: Trust;
}

export interface Asked {
  readonly by: string;
  /** The current time, in ms since 1970. */
  readonly now: number;
}

export const epochOf = (authorities: Pick<CaSet, 'trust'>): number => authorities.trust ?? 0;

/** All valid CAs as PEM. The one that signs comes first. */
export function trustedText(authorities: CaSet, which: 'cluster' | 'store'): string {
  const { other } = authorities;
  const second = other === undefined ? '' : other[which].certificate;
  return authorities[which].certificate + second;
}

/** Adds new CAs alongside the old ones. Throws `ResourceConflict` if a rotation is already in progress. */
export function beginRotation(
  authorities: CaSet,
  trust: Trust | undefined,
  fresh: CaPair,
  { by, now }: Asked,
): TrustStep {
  if (trust !== undefined && trust.phase !== 'steady') {
    throw new SkepError('ResourceConflict', `a CA rotation is already in progress (phase: ${trust.phase})`, {
      hint: "check the rotation's progress with 'skep cert rotate-ca status', then finish or cancel the rotation",
    });
  }
  const epoch = epochOf(authorities) + 1;
  return {
    authorities: { ...authorities, trust: epoch, other: fresh, otherIsOlder: false },
    trust: { v: 1, epoch, phase: 'spread', isBack: false, startedAt: now, startedBy: by, at: now },
  };
}

/** Switches signing to the new CAs, while the old ones stay valid. Returns undefined if this is not the next step. */
export function beginReissue(authorities: CaSet, trust: Trust, now: number): TrustStep | undefined {
  if (trust.phase !== 'spread' || authorities.other === undefined) return undefined;
  return swap(authorities, trust, { phase: 'reissue', otherIsOlder: true, isBack: false }, now);
}

/** Stops trusting the non-signing CAs. Returns undefined if this is not the next step. */
export function beginRetire(authorities: CaSet, trust: Trust, now: number): TrustStep | undefined {
  if (trust.phase !== 'reissue') return undefined;
  return dropOther(authorities, trust, now);
}

/**
 * Rolls back to the old CAs. If the new ones have signed nothing yet, this is done at once. Otherwise the old
 * ones sign everything again, and `finish` removes the new ones. Throws `ResourceConflict` when there is nothing to
 * cancel.
 */
export function abortRotation(authorities: CaSet, trust: Trust | undefined, now: number): TrustStep {
  const { other } = authorities;
  if (trust === undefined || other === undefined || trust.isBack) {
    const why =
      trust?.isBack === true ? 'the CA rotation is already being cancelled' : 'no CA rotation is in progress';
    throw new SkepError('ResourceConflict', why, {
      hint: "check the current phase with 'skep cert rotate-ca status'",
    });
  }
  if (trust.phase === 'spread') return dropOther(authorities, { ...trust, isBack: true }, now);
  return swap(authorities, trust, { phase: 'reissue', otherIsOlder: false, isBack: true }, now);
}

/** Ends the rotation once every server has dropped the retired CAs. Returns undefined if this is not the next step. */
export function endRotation(trust: Trust, now: number): Trust | undefined {
  return trust.phase === 'retire' ? { ...trust, phase: 'steady', at: now } : undefined;
}

function swap(
  authorities: CaSet,
  trust: Trust,
  {
    phase,
    otherIsOlder,
    isBack,
  }: { readonly phase: TrustPhase; readonly otherIsOlder: boolean; readonly isBack: boolean },
  now: number,
): TrustStep {
  const { cluster, store } = authorities;
  const other = authorities.other ?? { cluster, store };
  const epoch = epochOf(authorities) + 1;
  return {
    authorities: {
      ...authorities,
      cluster: other.cluster,
      store: other.store,
      other: { cluster, store },
      otherIsOlder,
      trust: epoch,
    },
    trust: { ...trust, epoch, phase, isBack, at: now },
  };
}

function dropOther(authorities: CaSet, trust: Trust, now: number): TrustStep {
  const { other: _other, otherIsOlder: _older, ...rest } = authorities;
  const epoch = epochOf(authorities) + 1;
  return {
    authorities: { ...rest, trust: epoch },
    trust: { ...trust, epoch, phase: 'retire', at: now },
  };
}

/** A host that takes part in the rotation. */
export interface TrustHost {
  readonly name: string;
  readonly isServer: boolean;
  /** Whether the cell is up. The rotation always waits for servers. */
  readonly isAlive: boolean;
  /** The last trust epoch that the host confirmed, or 0. */
  readonly epoch: number;
}

/**
 * The hosts that a step waits for: live cells, and all servers, because a server with outdated trust could not talk to
 * its etcd peers. A cell that is down catches up when it returns, since servers accept its old certificate until the
 * rotation ends.
 */
export const lacking = (hosts: readonly TrustHost[], epoch: number): readonly TrustHost[] =>
  hosts.filter((host) => (host.isServer || host.isAlive) && host.epoch < epoch);

/** Cells that are down and have not confirmed. They must rejoin once the old CAs are removed. */
export const left = (hosts: readonly TrustHost[], epoch: number): readonly TrustHost[] =>
  hosts.filter((host) => !host.isServer && !host.isAlive && host.epoch < epoch);

export type NextStep = 'wait' | 'reissue' | 'finish' | 'end' | 'nothing';

/** The next step. An operator must start `finish`. */
export function nextStep(trust: Trust | undefined, hosts: readonly TrustHost[]): NextStep {
  if (trust === undefined || trust.phase === 'steady') return 'nothing';
  if (trust.phase === 'retire') {
    return lacking(
      hosts.filter(({ isServer }) => isServer),
      trust.epoch,
    ).length > 0
      ? 'wait'
      : 'end';
  }
  if (lacking(hosts, trust.epoch).length > 0) return 'wait';
  return trust.phase === 'spread' ? 'reissue' : 'finish';
}
