/** `skep settings` and `skep brain`: manages cluster settings, and confirms that cells are lost. */

import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import { requestWaitMsOf } from '../../model/cell-spec.ts';
import { defaults } from '../../model/defaults.ts';
import { formatDuration } from '../core/format.ts';
import { parseDurationMs, wrongValue } from '../core/quantity.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const lossManual = `
When at least three hosts and more than half of a zone disappear at once, the likely cause
is a network failure, with the hosts still running. Skep therefore waits instead of
replacing their instances. Use this command to confirm that the hosts are really down, so
that Skep reschedules their workloads. The confirmation also covers any hosts lost during
the --for period.

Examples:
  $ skep brain confirm-loss
  $ skep brain confirm-loss --for 1h`;

export function confirmLossCommand(host: CliProcess): Command {
  const command = new Command('confirm-loss')
    .summary('confirm that unreachable hosts are down, and reschedule their instances')
    .description(
      'Confirms that hosts that became unreachable at the same time are down, so that Skep reschedules their instances.',
    )
    .addOption(
      new Option(
        '--for <duration>',
        'also reschedule workloads from any other hosts that fail within this period',
      )
        .argParser((text) => parseDurationMs('--for', text))
        .default(defaults.stormConfirmMs, formatDuration(defaults.stormConfirmMs)),
    )
    .details(lossManual)
    .plannable()
    .action((flags: { for: number }) =>
      runCli(host, command, async ({ client, signal, note }) => {
        const body = { stormConfirmForMs: flags.for };
        await client.call('updateSettings', { body }, { signal });
        note(
          `Skep is rescheduling the workloads from the lost hosts, and will do the same for any host lost in the next ${formatDuration(flags.for)}. To check progress: skep status`,
        );
        return undefined;
      }),
    );
  return withGlobals(command);
}

const kinds = {
  maxStarting: 'number',
  maxStartingPerCell: 'number',
  startingWeight: 'number',
  binPackWeight: 'number',
  preemption: 'boolean',
  autoRebalance: 'boolean',
  serviceRange: 'text',
  networks: 'list',
  requestWaitSeconds: 'number',
} as const;
type Name = keyof typeof kinds;

const settingsManual = `
  maxStarting         maximum number of containers starting at once (0 for unlimited)
  maxStartingPerCell  the same limit for each host
  startingWeight      how strongly to avoid hosts that are busy starting containers
  binPackWeight       how strongly to prefer fuller hosts (0 to disable)
  preemption          whether instances may evict lower-priority instances
  autoRebalance       whether to rebalance instances automatically
  serviceRange        IP range for services and containers; fixed once a service has ports
  networks            comma-separated networks that applications may share
  requestWaitSeconds  time allowed to finish requests before an instance stops (at most 300)

Examples:
  $ skep settings
  $ skep settings maxStarting=200 preemption=true
  $ skep settings serviceRange=10.66.0.0/16
  $ skep settings networks=proxy,monitoring`;

export function settingsCommand(host: CliProcess): Command {
  const command = new Command('settings')
    .description('Shows the cluster settings, or changes the ones you specify.')
    .argument('[settings...]', 'NAME=VALUE')
    .details(settingsManual)
    .plannable()
    .action((changes: string[]) => runCli(host, command, (cli) => showOrChangeSettings(cli, changes)));
  return withGlobals(command);
}

async function showOrChangeSettings(cli: Cli, changes: readonly string[]): Promise<undefined> {
  const { client, signal } = cli;
  const body = Object.fromEntries(changes.map(parseChange));
  const now =
    changes.length === 0
      ? await client.call('getSettings', {}, { signal })
      : (await client.call('updateSettings', { body }, { signal })).settings;
  const shown = { ...now, requestWaitSeconds: requestWaitMsOf(now) / 1_000 };
  if (isMachineOutput(cli)) await printData(cli, now);
  else
    for (const name of Object.keys(kinds) as Name[])
      cli.print(`${name.padEnd(20)}${String(shown[name] ?? '') || 'none'}`);
}

function parseChange(text: string): readonly [Name, number | boolean | string | string[]] {
  const at = text.indexOf('=');
  const name = text.slice(0, at === -1 ? undefined : at);
  const value = text.slice(at + 1);
  if (!Object.hasOwn(kinds, name)) {
    const names = Object.keys(kinds);
    const hint = didYouMean(name, names) ?? `available settings: ${names.join(', ')}`;
    throw new SkepError('InvalidRequest', `unknown setting "${name}"`, { hint });
  }
  if (at === -1) throw wrongValue(name, text, 'NAME=VALUE');
  if (kinds[name as Name] === 'number') {
    if (!/^\d{1,9}(\.\d{1,6})?$/.test(value)) throw wrongValue(name, value, 'a non-negative number');
    return [name as Name, Number(value)];
  }
  if (kinds[name as Name] === 'list') return [name as Name, value.split(',').filter(Boolean)];
  if (kinds[name as Name] === 'text') return [name as Name, value];
  if (value !== 'true' && value !== 'false') throw wrongValue(name, value, 'true or false');
  return [name as Name, value === 'true'];
}

const manual = `
Use 'skep settings' to change how instances are scheduled.

Example:
  $ skep brain confirm-loss`;

export function brainCommand(host: CliProcess): Command {
  return new Command('brain')
    .description('Tells the scheduler to replace instances after many hosts have failed at once.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(confirmLossCommand(host))
    .details(manual);
}
