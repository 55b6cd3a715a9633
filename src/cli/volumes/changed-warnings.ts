/** What `skep volume get --changed` says about the files that it downloads. */

import { type ChangeSummary, filesMax } from '../../api/volumes/restore-points.ts';
import { plural } from '../../base/core/text.ts';
import type { Tally } from '../copy/progress.ts';

export function warnAboutChanges(
  tally: Tally,
  copy: string,
  { emptyFiles, isTruncated, comparisonError }: ChangeSummary,
): void {
  const empty = emptyFiles === 0 ? '' : ` (found ${plural(emptyFiles, 'empty file')})`;
  tally.warn(
    `a power failure may have truncated recently written files${empty}. Check them before you replace any active data`,
  );

  if (isTruncated)
    tally.lacks(`only the first ${filesMax} changes were downloaded. Download one subdirectory at a time`);
  if (comparisonError !== undefined)
    tally.lacks(
      `some changes may be missing, because ${copy} could not be compared with the active data: ${comparisonError}`,
    );
}
