/**
 * Keeps a server in sync with the cluster's CAs and revocations. Every two seconds it does the following, in order:
 * 1. If the cluster's trust epoch is newer than its certificates, waits for renewal.ts to renew them.
 * 2. If revocations or CAs changed, restarts etcd with the new files, one server at a time.
 * 3. Confirms that it uses the new epoch.
 * 4. Once all hosts have confirmed, starts the next phase, which any server may do (server/auth/core/rotation.ts).
 */

import { type Clock, pause, toNextBeat } from '../base/clock.ts';
import { messageOf } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { certificateFacts } from '../base/node/x509-facts.ts';
import { x509Maker } from '../base/node/x509-maker.ts';
import type { Millis } from '../model/ids.ts';
import { advanceRotation } from '../server/auth/rotation.ts';
import { isRestartDue, revokedStoreSerials } from '../server/quorum/core/due-restarts.ts';
import type { Bbs } from '../store/bbs.ts';
import { encode } from '../store/core/codec.ts';
import { trustConfirmationPrefix } from '../store/core/keys.ts';
import type { Replica } from '../store/replica.ts';
import { refusalsDue } from './core/etcd-trust.ts';
import { runInTurn, type Voters } from './etcd-turn.ts';
import type { HostCertificates } from './host-certificates.ts';

/** This server's own etcd, and which certificates it trusts. */
export interface EtcdTrust {
  /** Whether etcd is running with the current CA and revocation files. */
  isCurrent(): boolean;
  /** Resolves once etcd responds again. */
  restart(signal: AbortSignal): Promise<void>;
  readonly voters: (signal: AbortSignal) => Promise<Voters>;
}

interface TrustKeeping {
  readonly server: string;
  readonly certificates: HostCertificates;
  readonly bbs: Bbs;
  readonly replica: Replica;
  /** Undefined with an external etcd, which the operator manages. */
  readonly etcd: EtcdTrust | undefined;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
}

/** Poll intervals. */
const lookEveryMs = { busy: 500, idle: 2_000 };
/** With two servers, each restart breaks quorum. The pause lets waiting writes finish before the next one. */
const betweenRestartsMs = 1_000;

/** Runs until the signal aborts. Logs failures, and tries again. */
export async function keepTrust(keeping: TrustKeeping, signal: AbortSignal): Promise<void> {
  const keeper = new TrustKeeper(keeping);
  const { clock, log } = keeping;
  let lastReason = '';
  while (!signal.aborted) {
    try {
      await keeper.look(signal);
      lastReason = '';
    } catch (error) {
      if (signal.aborted) return;
      const reason = messageOf(error);
      if (reason !== lastReason) log.warn('trust.waits', { reason });
      lastReason = reason;
    }
    await pause(clock, keeper.isBusy ? lookEveryMs.busy : toNextBeat(clock, lookEveryMs.idle), signal);
  }
}

class TrustKeeper {
  readonly #keeping: TrustKeeping;
  /** The trust epoch that this server has confirmed. */
  #confirmed = -1;
  /** When a revocation started waiting for its server to leave. */
  #waitsSince: Millis | undefined;

  constructor(keeping: TrustKeeping) {
    this.#keeping = keeping;
  }

  get isBusy(): boolean {
    const trust = this.#keeping.replica.state.trust?.value;
    const isChanging = trust !== undefined && (trust.phase !== 'steady' || this.#confirmed < trust.epoch);
    return isChanging || this.#waitsSince !== undefined;
  }

  /** Runs the steps that are due. Throws if one must wait, and the next poll retries. */
  async look(signal: AbortSignal): Promise<void> {
    const { certificates, replica } = this.#keeping;
    const trust = replica.state.trust?.value;
    if (trust !== undefined) {
      certificates.want(trust.epoch);
      if (certificates.trust < trust.epoch) return;
    }
    await this.#updateEtcd(trust?.epoch ?? 0, signal);
    if (trust === undefined) return;
    if (this.#confirmed !== certificates.trust) await this.#confirm(certificates.trust, signal);
    if (trust.phase === 'steady') return;
    if (await advanceRotation(this.#keeping, replica.state, this.#keeping.server, signal))
      this.#keeping.log.info('trust.advanced', { from: trust.phase });
  }

  /** The restart also ends all connections with revoked certificates. */
  async #updateEtcd(epoch: number, signal: AbortSignal): Promise<void> {
    const { certificates, clock, etcd, log, replica } = this.#keeping;
    if (etcd === undefined) return;
    const serials = revokedStoreSerials(replica.state);
    await this.#refuseRevoked();
    if (!etcd.isCurrent())
      await runInTurn(this.#keeping, etcd.voters, signal, async () => {
        log.info('trust.etcd_restarts', { epoch, refused: certificates.refusedSerials });
        await etcd.restart(signal);
        await clock.sleep(betweenRestartsMs, signal);
      });
    if (this.#waitsSince === undefined) await this.#noteSettled(serials, signal);
  }

  /**
   * Records that the revocations are applied, which `skep host rm` waits for. The next poll retries after a conflict.
   */
  async #noteSettled(settledSerials: string[], signal: AbortSignal): Promise<void> {
    const { bbs, server, replica } = this.#keeping;
    const record = replica.state.servers.get(server);
    if (record === undefined || !isRestartDue(replica.state, server)) return;
    const { key, revision, value } = record;
    const puts = [{ key, value: encode('server', { ...value, settledSerials }) }];
    await bbs.commit([{ compare: [{ key, revision }], puts }], { signal });
  }

  /** Updates etcd's revocation list. After a change, etcd needs a restart. */
  async #refuseRevoked(): Promise<void> {
    const { certificates, replica, clock } = this.#keeping;
    const { store, storeAuthority } = certificates.host;
    if (store === undefined || storeAuthority === undefined) return;
    const { revoked, quorum } = replica.state;
    if (revoked.size === 0 && this.#waitsSince === undefined) return;
    const now = clock.now();
    const { more, isWaiting } = refusalsDue({
      revoked: [...revoked.values()].map(({ value }) => value),
      change: quorum?.value.change,
      own: certificateFacts(store.certificate).serial,
      known: certificates.refusedSerials,
      waitsSince: this.#waitsSince,
      now,
    });
    this.#waitsSince = isWaiting ? (this.#waitsSince ?? now) : undefined;
    if (more.length === 0) return;
    const serials = [...certificates.refusedSerials, ...more].sort();
    certificates.refuse(serials, await x509Maker.revocationList(storeAuthority, serials, now));
  }

  async #confirm(epoch: number, signal: AbortSignal): Promise<void> {
    const { bbs, server, clock } = this.#keeping;
    const confirmation = { v: 1, name: server, epoch, at: clock.now() };
    const puts = [{ key: `${trustConfirmationPrefix}${server}`, value: JSON.stringify(confirmation) }];
    await bbs.commit([{ compare: [], puts }], { signal });
    this.#confirmed = epoch;
  }
}
