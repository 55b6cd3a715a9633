/** Lists other data that a volume's services keep on its home cell. That data stays behind when the volume moves. */

import { placeText } from '../../model/data-places.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { isSameVolume, volumesOf, volumeText } from '../../model/volume-use.ts';
import { movingWith } from '../../store/core/move-groups.ts';
import { lrpsMounting } from '../../store/core/volumes.ts';
import { type ApiContext, currentState, type Handler } from '../context.ts';
import { directoriesOf, surveyFiles } from '../mounts/container-files.ts';
import { placesOnCells } from '../mounts/data-places.ts';
import { keptPlaces } from '../mounts/kept-places.ts';
import { existingVolume } from './lookup.ts';

const listDataBeside: Handler<'listDataBeside'> = async (context, { params, query }, { signal }) => {
  const state = await currentState(context, signal);
  const volumes = movingWith(state, existingVolume(state, params), query.alone);
  const [{ home }] = volumes;
  return home === undefined ? { rows: [] } : { home, rows: await dataBeside(context, volumes, home, signal) };
};

export async function dataBeside(
  context: ApiContext,
  volumes: readonly Volume[],
  home: CellId,
  signal: AbortSignal,
) {
  const { state } = context.replica;
  const ofLrps = lrpsMounting(state, volumes).map(async (lrp) => {
    const follows = (index: number): boolean =>
      volumesOf(lrp, { index, cellId: home }).some((use) =>
        volumes.some((volume) => isSameVolume(volume, use)),
      );
    const indexes = [...(state.actual.get(lrp.guid)?.keys() ?? [0])].filter(follows);
    const { files } = await surveyFiles(
      context,
      indexes.map((index) => ({ guid: lrp.guid, index })),
      { signal },
    );
    const ofFiles = files.flatMap(directoriesOf).map((path) => ({
      text: `${lrp.guid} will start without its data in ${path}, which stays on ${home}`,
      expires: true,
    }));
    const ofPlaces = [...placesOnCells(state, lrp), ...(await keptPlaces(context, lrp, signal))]
      .filter(({ cellId, index }) => cellId === home && follows(index))
      .map((place) => ({
        text: `${lrp.guid} will start without its data in ${placeText(place)}, which stays on ${home}`,
        expires: place.kind === 'image',
      }));
    return [...ofPlaces, ...ofFiles];
  });
  const ofBackups = volumes
    .filter(({ backup }) => backup?.localTo === home)
    .map((volume) => ({
      text: `the backups of ${volumeText(volume)} stay on ${home}, so future backups require a new target: skep volume backup-config ${volumeText(volume)} --to TARGET`,
      expires: false,
    }));
  const rows = [...(await Promise.all(ofLrps)).flat(), ...ofBackups];
  return [...new Map(rows.map((row) => [row.text, row])).values()];
}

export const besideHandlers = { listDataBeside };
