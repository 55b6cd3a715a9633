/** Asks the cells where the containers of an LRP keep data outside its volumes. */
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { unmounted } from '../../model/volume-use.ts';
import type { ApiContext } from '../context.ts';
import { ImageDesk, runningImages } from '../images.ts';

/** The data in a `VOLUME` of the image goes with the container, unless a mount is there. Only an operator may decide that. */
export async function foldersWithData(
  context: ApiContext,
  lrp: DesiredLrp,
  signal: AbortSignal,
): Promise<string[]> {
  const desk = new ImageDesk(context);
  const running = runningImages(context.replica.state, lrp);
  const answers = await Promise.all(running.map(([cellId, image]) => desk.held([cellId], image, signal)));
  const images = answers.flatMap((held) => [...held.values()].flatMap((image) => image ?? []));
  if (running.length > 0 && images.length === 0) {
    throw new SkepError('Unavailable', 'no cell said whether its containers hold data');
  }
  return unmounted([...new Set(images.flatMap(({ volumes }) => volumes))], lrp);
}
