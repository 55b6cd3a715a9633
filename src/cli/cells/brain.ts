/** `skep settings` and `skep brain`: the settings of the cluster, and the confirmation that cells are lost. */

import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import { requestWaitMsOf } from '../../model/cell-spec.ts';
import { defaults } from '../../model/defaults.ts';
import { type Cli, isData, printData, runCli } from '../cli.ts';
import { Command, Option } from '../command.ts';
import { formatDuration } from '../core/format.ts';
import { parseDurationMs, wrongValue } from '../core/quantity.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';

const lossManual = `
When at least three cells and more than half of a zone vanish at once, probably the network
is broken and the hosts still run. So Skep waits for them and does not replace their
instances. This command says that the hosts are gone: Skep then replaces what ran on them.
If more cells are lost within the time of --for, Skep does not wait for those either.

Examples:
  $ skep brain confirm-loss
  $ skep brain confirm-loss --for 1h`;

export function confirmLossCommand(host: Host): Command {
  const command = new Command('confirm-loss')
    .summary('confirm that cells which vanished together are gone')
    .description(
      'Confirms that cells which vanished together are gone, so that Skep replaces their instances.',
    )
    .addOption(
      new Option('--for <duration>', 'how long this also counts for cells that are lost later')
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
          `Skep now replaces what ran on the lost cells. The same holds for cells lost in the next ${formatDuration(flags.for)}: skep status`,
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
  maxStarting         how many containers may start at the same time; 0: no limit
  maxStartingPerCell  the same for one cell
  startingWeight      how much a starting container counts against its cell
  binPackWeight       how strongly Skep prefers cells that are already full; 0: off
  preemption          whether an instance may displace instances of lower priority
  autoRebalance       whether Skep spreads instances evenly by itself
  serviceRange        addresses of services and containers; fixed as soon as an LRP has ports
  networks            networks that applications may share, with commas between them
  requestWaitSeconds  how long an instance may finish requests before it is stopped; at most 300

Examples:
  $ skep settings
  $ skep settings maxStarting=200 preemption=true
  $ skep settings serviceRange=10.66.0.0/16
  $ skep settings networks=proxy,monitoring`;

export function settingsCommand(host: Host): Command {
  const command = new Command('settings')
    .description('Shows the settings of the cluster, or changes the ones you name.')
    .argument('[settings...]', 'NAME=VALUE')
    .details(settingsManual)
    .plannable()
    .action((changes: string[]) => runCli(host, command, (cli) => settings(cli, changes)));
  return withGlobals(command);
}

async function settings(cli: Cli, changes: readonly string[]): Promise<undefined> {
  const { client, signal } = cli;
  const body = Object.fromEntries(changes.map(parseChange));
  const now =
    changes.length === 0
      ? await client.call('getSettings', {}, { signal })
      : (await client.call('updateSettings', { body }, { signal })).settings;
  const shown = { ...now, requestWaitSeconds: requestWaitMsOf(now) / 1_000 };
  if (isData(cli)) await printData(cli, now);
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
    const hint = didYouMean(name, names) ?? `the settings are ${names.join(', ')}`;
    throw new SkepError('InvalidRequest', `there is no setting "${name}"`, { hint });
  }
  if (at === -1) throw wrongValue(name, text, 'NAME=VALUE');
  if (kinds[name as Name] === 'number') {
    if (!/^\d{1,9}(\.\d{1,6})?$/.test(value)) throw wrongValue(name, value, 'a number of 0 or more');
    return [name as Name, Number(value)];
  }
  if (kinds[name as Name] === 'list') return [name as Name, value.split(',').filter(Boolean)];
  if (kinds[name as Name] === 'text') return [name as Name, value];
  if (value !== 'true' && value !== 'false') throw wrongValue(name, value, 'true or false');
  return [name as Name, value === 'true'];
}

const manual = `
'skep settings' changes how instances are placed.

Example:
  $ skep brain confirm-loss`;

export function brainCommand(host: Host): Command {
  return new Command('brain')
    .description('Lets the cluster replace the instances of cells that were lost together.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(settingsCommand(host).hide())
    .addCommand(confirmLossCommand(host))
    .details(manual);
}
