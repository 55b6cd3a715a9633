/** Checks a copy just before it is activated. */

import { checkTimeoutMs, withCheck } from '../../api/volumes/copy-checks.ts';
import type { DataSet, Volume } from '../../model/volume.ts';
import { askCell } from '../ask-cell.ts';
import { whileHostIsUp } from '../away-cells.ts';
import type { ApiContext, Call } from '../context.ts';
import { changeVolumes } from './change.ts';

/** Records the result, and returns the damage if there is any. Throws if the host does not respond. */
export async function checkCopy(
  context: ApiContext,
  call: Call,
  volume: Volume,
  copy: DataSet,
): Promise<string | undefined> {
  const ask = { volumeId: volume.id, setId: copy.id, expected: copy.fingerprint };
  const check = await whileHostIsUp(context, copy.cellId, call.signal, (signal) =>
    askCell(context, copy.cellId, 'checkCopy', ask, signal, checkTimeoutMs),
  );

  if (check.damage !== copy.damage)
    await changeVolumes(context, call, [volume], { change: (stored) => withCheck(stored, copy, check) });
  return check.damage;
}
