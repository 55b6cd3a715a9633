/** Follows the volume job of `skep update --upgrade-postgres`. */

import { SkepError } from '../../base/core/errors.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import type { Cli } from '../session/cli.ts';
import { followJob } from '../volumes/follow-job.ts';

export async function followUpgrade(
  cli: Cli,
  guid: string,
  { job, ...volume }: VolumeId & { readonly job: string },
  isDetached: boolean,
): Promise<void> {
  const show = `skep volume show ${volumeText(volume)}`;
  if (isDetached) return cli.note(`The upgrade continues in the background. To check progress: ${show}`);

  const { outcome, text } = await followJob(cli, volume, job);
  if (outcome === 'done') return cli.note(`${guid} was ${text}`);
  throw new SkepError('InvalidStateTransition', `the upgrade of ${guid} failed: ${text}`, {
    hint: `for the state of the service: skep why ${guid}`,
  });
}
