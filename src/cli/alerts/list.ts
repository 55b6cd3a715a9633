/** `skep alert ls`: lists channels, firing alerts and mute rules. */

import type { AlertView, ChannelView } from '../../api/alerts/alert-routes.ts';
import type { Mute } from '../../model/alert.ts';
import {
  deliveryText,
  filterText,
  hasNoAlertChannel,
  healthText,
  noChannelText,
} from '../../wording/alerts/alert-text.ts';
import { formatAge, formatDuration } from '../core/format.ts';
import type { Column } from '../core/table.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

export function listCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list channels, active alerts and mute rules')
    .description('Lists alert channels and their health, active alerts, and mute rules.')
    .watchable()
    .action(() => runCli(host, command, list));
  return withGlobals(command);
}

const channelColumns = (now: number): Column<ChannelView>[] => [
  { title: 'CHANNEL', cell: (row) => row.name },
  { title: 'TYPE', cell: (row) => row.kind },
  { title: 'ADDRESS', cell: (row) => row.shown },
  { title: 'GETS', cell: filterText },
  { title: 'ADDED', wideOnly: true, align: 'right', cell: (row) => formatAge(row.addedAt, now) },
  { title: 'BY', wideOnly: true, cell: (row) => row.addedBy },
  {
    title: 'HEALTH',
    cell: ({ health, waiting }) => (waiting === 0 ? health : `${health}, ${waiting} queued`),
  },
  { title: 'SENT', align: 'right', cell: (row) => sentText(row, now) },
];

/** For a heartbeat, only the time of the first call is stored. */
const sentText = ({ kind, sentAt }: ChannelView, now: number): string =>
  kind === 'heartbeat' || sentAt === undefined ? '' : formatAge(sentAt, now);

const alertColumns = (now: number): Column<AlertView>[] => [
  { title: 'FIRING', cell: (row) => (row.isEnding ? 'ending' : row.severity) },
  { title: 'SINCE', align: 'right', cell: (row) => formatAge(row.since, now) },
  { title: 'CODE', wideOnly: true, cell: (row) => row.code },
  { title: 'SUBJECT', wideOnly: true, cell: (row) => row.subject ?? '' },
  { title: 'MESSAGE', cell: deliveryText },
  { title: 'WHAT', cell: (row) => row.title },
  { title: 'NEXT', wideOnly: true, cell: (row) => row.hint ?? '' },
];

const muteColumns = (now: number): Column<Mute>[] => [
  { title: 'MUTED', cell: (row) => row.target ?? '(all)' },
  { title: 'LEFT', align: 'right', cell: (row) => formatDuration(Math.max(0, row.until - now)) },
  { title: 'BY', cell: (row) => row.by },
  { title: 'REASON', cell: (row) => row.reason ?? '' },
];

async function list(cli: Cli): Promise<undefined> {
  const answer = await cli.client.call('listAlerts', {}, { signal: cli.signal });
  if (isMachineOutput(cli)) {
    await printData(cli, answer);
    return;
  }
  const { channels, firing, mutes } = answer;
  if (cli.format === 'name') {
    for (const { name } of channels) cli.print(name);
    return;
  }
  const now = cli.io.clock.now();
  let tables = 0;
  const table = async <T>(columns: readonly Column<T>[], rows: readonly T[]): Promise<void> => {
    if (rows.length === 0) return;
    if (tables++ > 0) cli.print('');
    await printListing(cli, { columns, rows, nameOf: () => '', none: '' });
  };
  await table(channelColumns(now), channels);
  await table(alertColumns(now), firing);
  await table(muteColumns(now), mutes);
  // In a column, the reason would be truncated to fit the terminal.
  for (const channel of channels.filter(({ health }) => health === 'failing')) {
    cli.warn(`${channel.name} is ${healthText(channel, now)}`);
  }
  if (hasNoAlertChannel(channels)) cli.note(`Note: ${noChannelText}. To add one: skep alert add URL`);
  else if (firing.length === 0) cli.note('No alerts are firing.');
}
