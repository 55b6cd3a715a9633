/** Offers a restore point when a data rollback has no snapshot. */

import { SkepError } from '../../../base/core/errors.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import { volumesOf } from '../../../model/volume-use.ts';
import { historyOf } from '../../../store/core/definitions.ts';
import { pointOffer } from '../../../wording/volumes/undo-text.ts';
import type { ApiContext } from '../../context.ts';
import { listPoints } from './list.ts';

/**
 * Returns the refusal with a hint that names the last point before the update, or unchanged if there is none.
 * @param wanted the version to return to. By default, any version before the latest update
 */
export async function withPointOffer(
  context: ApiContext,
  refusal: SkepError,
  { desired, wanted }: { readonly desired: DesiredLrp; readonly wanted: number | undefined },
  signal: AbortSignal,
): Promise<SkepError> {
  const { state } = context.replica;
  const { guid, domain, epoch } = desired;
  const history = historyOf(state, desired);
  const update = wanted === undefined ? history[0] : history.findLast(({ number }) => number > wanted);
  if (!state.applications.has(domain) || update === undefined || history.length === 1) return refusal;

  const mounted = volumesOf(desired, { index: 0 }).map(({ name }) => name);
  const point = (await listPoints(context, domain, signal)).points.find(
    ({ at, problem, lacks, services }) =>
      at < update.at &&
      problem === undefined &&
      !lacks.some((name) => mounted.includes(name)) &&
      services.some(
        (one) => one.guid === guid && one.epoch === epoch && (wanted ?? one.definition) === one.definition,
      ),
  );
  if (point === undefined) return refusal;

  return new SkepError(refusal.code, refusal.message, { hint: pointOffer(domain, point, update.at) });
}
