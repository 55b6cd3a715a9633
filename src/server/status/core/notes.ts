/** Informational notes for `skep status`, which need no action. */

import { someNames } from '../../../api/status/problem.ts';
import { instanceName } from '../../../model/ids.ts';

const namedMax = 3;

interface Calm {
  /** Cells that were drained and are off. */
  readonly drainedOff: readonly { readonly cellId: string; readonly by: string; readonly reason: string }[];
  /** When the state was restored, if unknown containers still run. */
  readonly restoredAt: number | undefined;
  readonly strays: readonly UnknownContainer[];
}

interface UnknownContainer {
  readonly guid: string;
  /** Undefined for a task. */
  readonly index?: number | undefined;
  /** The restored state has an LRP of this name, so do not suggest removing it to stop one container. */
  readonly isWanted: boolean;
}

export function notesOf({ drainedOff, restoredAt, strays }: Calm): string[] {
  const notes = drainedOff.map(
    ({ cellId, by, reason }) => `${cellId} is offline, drained by ${by}${reason === '' ? '' : `: ${reason}`}`,
  );
  if (restoredAt === undefined || strays.length === 0) return notes;
  const names = strays
    .map(({ guid, index }) => (index === undefined ? guid : instanceName(guid, index)))
    .sort();
  const time = new Date(restoredAt).toISOString().slice(11, 16);
  const still = `unknown containers still running: ${strays.length} (${someNames(names)})`;
  return [...notes, [`restored at ${time} UTC`, still, ...endsOf(strays)].join('; ')];
}

function endsOf(strays: readonly UnknownContainer[]): string[] {
  const unwanted = strays.filter(({ index, isWanted }) => index !== undefined && !isWanted);
  const guids = [...new Set(unwanted.map(({ guid }) => guid))].sort();
  const names = guids.length > namedMax ? 'NAME' : guids.join(' ');
  const whose = unwanted.length === strays.length ? 'them' : `${unwanted.length} of them`;
  return [
    ...(guids.length === 0 ? [] : [`run 'skep rm ${names}' to stop ${whose}`]),
    ...(strays.some(({ isWanted }) => isWanted)
      ? ['containers belonging to existing services will stop once replaced']
      : []),
  ];
}
