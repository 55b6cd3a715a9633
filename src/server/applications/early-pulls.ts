/** A host pulls new images before the plan, so that their `VOLUME` paths get volumes before the first start. */

import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { Revision } from '../../model/application-record.ts';
import type { CellId } from '../../model/ids.ts';
import { imagesToRun, imageToRun, isBuiltName, withoutDigest } from '../../model/image-name.ts';
import { originalOf } from '../../model/tool.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext } from '../context.ts';
import { pullWaitMs, sharePull, stillPulling } from '../images/early-pull.ts';
import { runningInstances } from '../images/images.ts';

export interface EarlyPulls {
  /** Sidecars get their volumes when the request is resolved, so that step must be repeated. */
  readonly hasPulledSidecar: boolean;
  /** By service GUID. */
  readonly uncheckedHosts: ReadonlyMap<string, readonly CellId[]>;
}

/**
 * Throws `Busy` while a pull is running. Refuses a service's first start if the pull fails, because a retry would
 * start it without its volumes. A failed update leaves the old version running.
 * @param pendingImages the images that a migration loads before it deploys
 */
export async function pullUnknownImages(
  context: ApiContext,
  target: Revision,
  pendingImages: readonly string[] | undefined,
  signal: AbortSignal,
): Promise<EarlyPulls> {
  const uses = newImages(context.replica.state, target).filter(
    ({ image }) => !pendingImages?.includes(image),
  );
  const pending = new Set(uses.map(({ image }) => image));
  const late = () => stillPulling(`${someOf([...pending], 3)}, to find the paths that need volumes`);
  const pullOne = async (use: (typeof uses)[number]) => {
    const outcome = await sharePull(context, use.image, use.hosts);
    pending.delete(use.image);
    return { ...use, ...outcome };
  };

  const results = await withDeadline(context.clock, pullWaitMs, signal, late, () =>
    Promise.all(uses.map(pullOne)),
  );
  const failed = results.find(({ failure, hosts }) => failure !== undefined && hosts.length === 0);
  if (failed !== undefined)
    throw new SkepError('Unavailable', `cannot pull ${withoutDigest(failed.image)}: ${failed.failure}`, {
      hint: "check the image's name. For a private registry, run 'skep registry login'; for a local image, 'skep image push'",
    });

  return {
    hasPulledSidecar: results.some(({ isSidecar, isPulled }) => isSidecar && isPulled),
    uncheckedHosts: new Map(results.flatMap(({ guid, silent }) => (silent ? [[guid, silent] as const] : []))),
  };
}

/** The images that a service does not run yet, with its current hosts. Jobs get no volumes, so they are skipped. */
function newImages(state: ClusterState, { services, digests }: Revision) {
  return services.flatMap(({ lrp }) => {
    if (lrp.completes === 'must' || originalOf(lrp) !== undefined) return [];

    const { guid, sidecars = [] } = lrp;
    const instances = runningInstances(state, lrp);
    const running = instances.flatMap(({ definition }) => imagesToRun(definition));
    const hosts = instances.map(({ cellId }) => cellId);
    return [{ ...lrp, imageDigest: digests[guid] }, ...sidecars]
      .map((container, place) => ({ container, image: imageToRun(container), isSidecar: place > 0 }))
      .filter(({ container: { pull, completes } }) => pull !== 'never' && completes !== 'must')
      .filter(({ container, image }) => !running.includes(image) && !isBuiltName(container.image))
      .map(({ image, isSidecar }) => ({ guid, image, isSidecar, hosts }));
  });
}
