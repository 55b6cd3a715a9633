/** Reports the files that exist only in a copy, before a command deletes it. */
import { checkTimeoutMs } from '../../api/volumes/copy-checks.ts';
import { comparisonLines, notComparedText } from '../../api/volumes/copy-comparison.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { VolumeId } from '../../model/volume-use.ts';
import type { Cli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';

/** Prints separately from the prompt, so that the result also appears with --yes. */
export async function printComparison(cli: Cli, params: VolumeId, set: string, name: string): Promise<void> {
  try {
    const comparison = await whileServerResponds(
      cli,
      `Comparing ${name} with the active data`,
      ({ signal }) =>
        cli.client.call(
          'compareVolumeCopy',
          { params, query: { set } },
          { signal, deadlineMs: checkTimeoutMs },
        ),
    );
    for (const line of comparisonLines(name, comparison)) cli.warn(line);
  } catch (error) {
    cli.signal.throwIfAborted();
    cli.warn(notComparedText(name, messageOf(error)));
  }
}
