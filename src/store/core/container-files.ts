/** Finds the host that has an instance's files outside its mounts. */

import type { CellPresence } from '../../model/cell.ts';
import { type CellId, instanceName } from '../../model/ids.ts';
import type { ClusterState } from './state.ts';

export const hasFilesOf = (cell: CellPresence | undefined, guid: string, index: number): boolean =>
  cell?.instanceFiles?.includes(instanceName(guid, index)) === true;

export function cellWithFiles(
  { cells }: Pick<ClusterState, 'cells'>,
  guid: string,
  index: number,
): CellId | undefined {
  for (const [cellId, { value }] of cells) if (hasFilesOf(value, guid, index)) return cellId;
  return undefined;
}
