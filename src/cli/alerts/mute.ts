/** `skep alert mute` and `unmute`. */

import { shellWord } from '../../base/core/text.ts';
import { mutedText } from '../../wording/alerts/alert-text.ts';
import { formatDuration } from '../core/format.ts';
import { parseDurationMs, wrongValue } from '../core/quantity.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { inFlags } from '../workload-flags/spec-flags.ts';

const manual = `
If a problem is still unresolved when the mute expires, its alert is sent then. Heartbeats
are never muted.

Examples:
  $ skep alert mute host-c --for 2h --reason 'new disk'
  $ skep alert mute shop
  $ skep alert mute task.failed --for 7d`;

interface Flags {
  readonly for: number;
  readonly reason?: string;
}

function parseFor(text: string): number {
  const ms = parseDurationMs('--for', text);
  if (ms >= 1_000 && ms <= 30 * 86_400_000) return ms;
  throw wrongValue('--for', text, 'a duration from 1s to 30d');
}

export function muteCommand(host: CliProcess): Command {
  const command = new Command('mute')
    .summary('mute new alerts temporarily')
    .description('Mutes new alerts temporarily.')
    .argument('[target]', 'application, service, host, volume or problem code (default: everything)')
    .addOption(
      new Option('--for <duration>', 'how long to mute, up to 30d')
        .argParser(parseFor)
        .default(3_600_000, '1h'),
    )
    .option('--reason <text>', 'reason for muting, shown to other users')
    .details(manual)
    .plannable()
    .action((target: string | undefined, flags: Flags) =>
      runCli(host, command, (cli) => mute(cli, target, flags)),
    );
  return withGlobals(command);
}

async function mute(cli: Cli, target: string | undefined, flags: Flags): Promise<undefined> {
  const body = { target, forMs: flags.for, reason: flags.reason };
  const answer = await inFlags(cli.client.call('muteAlerts', { body }, { signal: cli.signal }));
  if (isMachineOutput(cli)) await printData(cli, answer.mute);
  const undo = `skep alert unmute${target === undefined ? '' : ` ${shellWord(target)}`}`;
  cli.note(`Muted ${mutedText(answer.mute)} for ${formatDuration(flags.for)}. To unmute: ${undo}`);
  for (const note of answer.notes) cli.warn(`Note: ${note}.`);
}

export function unmuteCommand(host: CliProcess): Command {
  const command = new Command('unmute')
    .summary('unmute alerts before their mute period ends')
    .description('Unmutes alerts before their mute period ends.')
    .argument('[target]', "what to unmute, as shown by 'skep alert ls' (default: everything)")
    .plannable()
    .action((target: string | undefined) => runCli(host, command, (cli) => unmute(cli, target)));
  return withGlobals(command);
}

async function unmute(cli: Cli, target: string | undefined): Promise<undefined> {
  const { ended } = await cli.client.call('unmuteAlerts', { query: { target } }, { signal: cli.signal });
  if (isMachineOutput(cli)) await printData(cli, ended);
  for (const one of ended) cli.note(`Unmuted ${mutedText(one)}.`);
}
