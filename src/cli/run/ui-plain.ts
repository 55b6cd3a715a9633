/**
 * `skep ui --plain`: prints a page of the terminal UI as plain lines, for screen readers and simple terminals. With
 * `--watch` it continues, and prints a line for each change.
 */

import type { RouteInput, RouteName } from '../../api/endpoints.ts';
import { type ViewKind, type ViewQuery, viewKinds, windowRowsMax } from '../../api/views/view-shapes.ts';
import { errorBodyOf, SkepError } from '../../base/core/errors.ts';
import { seededRng } from '../../base/core/rng.ts';
import { plural } from '../../base/core/text.ts';
import { type Client, createClient } from '../../client/client.ts';
import type { Yaml } from '../../client/core/edit-text.ts';
import type { Millis } from '../../model/ids.ts';
import { startConnection } from '../../tui/connection.ts';
import { allPages } from '../../tui/core/app/all-pages.ts';
import { startApp } from '../../tui/core/app/app.ts';
import { contextOf } from '../../tui/core/app/app-model.ts';
import { commandLanguage } from '../../tui/core/app/commands.ts';
import { changeLines, rowLine, totalsLine, type ViewRows } from '../../tui/core/lists/plain.ts';
import type { Data, Effect, Page, PageContext, PageEvent, Want } from '../../tui/core/page.ts';
import { createFeeds } from '../../tui/feeds.ts';
import { findResources } from '../../tui/find-resources.ts';
import { clusterVerbs } from '../command-list/verbs.ts';
import { escapeText } from '../core/escape.ts';
import { parseTime } from '../core/period.ts';
import { type Address, anotherServer, type Cli } from '../session/cli.ts';

export interface PlainOptions {
  readonly cli: Cli;
  /** As typed after `:` in the UI: `cells`, `instances web /state:CRASHED`, `describe web`. */
  readonly view: string;
  readonly watch: boolean;
  readonly yaml: Yaml;
}

/** Large enough that nothing is truncated. */
const size = { columns: 200, rows: 10_000 };
const settings = { readOnly: false, theme: 'mono', times: 'age', wide: true, hidesPane: true } as const;
/** More changes at once would overwhelm a screen reader user. */
const changesMax = 20;
/** A page may request more data after receiving some. This limits the number of rounds. */
const roundsMax = 3;

/**
 * Resolves with the exit status. Throws `InvalidRequest` with an alternative for a page that cannot be printed, and
 * the client's error when the cluster cannot be reached.
 */
export async function runPlain(options: PlainOptions): Promise<number> {
  const { cli, watch } = options;
  const page = await pageOf(options);
  const list = listOf(page);
  if (list !== undefined && watch) return await watchList(cli, list);
  if (watch)
    throw new SkepError(
      'InvalidRequest',
      `--watch requires a list view, but "${options.view}" is not a list`,
      {
        hint: `available lists: ${viewKinds.join(', ')}; to follow events: skep events -f`,
      },
    );
  if (list !== undefined) await printList(cli, list);
  else for (const line of await linesOf(cli, page)) await say(cli, line);
  return 0;
}

/** Resolves a command's names through the cluster and returns its resulting effects. */
async function withNames(
  { client, signal }: Cli,
  effects: readonly Effect[],
  context: PageContext,
): Promise<readonly Effect[]> {
  const [first] = effects;
  if (first?.do !== 'dialog') return effects;
  const [find] = first.dialog.on({ kind: 'shown' }, context).effects ?? [];
  if (find?.do !== 'find') return effects;
  const after = (event: PageEvent) => first.dialog.on(event, context).effects ?? [];
  try {
    return after({ kind: 'answer', id: find.id, value: await findResources(client, find, signal) });
  } catch (error) {
    const rest = after({ kind: 'failed', id: find.id, error: errorBodyOf(error) });
    if (rest.some((one) => one.do === 'flash')) throw error;
    return rest;
  }
}

async function pageOf({ cli, view, yaml }: PlainOptions): Promise<Page> {
  const pages = allPages({ yaml });
  const now = cli.io.clock.now() as Millis;
  const model = startApp(
    {
      now,
      size,
      settings,
      context: '',
      commandHistory: [],
      connection: { server: cli.client.address, state: 'connecting', since: now, reason: '' },
    },
    pages.pulses(),
  );
  const effects = commandLanguage(pages, {
    verbs: clusterVerbs,
    parseTime,
    flagsOf: () => undefined,
  }).runCommand(view, model);
  for (const effect of await withNames(cli, effects, contextOf(model))) {
    if (effect.do === 'open' && isPrintable(effect.page)) return effect.page;
    const other = effect.do === 'open' ? effect.page : effect.do === 'dialog' ? effect.dialog : undefined;
    const command = other?.command({ now, cluster: '', size, settings }) ?? '';
    if (other !== undefined)
      throw refused(view, command === '' ? "run 'skep --help' to list the commands" : `use: ${command}`);
    if (effect.do === 'flash') throw new SkepError('InvalidRequest', effect.text, { hint: effect.hint });
  }
  throw refused(view, `available views: ${viewKinds.join(', ')}, pulses, brain, 'describe NAME', 'why NAME'`);
}

const refused = (view: string, hint: string): SkepError =>
  new SkepError('InvalidRequest', `--plain: "${view}" cannot be printed`, { hint });

const isPrintable = ({ wants }: Page): boolean =>
  !wants.some(({ kind }) => kind === 'logs' || kind === 'consoles');

interface List {
  readonly kind: ViewKind;
  readonly query: ViewQuery;
}

function listOf({ kind, wants }: Page): List | undefined {
  const [want] = wants;
  const listed = viewKinds.find((each) => each === kind);
  return listed === undefined || want?.kind !== 'view' ? undefined : { kind: listed, query: want.query };
}

async function printList(cli: Cli, { kind, query }: List): Promise<void> {
  const { clock } = cli.io;
  for (let start = 0; ; start += windowRowsMax) {
    const message = await askView(cli, { ...query, window: { start, count: windowRowsMax } });
    if (start === 0) await say(cli, totalsLine(kind, message));
    for (const row of message.rows)
      if (typeof row !== 'string') await say(cli, rowLine(kind, row, clock.now()));
    if (message.rows.length < windowRowsMax) return;
  }
}

async function askView({ client, signal }: Cli, query: ViewQuery): Promise<ViewRows> {
  const { anchorAt: _, ...message } = await client.call(
    'view',
    { query: { q: JSON.stringify(query) } },
    { signal },
  );
  return message;
}

/** Renders a page with all its data except metrics, which stream indefinitely. */
async function linesOf(cli: Cli, start: Page): Promise<readonly string[]> {
  const { client, signal, io } = cli;
  const status = await client.call('status', {}, { signal });
  const context: PageContext = {
    now: io.clock.now() as Millis,
    cluster: client.address,
    size,
    settings,
    status,
  };
  let page = start;
  const fed = new Set<string>();
  for (let round = 0; round < roundsMax; round += 1) {
    for (const want of page.wants.filter((each) => !fed.has(JSON.stringify(each)))) {
      fed.add(JSON.stringify(want));
      const data = await dataOrBroken(cli, want, want.id === start.wants[0]?.id);
      if (data !== undefined) ({ page } = page.on({ kind: 'data', want: want.id, data }, context));
    }
  }
  return page.lines(context);
}

/** @param isMain the page cannot render without this data, so errors are rethrown */
async function dataOrBroken(cli: Cli, want: Want, isMain: boolean): Promise<Data | undefined> {
  try {
    return await dataOf(cli, want);
  } catch (error) {
    if (isMain || !(error instanceof SkepError)) throw error;
    return { kind: 'broken', error: error.toBody() };
  }
}

async function dataOf(cli: Cli, want: Want): Promise<Data | undefined> {
  const { client, signal } = cli;
  switch (want.kind) {
    case 'view':
      return { kind: 'view', message: await askView(cli, want.query) };
    case 'poll':
      // Safe cast: `poll` in core/page.ts builds this input with the route's type.
      return {
        kind: 'answer',
        value: await client.call(want.route, want.input as RouteInput<RouteName>, { signal }),
      };
    case 'events': {
      const query = { limit: 50, ...(want.subject === undefined ? {} : { subject: want.subject }) };
      return { kind: 'events', events: (await client.call('listEvents', { query }, { signal })).rows };
    }
    default:
      return undefined;
  }
}

/** Runs until Ctrl-C. Fails over to another server like the UI, and reports the switch. */
async function watchList(cli: Cli, { kind, query }: List): Promise<number> {
  const { io, signal } = cli;
  const rng = seededRng(io.clock.now());
  const connect = (address: Address): Client =>
    createClient({ ...address, dial: io.dial, clock: io.clock, prove: io.prove });
  const connection = startConnection({
    first: connect(cli.address),
    connect: (apiAddress) => connect(anotherServer(cli.address, apiAddress)),
    clock: io.clock,
    rng,
    signal,
    onStatus: () => undefined,
    onConnection: ({ state, server, reason }) => {
      if (state !== 'connected') void say(cli, `no server is reachable, retrying: ${reason}`);
      else if (reason !== '') void say(cli, `${server}: data may be stale: ${reason}`);
    },
    onMoved: (from, to) => void say(cli, `switched to ${to} because ${from} is not responding`),
  });
  const reporter = createReporter(cli, kind);
  return await new Promise<number>((resolve, reject) => {
    const feeds = createFeeds({
      connection,
      clock: io.clock,
      rng,
      ownConsoles: () => [],
      openLogs: () => {
        throw new SkepError('Internal', 'list views do not support logs');
      },
      deliver(_page, _want, data) {
        if (data.kind !== 'view') return;
        if (data.message.type === 'rows') reporter.take(data.message);
        else if (data.message.type === 'refused')
          reject(new SkepError('InvalidRequest', data.message.message, { hint: data.message.hint }));
      },
    });
    const window = { start: 0, count: windowRowsMax };
    feeds.sync([{ page: 'plain', want: { kind: 'view', id: 'rows', query: { ...query, window } } }]);
    signal.addEventListener(
      'abort',
      () => {
        feeds.stop();
        resolve(0);
      },
      { once: true },
    );
  });
}

/** Prints the changes of each message. If the reader is slow, it keeps only the newest message. */
function createReporter(cli: Cli, kind: ViewKind): { take(message: ViewRows): void } {
  const { clock } = cli.io;
  let before: ReadonlyMap<string, Exclude<ViewRows['rows'][number], string>> | undefined;
  let newest: ViewRows | undefined;
  let isTelling = false;

  function news({ rows, matched, total, counts }: ViewRows): readonly string[] {
    const after = new Map(rows.flatMap((row) => (typeof row === 'string' ? [] : [[row.key, row] as const])));
    const known = before;
    before = after;
    const isWhole = matched <= after.size;
    if (known !== undefined) return changeLines(kind, known, after, clock.now(), isWhole);
    const partly = isWhole ? [] : [`watching only the first ${after.size} rows: use a filter to see others`];
    const all = [...after.values()].map((row) => rowLine(kind, row, clock.now()));
    return [totalsLine(kind, { matched, total, counts }), ...all, ...partly];
  }

  async function tell(): Promise<void> {
    isTelling = true;
    for (let message = newest; message !== undefined; message = newest) {
      newest = undefined;
      const isFirst = before === undefined;
      const lines = news(message);
      const shown = isFirst ? lines : lines.slice(0, changesMax);
      for (const line of shown) await say(cli, line);
      if (shown.length < lines.length)
        await say(cli, `and ${plural(lines.length - shown.length, 'more change')}`);
    }
    isTelling = false;
  }

  return {
    take(message) {
      newest = message;
      if (!isTelling) void tell();
    },
  };
}

/** Writes a line, respecting backpressure. The text comes from the network, so it is escaped. */
async function say({ io }: Cli, line: string): Promise<void> {
  if (io.stdout.write(`${escapeText(line)}\n`)) return;
  await new Promise<void>((resolve) => io.stdout.once('drain', resolve));
}
