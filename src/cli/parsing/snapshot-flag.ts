/** `--no-snapshot` of `skep update`, `skep up` and `skep rollback`. */

import { Option } from './command.ts';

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
