/** `--no-snapshot` of `skep update`, `skep up` and `skep rollback`. */

import { SkepError } from '../../base/core/errors.ts';
import { Option } from '../command.ts';

export interface SnapshotFlag {
  readonly noSnapshot?: boolean;
}

export function noSnapshotOption(): Option {
  const option = new Option(
    '--no-snapshot',
    'skip volume snapshots; you will not be able to roll back the data',
  );
  // Treats the flag as a plain option, since there is no --snapshot for it to negate.
  option.negate = false;
  return option;
}

/** Adds the request field only if the flag is set, because older servers reject it. */
export const waiverOf = ({ noSnapshot }: SnapshotFlag) => (noSnapshot === true ? { noSnapshot } : {});

/** Throws an upgrade hint if an older server rejected the field. */
export function refuseUnknownWaiver(error: unknown): void {
  if (!(error instanceof SkepError) || error.field !== 'noSnapshot') return;
  throw new SkepError(
    'Unavailable',
    'the server is running an older Skep version that does not support --no-snapshot',
    {
      hint: 'upgrade the server: skep upgrade',
      cause: error,
    },
  );
}
