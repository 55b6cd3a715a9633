/** `skep audit`: shows who made which requests, and from where, based on the event log. */

import type { EventRow } from '../../client/feeds.ts';
import { retried } from '../../client/retry.ts';
import { parseWhole } from '../core/quantity.ts';
import { sinceOf } from '../logs/log-flags.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { retryOptionsOf } from '../session/feeds.ts';
import type { CliProcess } from '../terminal/io.ts';
import { formatEvent } from './events.ts';

interface Flags {
  readonly follow?: boolean;
  readonly who?: string;
  readonly since?: string;
  readonly limit: number;
  readonly utc?: boolean;
}

const manual = `
The audit log records every change and console session, with the user and source address.
Users are identified by the name in their certificate, or by their system user name when
working on the server itself. Retention is limited, and the oldest events are dropped first.
To include Skep's automatic actions, use 'skep events'.

Examples:
  $ skep audit --since 24h
  $ skep audit -f --who alice`;

export function auditCommand(host: CliProcess): Command {
  const command = new Command('audit')
    .description('Shows the audit log of requests made by users and hosts.')
    .option('-f, --follow', 'keep running and show new events')
    .option('--who <text>', 'filter by users or addresses that contain this text')
    .option(
      '--since <time>',
      'show events since this time: 15m, 2026-11-21, 2026-11-21T18:00 (local) or 2026-11-21T18:00Z',
    )
    .option(
      '-n, --limit <count>',
      'number of recent events to search',
      (text) => parseWhole('-n', text, 1, 10_000),
      10_000,
    )
    .option('--utc', 'show times in UTC')
    .details(manual)
    .action((flags: Flags) => runCli(host, command, (cli) => audit(cli, flags), { moreFormats: ['jsonl'] }));
  return withGlobals(command, ['jsonl']);
}

async function audit(cli: Cli, flags: Flags): Promise<undefined> {
  const { client, signal } = cli;
  const from = sinceOf(cli, flags) ?? 0;
  const isMeant = ({ actor, at }: EventRow): boolean =>
    actor !== undefined && at >= from && (flags.who === undefined || actor.includes(flags.who));
  const { rows } = await client.call('listEvents', { query: { limit: flags.limit } }, { signal });
  const ordered = [...rows].sort((a, b) => (a.id < b.id ? -1 : 1));
  const meant = ordered.filter(isMeant);
  if (isMachineOutput(cli) && cli.format !== 'jsonl') {
    await printData(cli, meant);
    return undefined;
  }
  const show = (event: EventRow): void => cli.print(formatEvent(cli, event, flags));
  for (const event of meant) show(event);
  if (meant.length === 0 && flags.follow !== true)
    cli.note(`No matches in the last ${ordered.length} events.`);
  if (flags.follow !== true) return undefined;
  let since = ordered.at(-1)?.id;
  const query = () => (since === undefined ? {} : { since });
  for await (const event of retried(retryOptionsOf(cli), () =>
    client.events(query(), { signal: cli.signal }),
  )) {
    since = event.id;
    if (isMeant(event)) show(event);
  }
  return undefined;
}
