/** Watches a volume job until it ends. The leader runs the job, so it continues if this command exits. */

import { SkepError } from '../../base/core/errors.ts';
import type { JobEnd } from '../../model/volume-job.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { progressText } from '../../wording/volumes/volume-copy-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { follow } from '../progress/follow.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { parseVolume, volumeArgument } from './find.ts';

const pollMs = 250;
/** The minimum interval between progress lines for the same step. */
const repeatMs = 5_000;

/** Prints progress. Throws `ResourceConflict` if the job disappears without a result. */
export async function followJob(
  cli: Cli,
  id: VolumeId,
  jobId: string,
  { label = volumeText(id), everyMs = pollMs } = {},
): Promise<JobEnd> {
  const { clock } = cli.io;
  const text = volumeText(id);
  let lastReported = { step: '', line: '', at: 0 };
  let goneAt: number | undefined;
  const ask = async () => {
    const { job, ended = {} } = await cli.client.call('getVolume', { params: id }, { signal: cli.signal });
    return {
      job: job?.id === jobId ? job : undefined,
      end: Object.values(ended).find((end) => end.id === jobId),
    };
  };
  const { end } = await follow(cli, {
    what: 'the job',
    howToWatch: `skep volume show ${text}`,
    afterInterrupt: `To cancel the operation: skep volume cancel ${text}`,
    everyMs,
    ask,
    isDone(now, waitedMs) {
      // The response may come from another server that has not seen the job yet.
      goneAt = now.job === undefined ? (goneAt ?? waitedMs) : undefined;
      return now.end !== undefined || waitedMs - (goneAt ?? waitedMs) >= repeatMs;
    },
    news({ job, end: over }) {
      if (job === undefined || over !== undefined) return [];
      const [step, line, at] = [job.progress?.text ?? '', progressText(job), clock.monotonic()];
      if (step === '' && clock.now() - job.since < repeatMs) return [];
      if (line === lastReported.line || (step === lastReported.step && at - lastReported.at < repeatMs))
        return [];
      lastReported = { step, line, at };
      return [`${label}: ${line}`];
    },
  });
  if (end !== undefined) return end;

  throw new SkepError('ResourceConflict', `superseded by another operation on volume ${text}`, {
    hint: `see: skep volume show ${text}`,
  });
}

export function volumeCancelCommand(host: CliProcess): Command {
  const command: Command = new Command('cancel')
    .alias('abort')
    .summary('cancel a move, copy or other volume operation')
    .description(
      'Cancels the operation in progress on a volume. The data stays in its original location and the instances resume. If the volume is waiting for lost data to be restored, cancelling leaves it empty.',
    )
    .argument(...volumeArgument)
    .plannable()
    .example('shop/data')
    .action((text: string) => runCli(host, command, (cli) => cancel(cli, parseVolume(text))));
  return withGlobals(command);
}

async function cancel(cli: Cli, params: VolumeId): Promise<number> {
  const { job, text, beginsEmpty } = await cli.client.call(
    'cancelVolumeJob',
    { params },
    { signal: cli.signal },
  );
  const end = await followJob(cli, params, job);
  const subject = `The ${text} of ${volumeText(params)}`;
  if (isMachineOutput(cli)) await printData(cli, end);
  else if (beginsEmpty)
    cli.print(`Volume ${volumeText(params)} will start empty. Containers that mount it can now start.`);
  else if (end.outcome === 'cancelled') cli.print(`${subject} was cancelled.`);
  else cli.print(`${subject} had already finished: ${end.text}`);
  return end.outcome === 'done' ? exitCodes.failed : exitCodes.done;
}
