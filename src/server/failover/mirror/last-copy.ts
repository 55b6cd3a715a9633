/**
 * Seals the copy of a database that is missing from the primary. Its host then reports it for an operator to decide.
 */

import type { Volume } from '../../../model/volume.ts';
import { withoutRetired } from '../../../rules/mirror-fallback.ts';
import type { ApiContext, Call } from '../../context.ts';
import { saveFinding } from './checks.ts';
import { awaitSeal } from './exclusions.ts';
import { sealFollower } from './promotion.ts';

const sealRetryMs = 30_000;
/** A host does not report an unrecorded copy until its label is this old. */
const reportAfterMs = 60_000;

export class LastCopies {
  readonly #context: ApiContext;
  readonly #call: Call;
  /** Pending copies, keyed by follower ID. */
  readonly #pending = new Map<string, { readonly dueAt: number; readonly isSealed: boolean }>();

  constructor(context: ApiContext, call: Call) {
    this.#context = context;
    this.#call = call;
  }

  async release(volume: Volume): Promise<void> {
    const [context, call] = [this.#context, this.#call];
    const { clock, replica } = context;
    const { retired } = volume.mirror ?? volume.fallback ?? {};
    const known = retired && this.#pending.get(retired.id);
    if (retired?.isLastCopy !== true || (known && clock.monotonic() < known.dueAt)) return;

    const { id, cellId } = retired;
    const isMember =
      replica.state.cells.has(cellId) || replica.state.roster?.value.cells[cellId] !== undefined;
    if (isMember && known?.isSealed !== true) {
      this.#pending.set(id, { dueAt: clock.monotonic() + sealRetryMs, isSealed: false });
      await awaitSeal(context, call, volume, sealFollower(context, volume, retired, call.signal));
      this.#pending.set(id, { dueAt: clock.monotonic() + reportAfterMs, isSealed: true });
      return;
    }

    await saveFinding(context, call, volume, (stored) => withoutRetired(stored, id));
    this.#pending.delete(id);
  }
}
