/** `skep events`: shows the event log of the cluster. */

import { SkepError } from '../../base/core/errors.ts';
import { retried } from '../../client/retry.ts';
import type { ClusterEvent } from '../../model/event.ts';
import { sourceOf } from '../../model/event-facts.ts';
import { type Line, verbatim } from '../core/escape.ts';
import { formatTime } from '../core/format.ts';
import { parsePeriod } from '../core/period.ts';
import { eventLine } from '../core/prose.ts';
import { parseWhole } from '../core/quantity.ts';
import { membersOf } from '../names/application-members.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, printData, runCli } from '../session/cli.ts';
import { retryOptionsOf } from '../session/feeds.ts';
import type { CliProcess } from '../terminal/io.ts';

interface Flags {
  readonly follow?: boolean;
  readonly limit?: number;
  readonly since?: string;
  readonly until?: string;
  readonly utc?: boolean;
  readonly request?: string;
  readonly host?: string;
  readonly app?: string;
}

type Row = ClusterEvent & { readonly id: string };

const eventsMax = 10_000;

const manual = `
NAME filters the events by service, instance (NAME/INDEX), task or host. Specify times as
15m (ago), 03:12 (most recent), 2026-11-21T03:12 (local) or 2026-11-21T03:12Z.

The cluster retains up to 10,000 events. Repeated events from crash loops and frequent jobs
are dropped first, followed by the oldest.

Examples:
  $ skep events
  $ skep events -f hello
  $ skep events --since 03:00 --until 03:30
  $ skep events -f -o jsonl`;

export function eventsCommand(host: CliProcess): Command {
  const command = new Command('events')
    .description('Shows cluster events, oldest first, including who caused them and why.')
    .argument('[name]', 'filter by service, instance, task or host')
    .option('-f, --follow', 'keep running and show events as they happen')
    .option(
      '-n, --limit <count>',
      'number of recent events to show (default: 200, or all with --since)',
      (text) => parseWhole('-n', text, 1, eventsMax),
    )
    .option(
      '--request <id>',
      'only show events caused directly or indirectly by the API request with this ID',
    )
    .option('--app <name>', 'only show events for this application and its resources')
    .option('--host <name>', 'only show events for this host and its workloads')
    .option('--since <time>', 'show events since this time')
    .option('--until <time>', 'show events up to this time')
    .option('--utc', 'show times in UTC')
    .details(manual)
    .action((subject: string | undefined, flags: Flags) =>
      runCli(host, command, (cli) => showEvents(cli, subject, flags), {
        moreFormats: ['jsonl'],
      }),
    );
  return withGlobals(command, ['jsonl']);
}

async function showEvents(cli: Cli, subject: string | undefined, flags: Flags): Promise<undefined> {
  const { format } = cli;
  const isMember = await membersOf(cli, flags.app);
  const isShown = (event: Row): boolean =>
    isMeant(event, flags) && (isMember(event.subject) || isMember(sourceOf(event)));
  const ordered = await readEvents(cli, subject, flags, isShown);
  if (flags.follow !== true && (format === 'json' || format === 'yaml')) {
    await printData(cli, ordered);
    return;
  }
  if (flags.follow === true && (format === 'json' || format === 'yaml')) {
    throw new SkepError(
      'InvalidRequest',
      `-o ${format}: a continuous stream cannot be written as a single ${format.toUpperCase()} document`,
      {
        hint: 'use -o jsonl',
      },
    );
  }
  const show = (event: Row): void => void (isShown(event) && cli.print(formatEvent(cli, event, flags)));
  for (const event of ordered) show(event);
  if (ordered.length === 0 && flags.request !== undefined)
    cli.note(`No events found for request ${flags.request}.`);
  else if (ordered.length === 0 && flags.follow !== true) {
    cli.note(noneText(subject ?? flags.app, flags));
  }
  if (flags.follow === true) await followEvents(cli, subject, ordered.at(-1)?.id, show);
}

const isMeant = ({ requestId, cellId, subject }: Row, { request, host: cell }: Flags): boolean =>
  (request === undefined || requestId === request) &&
  (cell === undefined || cellId === cell || subject === cell);

/** Returns matching events, oldest first. */
async function readEvents(
  cli: Cli,
  subject: string | undefined,
  flags: Flags,
  isShown: (event: Row) => boolean,
): Promise<Row[]> {
  const { client, signal, io } = cli;
  if (flags.follow === true && flags.until !== undefined)
    throw new SkepError('InvalidRequest', '--follow and --until cannot be used together', {
      hint: 'specify either --follow or --until',
    });
  const typed = parsePeriod(flags, { now: io.clock.now(), offsetMinutes: io.offsetMinutes });
  // Events are printed with seconds, so `--until 03:30` includes 03:30:59.
  const [, clock, seconds] = /(?:^|[T ])(\d\d?:\d\d)(:\d\d)?(?![:.\d])/.exec(flags.until ?? '') ?? [];
  const restMs = clock === undefined ? 0 : seconds === undefined ? 59_999 : 999;
  const period = { ...typed, until: typed.until === undefined ? undefined : typed.until + restMs };
  const { limit = period.since === undefined ? 200 : eventsMax } = flags;
  // Some filters apply here, so fetch everything and apply the limit afterwards.
  const asked =
    (period.since ?? period.until ?? flags.request ?? flags.host ?? flags.app) === undefined
      ? { limit }
      : { limit: eventsMax, ...period };
  const query = { ...asked, ...(subject === undefined ? {} : { subject }) };
  const { rows, oldestAt = 0 } = await client.call('listEvents', { query }, { signal });
  if ((period.since ?? period.until ?? Infinity) < oldestAt) {
    const time = formatTime(oldestAt, flags.utc === true ? undefined : io.offsetMinutes(oldestAt));
    cli.note(`The oldest retained event is from ${time}.`);
  }
  return rows
    .filter(isShown)
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .slice(-limit);
}

function noneText(subject: string | undefined, { since, until, host: cell }: Flags): string {
  const about = `${subject === undefined ? '' : ` for ${subject}`}${cell === undefined ? '' : ` on ${cell}`}`;
  if ((since ?? until) !== undefined) return `No events${about} in this period.`;
  return about === '' ? 'No events yet.' : `No events${about}. Make sure to use the full name.`;
}

export function formatEvent(cli: Cli, event: Row, flags: Pick<Flags, 'utc'>): Line {
  if (cli.format === 'jsonl') return verbatim(JSON.stringify(event));
  if (cli.format === 'name') return event.id;
  return eventLine(event, flags.utc === true ? undefined : cli.io.offsetMinutes(event.at));
}

/** Resumes after the last event seen if the connection drops. */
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
  const feed = retried(retryOptionsOf(cli), () => cli.client.events(query(), { signal: cli.signal }));
  for await (const event of feed) {
    since = event.id;
    show(event);
  }
}
