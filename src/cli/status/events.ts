/** `skep events`: shows the journal of the cluster. */
import { Command } from 'commander';
import { SkepError } from '../../base/core/errors.ts';
import { retried } from '../../client/retry.ts';
import type { JournalEvent } from '../../model/event.ts';
import { type Cli, printData, runCli } from '../cli.ts';
import { escapeText } from '../core/escape.ts';
import { eventLine } from '../core/prose.ts';
import { parseWhole } from '../core/quantity.ts';
import { retryOf } from '../feeds.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';

interface Flags {
  readonly follow?: boolean;
  readonly limit: number;
  readonly utc?: boolean;
  readonly request?: string;
}

type Row = JournalEvent & { readonly id: string };

const manual = `
NAME shows only the events of one LRP, instance (NAME/INDEX), task or cell. The cluster
keeps a limited number of events and drops the oldest.

Examples:
  $ skep events
  $ skep events -f hello
  $ skep events -f -o jsonl`;

export function eventsCommand(host: Host): Command {
  const command = new Command('events')
    .summary('show what happened, who did it and why')
    .description('Shows what happened in the cluster, oldest first: who did what, and why.')
    .argument('[name]', 'only events about this LRP, instance, task or cell')
    .option('-f, --follow', 'keep running and show events as they happen')
    .option(
      '-n, --limit <count>',
      'how many of the last events',
      (text) => parseWhole('-n', text, 1, 10_000),
      200,
    )
    .option('--request <id>', 'only what this request changed, and what followed from it')
    .option('--utc', 'show times in UTC')
    .addHelpText('after', manual)
    .action((subject: string | undefined, flags: Flags) =>
      runCli(host, command, (cli) => showEvents(cli, subject, flags), {
        moreFormats: ['jsonl'],
      }),
    );
  return withGlobals(command, ['jsonl']);
}

async function showEvents(cli: Cli, subject: string | undefined, flags: Flags): Promise<undefined> {
  const { client, signal, format } = cli;
  const query = {
    limit: flags.request === undefined ? flags.limit : 10_000,
    ...(subject === undefined ? {} : { subject }),
  };
  const { rows } = await client.call('listEvents', { query }, { signal });
  const isMeant = ({ requestId }: Row): boolean => flags.request === undefined || requestId === flags.request;
  const ordered = rows
    .filter(isMeant)
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .slice(-flags.limit);
  if (flags.follow !== true && (format === 'json' || format === 'yaml')) {
    await printData(cli, ordered);
    return;
  }
  if (flags.follow === true && (format === 'json' || format === 'yaml')) {
    throw new SkepError(
      'InvalidRequest',
      `-o ${format}: a list that never ends cannot be valid ${format.toUpperCase()}`,
      {
        hint: 'use -o jsonl',
      },
    );
  }
  const show = (event: Row): void => void (isMeant(event) && cli.print(formatEvent(cli, event, flags)));
  for (const event of ordered) show(event);
  if (ordered.length === 0 && flags.request !== undefined)
    cli.note(`No event that is kept has the request ${escapeText(flags.request)}.`);
  else if (ordered.length === 0 && flags.follow !== true) {
    cli.note(
      subject === undefined
        ? 'Nothing has happened yet.'
        : `There are no events about ${escapeText(subject)}. Type the whole name.`,
    );
  }
  if (flags.follow === true) await followEvents(cli, subject, ordered.at(-1)?.id, show);
}

function formatEvent(cli: Cli, event: Row, flags: Flags): string {
  if (cli.format === 'jsonl') return JSON.stringify(event);
  if (cli.format === 'name') return event.id;
  return eventLine(event, flags.utc === true ? undefined : cli.io.offsetMinutes(event.at));
}

/** After a lost connection it continues with the event after the last one. */
async function followEvents(
  cli: Cli,
  subject: string | undefined,
  seen: string | undefined,
  show: (event: Row) => void,
): Promise<void> {
  let since = seen;
  const query = () => ({
    ...(since === undefined ? {} : { since }),
    ...(subject === undefined ? {} : { subject }),
  });
  const feed = retried(retryOf(cli), () => cli.client.events(query(), { signal: cli.signal }));
  for await (const event of feed) {
    since = event.id;
    show(event);
  }
}
