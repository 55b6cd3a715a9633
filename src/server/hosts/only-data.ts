/** Finds data outside volumes that exists on only one host. Removing the host does not move it. */

import type { Obstacle } from '../../api/hosts/upkeep-routes.ts';
import { andMore } from '../../base/core/text.ts';
import { placeText } from '../../model/data-places.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { hasMounts, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext } from '../context.ts';
import { directoriesOf, surveyFiles } from '../mounts/container-files.ts';
import { directoryAdvice, placesOnCells, possibleCells } from '../mounts/data-places.ts';
import { withImageData } from '../mounts/image-data.ts';
import { readRevision } from '../records/applications.ts';

export async function dataOnlyOn(
  context: ApiContext,
  host: CellId,
  signal: AbortSignal,
): Promise<Obstacle[]> {
  const { state } = context.replica;
  const lrps = [...lrpsWithData(state), ...(await servicesThatAreDown(context, signal))];
  const all = [
    ...lrps.flatMap((lrp) => dataOfLrp(state, host, lrp)),
    ...(await containerFiles(context, host, signal)),
    ...keptData(state, host),
    ...backups(state, host),
  ];
  return [...new Map(all.map((one) => [one.text, one])).values()];
}

/** Most LRPs have no data, so their instances need not be scanned. */
function lrpsWithData(state: ClusterState): DesiredLrpSpec[] {
  const withVolumes = new Set(withImageData(state).map(({ guid }) => guid));
  return [...state.desired.values()]
    .map(({ value }) => value)
    .filter((lrp) => hasMounts(lrp) || withVolumes.has(lrp.guid));
}

/** These services have no LRP, but the next `skep up` expects their data. */
async function servicesThatAreDown(context: ApiContext, signal: AbortSignal): Promise<DesiredLrpSpec[]> {
  const lrps: DesiredLrpSpec[] = [];
  for (const { value: application } of context.replica.state.applications.values()) {
    if (application.apply.kind !== 'down') continue;
    const { services } = await readRevision(context, application, application.history[0].number, signal);
    lrps.push(...services.map(({ lrp }) => lrp));
  }
  return lrps;
}

function dataOfLrp(state: ClusterState, host: CellId, lrp: DesiredLrpSpec): Obstacle[] {
  return placesOnCells(state, lrp).flatMap((place) => {
    const isHere = place.cellId === host;
    const mayBeHere = place.cellId === undefined && possibleCells(state, lrp).includes(host);
    if (!isHere && !mayBeHere) return [];
    return {
      text: `it ${isHere ? 'has' : 'may have'} data for ${lrp.guid} in ${placeText(place)}`,
      hint:
        place.kind === 'host'
          ? directoryAdvice(state, lrp.guid, host)
          : `to move the data into a named volume, run 'skep stop ${lrp.guid}', then 'skep volume kept'`,
    };
  });
}

async function containerFiles(context: ApiContext, host: CellId, signal: AbortSignal): Promise<Obstacle[]> {
  const { claimsByCell, cells } = context.replica.state;
  const stopped = (cells.get(host)?.value.instanceFiles ?? []).map((name) => {
    const [guid = '', index] = name.split('/');
    return { guid, index: Number(index) };
  });
  const instances = [...(claimsByCell.get(host)?.values() ?? []), ...stopped];
  const { files, unchecked } = await surveyFiles(context, instances, { signal, cellId: host });
  return [
    ...files.flatMap((one) =>
      directoriesOf(one).map((path) => ({
        text: `it has data for ${one.guid} in ${path}, which is not in a volume`,
        hint: `copy it with 'skep cp', or drain the host and see 'skep volume kept'`,
      })),
    ),
    ...unchecked.map(({ guid, why }) => ({
      text: `it may have data for ${guid} outside its volumes, which could not be checked: ${why}`,
      hint: `try again, or see: skep host show ${host}`,
    })),
  ];
}

function keptData(state: ClusterState, host: CellId): Obstacle[] {
  const kept = state.cells.get(host)?.value.keptData;
  if (kept === undefined) return [];
  const text = `the host has anonymous volumes left by previous containers: ${kept.newest}${andMore(kept.count - 1)}`;
  return [{ text, hint: 'convert the data to a named volume, or delete it. To list it: skep volume kept' }];
}

const backups = (state: ClusterState, host: CellId): Obstacle[] =>
  [...state.volumes.all.values()].flatMap(({ value: volume }) => {
    const { backup } = volume;
    if (backup?.localTo !== host || backup.isNew === true) return [];
    return {
      text: `it has the only backups of volume ${volumeText(volume)}, in ${backup.target}`,
      hint: `back up the volume elsewhere: skep volume backup-config ${volumeText(volume)} --to TARGET`,
    };
  });
