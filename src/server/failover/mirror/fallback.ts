/** Falls back to periodic copies for a database that cannot be mirrored, and manages its last follower. */

import type { PrimaryStatus } from '../../../api/mirror/protocol.ts';
import { messageOf } from '../../../base/core/errors.ts';
import type { CellId } from '../../../model/ids.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { allowsFallback, withFallback, withRetiredSettled } from '../../../rules/mirror-fallback.ts';
import { standbyCopyOf } from '../../../rules/standby.ts';
import { lrpsMounting } from '../../../store/core/volumes.ts';
import { fallbackText } from '../../../wording/mirror/text.ts';
import type { ApiContext, Call } from '../../context.ts';
import { hasSet } from '../../volumes/targets.ts';
import { askPrimary, Conditions, saveFinding } from './checks.ts';
import { whyDisqualified } from './eligibility.ts';
import { awaitSeal } from './exclusions.ts';
import { LastCopies } from './last-copy.ts';
import { otherVolumesOf, whyOneInstant } from './other-data.ts';
import { offerAfterMs, offerOutdatedFollower } from './promotion.ts';
import { isBeingDeployed } from './status.ts';

/** How long a cause must last. A deployment may be about to remove it, or be rolled back. */
export const fallbackAfterMs = { usual: 10_000, deploying: 300_000 };
const checkEveryMs = 5_000;

export class FallbackMonitor {
  readonly #context: ApiContext;
  readonly #call: Call;
  readonly #conditions: Conditions;
  readonly #lastCopies: LastCopies;
  /** By volume ID. Infinite while a check is running. */
  readonly #dueAt = new Map<string, number>();

  constructor(context: ApiContext, call: Call) {
    this.#context = context;
    this.#call = call;
    this.#conditions = new Conditions(context.clock);
    this.#lastCopies = new LastCopies(context, call);
  }

  /** Returns whether the database is disqualified and may use copies, even if it is too early to switch. */
  async fallBackIfDisqualified(volume: Volume, primary: PrimaryStatus): Promise<boolean> {
    const {
      replica: { state },
      clock,
    } = this.#context;
    const { failover, mirror } = volume;
    const others = mirror ? [] : otherVolumesOf(state, volume);
    const reason =
      failover && allowsFallback(failover)
        ? (whyDisqualified(volume, lrpsMounting(state, [volume]), primary) ??
          (await whyOneInstant(this.#context, volume, failover, others, this.#call.signal)))
        : undefined;
    const lastedMs = this.#conditions.track(
      `disqualified ${volume.id}`,
      reason !== undefined && volume.epoch,
    );
    if (reason === undefined) return false;
    if (lastedMs < fallbackAfterMs[isBeingDeployed(state, volume) ? 'deploying' : 'usual']) return true;

    const fallBack = (stored: Volume) => withFallback(stored, reason, clock.now());
    await saveFinding(this.#context, this.#call, volume, fallBack, fallbackText(reason));
    return true;
  }

  /** Runs in the background, because sealing a follower must not delay a failover to the copy. */
  checkFormerMirrors(volumes: readonly Volume[], home: CellId): void {
    const { clock, log } = this.#context;
    for (const volume of volumes.filter(({ fallback }) => fallback !== undefined)) {
      // After a return to the mirror, the wait starts again.
      this.#conditions.track(`disqualified ${volume.id}`, false);
      const isDue = clock.monotonic() >= (this.#dueAt.get(volume.id) ?? -Infinity);
      if (volume.fallback?.mirroredEpoch === undefined || !isDue) continue;

      this.#dueAt.set(volume.id, Infinity);
      this.#checkFormerMirror(volume, home)
        .catch((error: unknown) => {
          if (!this.#call.signal.aborted)
            log.warn('failover.check_failed', { volume: volumeText(volume), reason: messageOf(error) });
        })
        .finally(() => this.#dueAt.set(volume.id, clock.monotonic() + checkEveryMs));
    }
  }

  async #checkFormerMirror(volume: Volume, home: CellId): Promise<void> {
    const [context, call] = [this.#context, this.#call];
    const isLost = !hasSet(context.replica.state, { cellId: home, id: volume.data });
    const lostMs = this.#conditions.track(`lost ${volume.id}`, isLost && volume.epoch);
    await this.#lastCopies.release(volume);
    if (lostMs >= offerAfterMs) await this.#offerFollower(volume);
    if (isLost) return;

    const { outage, hasRetiredHistory } = await askPrimary(context, call, volume, home);
    await saveFinding(context, call, volume, (stored) =>
      stored.fallback
        ? withRetiredSettled({ ...stored, fallback: { ...stored.fallback, outage } }, hasRetiredHistory)
        : stored,
    );
  }

  /** The follower never replaces a standby copy. If that copy cannot take over, a person chooses between them. */
  async #offerFollower(volume: Volume): Promise<void> {
    const [context, call] = [this.#context, this.#call];
    if (standbyCopyOf(volume) === undefined && volume.fallback?.mirroredEpoch === volume.epoch)
      await awaitSeal(context, call, volume, offerOutdatedFollower(context, call, volume));
    else if (volume.failover?.obstacle !== undefined)
      await saveFinding(context, call, volume, (stored) => withRetiredSettled(stored, false));
  }
}
