/** Asks the hosts that run a service for the `VOLUME`s of its images, including those of its sidecars. */

import type { HeldImage } from '../../api/images/image-shapes.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { pathIn, plainDirectory } from '../../model/image-data.ts';
import { imageToRun, isExact } from '../../model/image-name.ts';
import type { Sidecar } from '../../model/sidecar.ts';
import { unmounted } from '../../model/volume-use.ts';
import type { ApiContext } from '../context.ts';
import { askable, firstAnswerMs, runningInstances } from '../images/images.ts';

export interface UnmountedVolumes {
  /** The `VOLUME`s without a mount, formatted by `pathIn`. */
  readonly directories: string[];
  /** The hosts that run an image whose `VOLUME`s could not be determined. */
  readonly uncheckedHosts: CellId[];
}

export async function unmountedVolumes(
  context: ApiContext,
  lrp: DesiredLrp,
  signal: AbortSignal,
): Promise<UnmountedVolumes> {
  const containers = runningInstances(context.replica.state, lrp).flatMap(({ cellId, definition }) => {
    const sidecars = (definition.sidecars ?? []).filter(({ completes }) => completes !== 'must');
    return [undefined, ...sidecars].map((sidecar) => ({
      cellId,
      sidecar,
      image: imageToRun(sidecar ?? definition),
    }));
  });

  const result: UnmountedVolumes = { directories: [], uncheckedHosts: [] };
  const inspect = async (cellId: CellId, image: string, sidecar: Sidecar | undefined): Promise<void> => {
    const answer = await askAbout(context, cellId, image, signal);
    if (answer === undefined) result.uncheckedHosts.push(cellId);

    const paths = unmounted((answer?.held?.volumes ?? []).map(plainDirectory), sidecar ?? lrp);
    result.directories.push(...paths.map((path) => pathIn({ sidecar: sidecar?.name, path })));
  };
  await Promise.all(containers.map(({ cellId, image, sidecar }) => inspect(cellId, image, sidecar)));
  return { ...result, uncheckedHosts: [...new Set(result.uncheckedHosts)].sort() };
}

/** Undefined if the host does not respond, and no other host is certain to have the same image. */
async function askAbout(
  context: ApiContext,
  cellId: CellId,
  image: string,
  signal: AbortSignal,
): Promise<{ readonly held: HeldImage | undefined } | undefined> {
  const others = isExact(image) ? askable(context, context.replica.state) : [];

  for (const hosts of [[cellId], [...new Set([cellId, ...others])]]) {
    const answers = await context.images.held(hosts, image, signal, firstAnswerMs);
    const held = [...answers.values()].find((one) => one !== undefined);
    if (held !== undefined || answers.has(cellId)) return { held };
  }
  return undefined;
}
