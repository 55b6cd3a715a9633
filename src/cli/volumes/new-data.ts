/** Follows a backup, a restore or an import to its end, and watches what starts on the new data. */

import { withTimes } from '../../api/moments.ts';
import { SkepError } from '../../base/core/errors.ts';
import { hasCrashedSince } from '../../model/crash-time.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import type { Cli } from '../cli.ts';
import { escapeText } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatTime } from '../core/format.ts';
import { whyLines } from '../core/prose.ts';
import { follow } from '../follow.ts';
import { findVolume } from './find.ts';
import { followJob } from './follow-job.ts';

const pollMs = 500;
/** A database that cannot read its files says so at once. */
const steadyMs = 5_000;
const watchMs = 120_000;

export const timeText = ({ io }: Cli, at: number): string =>
  formatTime(at, io.offsetMinutes(at)).slice(0, 19);

/** With the times by the clock of the reader. */
export const withLocalTimes = (cli: Cli, text: string): string =>
  escapeText(withTimes(text, (at) => timeText(cli, at)));

export const volumeIfAny = (cli: Cli, id: VolumeId) =>
  findVolume(cli, volumeText(id)).catch((error: unknown) => {
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
    throw error;
  });

/** Says how the job has ended. Returns whether it was done. */
export async function isDone(cli: Cli, id: VolumeId, jobId: string, noun: string): Promise<boolean> {
  const { outcome, text } = await followJob(cli, id, jobId);
  if (outcome === 'done') cli.note(withLocalTimes(cli, `${volumeText(id)}: ${text}.`));
  else
    cli.warn(
      withLocalTimes(
        cli,
        `skep: the ${noun} of ${volumeText(id)} ${outcome === 'failed' ? 'failed' : 'was given up'}: ${text}`,
      ),
    );
  if (outcome !== 'done' && noun !== 'backup') cli.warn('The volume keeps the data that it had.');
  return outcome === 'done';
}

/** Returns the exit status: 1 when an instance crashes. */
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
      const hasCrashed = all.some((one) => hasCrashedSince(one, restored?.at ?? 0));
      const isReady = all.every(
        ({ state, routable }) => state === 'COMPLETED' || (state === 'RUNNING' && routable),
      );
      const hasCompleted = all.length > 0 && all.every(({ state }) => state === 'COMPLETED');
      readyAt = isReady ? (readyAt ?? now) : undefined;
      return { why, hasCrashed, hasCompleted, isSteady: hasCompleted || now - (readyAt ?? now) >= steadyMs };
    };
    const { why, hasCrashed, hasCompleted, isSteady } = await follow(cli, {
      what: `the start of ${guid} on the new data`,
      howToWatch: `skep why ${guid}`,
      everyMs: pollMs,
      ask,
      isDone: (now) =>
        now.hasCrashed || now.isSteady || (readyAt === undefined && io.clock.monotonic() > giveUpAt),
    });
    if (hasCrashed || !isSteady) {
      cli.warn(
        `The new data is in place, but ${guid} ${hasCrashed ? 'crashes on it' : 'does not run yet'}.\n`,
      );
      const now = io.clock.now();
      for (const line of whyLines({ ...why, events: [] }, now, cli.paint, io.offsetMinutes(now)))
        cli.warn(line);
      return exitCodes.failed;
    }
    if (hasCompleted)
      cli.note(`${guid} has completed earlier. If the new data lacks its work: skep restart ${guid}`);
    else if (why.instances.length > 0) cli.note(`${guid} runs on the new data.`);
  }
  return exitCodes.done;
}

export const allowMissingOption = [
  '--allow-missing',
  'continue even if the new data has nothing in a VOLUME of the image',
] as const;
