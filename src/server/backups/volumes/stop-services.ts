/** Stops the services that an application restore replaces, so that their newer versions never see the older data. */
import { SkepError } from '../../../base/core/errors.ts';
import { someOf } from '../../../base/core/text.ts';
import { spanOf } from '../../../base/core/words.ts';
import { defaults } from '../../../model/defaults.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { stopTimeMs } from '../../../model/sidecar-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { Call } from '../../context.ts';
import { until } from '../../volumes/lease.ts';
import { removeLrp, updateLrp } from '../../workloads/lrps.ts';

export async function stopServices(
  job: Parameters<typeof until>[0] & { readonly call: Call },
  guids: readonly ProcessGuid[],
): Promise<void> {
  const { context, call } = job;
  const lrps = guids.flatMap((guid) => context.replica.state.desired.get(guid)?.value ?? []);
  if (lrps.length === 0) return;

  job.progress(`stopping ${someOf(guids, 3)}`);
  for (const { guid, everyCell } of lrps.filter(({ removedAt }) => removedAt === undefined)) {
    // A global service has no instance count. The deployment creates it again.
    if (everyCell) await removeLrp(context, { params: { guid }, query: {} }, call);
    else await updateLrp(context, { params: { guid }, query: {}, body: { instances: 0 } }, call);
  }

  const isRunning = ({ actual, cells }: ClusterState, guid: ProcessGuid): boolean =>
    [...(actual.get(guid)?.values() ?? [])]
      .flatMap(({ ordinary, evacuating }) => [ordinary, evacuating])
      .some((record) => record?.value.cellId !== undefined && cells.has(record.value.cellId));
  const waitMs = defaults.stopDeadlineMs + Math.max(...lrps.map(stopTimeMs));
  if (await until(job, waitMs, (state) => !guids.some((guid) => isRunning(state, guid)))) return;

  const guid = guids.find((guid) => isRunning(context.replica.state, guid));
  throw new SkepError('Timeout', `${guid} did not stop within ${spanOf(waitMs)}`, {
    hint: `see: skep why ${guid}`,
  });
}
