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
  // There is no --snapshot that it would negate.
  option.negate = false;
  return option;
}

/** The part of the request. It is empty without the flag, because older servers refuse the field. */
export const waiverOf = ({ noSnapshot }: SnapshotFlag) => (noSnapshot === true ? { noSnapshot } : {});

/** Throws if the error is an older server's refusal of the field. */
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
