/** Recovery options for a volume whose data is unreachable. */
import type { Way } from '../../base/core/advice.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { outdatedFollower, pairedFollower } from '../../model/volume-mirror.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from './state.ts';
import { linkedVolumes, volumeOf } from './volumes.ts';

/**
 * Returns the options that are currently available, safest first.
 *
 * @param whenText formats a copy's age, such as `4 min ago`
 */
export function waysWithoutHome(
  state: ClusterState,
  volume: Volume,
  whenText: (at: number) => string,
): Way[] {
  const name = volumeText(volume);
  const ways: Way[] = [{ text: `bring host ${volume.home} back` }];

  // Every other option would discard the mirror.
  const paired = pairedFollower(volume.mirror);
  const former = volume.sets.some(({ kind }) => kind === 'standby') ? undefined : volume.fallback?.retired;
  const mirrorHost = (paired ?? outdatedFollower(volume.mirror) ?? former)?.cellId;
  if (mirrorHost !== undefined && state.cells.has(mirrorHost)) {
    const text = paired
      ? `let it fail over to its mirror on ${mirrorHost}`
      : 'wait a minute for Skep to offer its outdated mirror for a manual failover';
    return [...ways, { text }];
  }
  if (mirrorHost !== undefined && state.roster?.value.cells[mirrorHost] !== undefined)
    ways.push({ text: `reconnect host ${mirrorHost}, which has its mirror` });

  const copy = volume.sets.findLast(({ kind }) => kind === 'standby');
  const holder = copy && state.cells.get(copy.cellId)?.value;
  if (copy && holder && !holder.volumeDisk?.missing?.includes(copy.id))
    ways.push({
      text: `fail over to the ${copy.damage ? 'damaged ' : ''}copy on ${copy.cellId} from ${whenText(copy.at)}`,
      command: ['volume', 'takeover', name],
      loses: copy.damage ? 'any or all of its data' : `the writes since ${whenText(copy.at)}`,
    });
  else if (copy && !holder && copy.cellId !== volume.home)
    ways.push({ text: `reconnect host ${copy.cellId}, which has a copy from ${whenText(copy.at)}` });
  const cell = restoringCell(state, volume);
  const last = volume.backup?.last;
  // `isNew` means that the first backup has yet to create the repository.
  if (cell !== undefined && volume.backup?.isNew !== true)
    ways.push({
      text: 'restore a backup',
      command: ['volume', 'restore', name, ...(cell === volume.home ? [] : ['--host', cell])],
      loses: `data written since the backup${last === undefined ? '' : ` from ${whenText(last.at)}`}`,
    });
  const command = ['volume', 'rm', '--lost', name];
  return [...ways, { text: 'discard its data and start empty', command, loses: 'all its data' }];
}

/** Returns undefined if the volume has no backups or no cell can reach them. */
function restoringCell(state: ClusterState, volume: Volume): CellId | undefined {
  const { backup, home } = volume;
  const isPresent = (cell: CellId | undefined): boolean => cell !== undefined && state.cells.has(cell);
  if (backup === undefined) return undefined;
  if (backup.localTo !== undefined) return [backup.localTo].find(isPresent);
  if (isPresent(home)) return home;
  const beside = linkedVolumes(state, [volume]).map((id) => volumeOf(state, id)?.home);
  return beside.find(isPresent) ?? cellForData(state, volume);
}

/**
 * Prefers the cell with the application's other volumes, because an LRP may mount them together. Otherwise picks the
 * one with the most free space.
 */
export function cellForData(state: ClusterState, { domain }: Volume): CellId | undefined {
  const homes = new Set(
    [...state.volumes.all.values()].flatMap(({ value }) => (value.domain === domain ? [value.home] : [])),
  );
  const [best] = [...state.cells.values()]
    .map(({ value }) => value)
    .filter(({ cellId, engine, requiredTags, rootless }) => {
      const { cordon, drain } = state.cellSpecs.get(cellId)?.value ?? {};
      const isOpen = engine.ok && (cordon ?? drain ?? rootless) === undefined;
      return isOpen && (homes.has(cellId) || requiredTags.length === 0);
    })
    .sort(
      (a, b) =>
        Number(homes.has(b.cellId)) - Number(homes.has(a.cellId)) ||
        (b.volumeDisk?.freeMb ?? 0) - (a.volumeDisk?.freeMb ?? 0),
    );
  return best?.cellId;
}
