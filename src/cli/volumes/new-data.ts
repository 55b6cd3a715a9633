/** Follows a backup, restore or import to completion, then watches the services start on the new data. */

import type { Why } from '../../api/status/why-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { hasCrashedSince } from '../../model/crash-time.ts';
import { isSameVolume, type VolumeId, volumeText } from '../../model/volume-use.ts';
import { painted } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { whyLines } from '../core/prose.ts';
import { follow } from '../progress/follow.ts';
import type { Cli } from '../session/cli.ts';
import { withLocalTimes } from '../session/local-times.ts';
import { findVolume } from './find.ts';
import { followJob } from './follow-job.ts';

const pollMs = 500;
/** A database that cannot read its files fails right away. */
const steadyMs = 5_000;
const watchMs = 120_000;

export const volumeIfAny = (cli: Cli, id: VolumeId) =>
  findVolume(cli, volumeText(id)).catch((error: unknown) => {
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
    throw error;
  });

/** Follows the job and reports its outcome. Returns whether it succeeded. */
export async function isDone(cli: Cli, id: VolumeId, jobId: string, noun: string): Promise<boolean> {
  const { outcome, text } = await followJob(cli, id, jobId);
  if (outcome === 'done') cli.note(withLocalTimes(cli, `${volumeText(id)}: ${text}.`));
  else
    cli.warn(
      withLocalTimes(
        cli,
        `skep: the ${noun} of ${volumeText(id)} ${outcome === 'failed' ? 'failed' : 'was aborted'}: ${text}`,
      ),
    );
  if (outcome !== 'done' && noun !== 'backup') cli.warn("The volume's data is unchanged.");
  return outcome === 'done';
}

/** Returns the exit status: 1 when an instance crashes, or cannot start. */
export async function watchUsers(cli: Cli, id: VolumeId): Promise<number> {
  const { client, io, signal } = cli;
  const { users, restored } = await findVolume(cli, volumeText(id));
  const giveUpAt = io.clock.monotonic() + watchMs;
  for (const { guid } of users.filter(({ kind }) => kind === 'lrp')) {
    let readyAt: number | undefined;
    const ask = async () => {
      const why = await client.call('why', { params: { guid }, query: {} }, { signal });
      const all = why.instances.map(({ actual }) => actual);
      const now = io.clock.monotonic();
      const hasCrashed = all.some((instance) => hasCrashedSince(instance, restored?.at ?? 0));
      const isReady = all.every(
        ({ state, routable }) => state === 'COMPLETED' || (state === 'RUNNING' && routable),
      );
      const hasCompleted = all.length > 0 && all.every(({ state }) => state === 'COMPLETED');
      readyAt = isReady ? (readyAt ?? now) : undefined;

      const isApart = all.some(({ placementError }) => placementError?.cause?.code === 'volumes-apart');
      // The placement error may predate this restore.
      const behind = isApart ? await volumesElsewhere(cli, id, guid) : [];

      return {
        why,
        behind,
        hasCrashed,
        hasCompleted,
        isSteady: hasCompleted || now - (readyAt ?? now) >= steadyMs,
      };
    };
    const { why, behind, hasCrashed, hasCompleted, isSteady } = await follow(cli, {
      what: `the startup of ${guid} with the new data`,
      howToWatch: `skep why ${guid}`,
      everyMs: pollMs,
      ask,
      isDone: (now) =>
        now.behind.length > 0 ||
        now.hasCrashed ||
        now.isSteady ||
        (readyAt === undefined && io.clock.monotonic() > giveUpAt),
    });
    if (behind.length > 0) {
      cli.warn(
        `The volume now contains the new data, but ${guid} also requires ${behind.join(', ')} on the same host.`,
      );
      printWhy(cli, why);
      return exitCodes.failed;
    }
    if (hasCrashed || !isSteady) {
      cli.warn(
        `The volume now contains the new data, but ${guid} ${hasCrashed ? 'is crashing' : 'is not running yet'}.`,
      );
      printWhy(cli, why);
      return exitCodes.failed;
    }

    if (hasCompleted)
      cli.note(`${guid} has already completed. To run it again on the new data: skep restart ${guid}`);
    else if (why.instances.length > 0) cli.note(`${guid} is running with the new data.`);
  }
  return exitCodes.done;
}

function printWhy({ io, paint, warn }: Cli, why: Why): void {
  const now = io.clock.now();
  warn('');
  for (const line of whyLines({ ...why, events: [] }, now, paint, io.offsetMinutes(now))) warn(painted(line));
}

/** Returns this LRP's volumes that are stored on a different cell. */
async function volumesElsewhere({ client, signal }: Cli, id: VolumeId, guid: string): Promise<string[]> {
  const { rows } = await client.call('listVolumes', { query: { domain: id.domain } }, { signal });
  const own = rows.find((volume) => isSameVolume(volume, id))?.home;
  return rows
    .filter(({ home = own, users }) => home !== own && users.some((user) => user.guid === guid))
    .map(volumeText);
}

export const allowMissingOption = [
  '--allow-missing',
  "continue even if one of the image's VOLUME paths would be empty",
] as const;
