/** What every `plannable` command gets without code of its own: a plan, and JSON on request. */
import type { RouteName } from '../../api/endpoints.ts';
import { paths } from '../../api/paths.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Client } from '../../client/client.ts';
import { requestLine } from '../../client/urls.ts';
import { type Cli, isData, printData, type Work } from '../cli-parts.ts';
import { escapeLines, type Line, shownText, verbatim } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';

/** They have a body, and change nothing. */
const readingPosts: readonly RouteName[] = [
  'plan',
  'planApplication',
  'planFollow',
  'planDrill',
  'planStandby',
  'planFailover',
  'listVolumeBackups',
];

/** Undefined: the call only reads. The text leaves out the body, which may hold a password. */
function changeText(name: RouteName, input: unknown): string | undefined {
  if (paths[name].method === 'GET' || readingPosts.includes(name)) return undefined;
  const { method, path } = requestLine(paths[name], input);
  return `${method} ${path}`;
}

/** For `-o json`: a change that prints no data of its own lists the requests that the server has accepted. */
export async function withReceipt(cli: Cli, work: Work): ReturnType<Work> {
  const seen = { hasPrinted: false, requests: [] as string[] };
  const call: Client['call'] = async (name, input, limits) => {
    const answer = await cli.client.call(name, input, limits);
    const request = changeText(name, input);
    if (request !== undefined) seen.requests.push(request);
    return answer;
  };
  const print = (line: Line): void => {
    seen.hasPrinted = true;
    cli.print(line);
  };
  // A copy would freeze `address`, which follows the server that answers.
  const client: Client = Object.assign(Object.create(cli.client), { call });
  const code = await work({ ...cli, client, print });
  if (!seen.hasPrinted && seen.requests.length > 0) await printData(cli, { requests: seen.requests });
  return code;
}

type End = { readonly question: string } | { readonly request: string };

/**
 * For `--plan`: the real command runs, with its checks and warnings, and ends before its first question or change. Its
 * client can only read.
 */
export async function dryRun(cli: Cli, work: Work): ReturnType<Work> {
  const ended = new AbortController();
  const seen: { end?: End; readonly lines: string[] } = { lines: [] };
  const endAt = (end: End): never => {
    seen.end ??= end;
    ended.abort(new SkepError('Cancelled', 'this is a dry run'));
    throw ended.signal.reason;
  };
  // A command may catch the end, and report it as a failure.
  const untilEnd = (say: (line: Line) => void) => (line: Line) => {
    if (seen.end !== undefined) return;
    seen.lines.push(shownText(line));
    say(line);
  };
  const code = await work({
    ...cli,
    client: readingClient(cli.client, (request) => endAt({ request })),
    signal: AbortSignal.any([cli.signal, ended.signal]),
    print: untilEnd(cli.print),
    note: untilEnd(cli.note),
    warn: untilEnd(cli.warn),
    endAtQuestion: (question) => endAt({ question }),
  }).catch((error: unknown) => {
    if (seen.end === undefined) throw error;
    return undefined;
  });
  if (seen.end === undefined) return code;
  if (isData(cli)) await printData(cli, { lines: seen.lines, ...seen.end });
  else cli.print(verbatim(escapeLines(endText(seen.end))));
  cli.note('Nothing was changed. The server may still reject the command when you run it without --plan.');
  return exitCodes.done;
}

const endText = (end: End): string =>
  'question' in end ? `Skep would ask: ${end.question}` : `Skep would first send the request ${end.request}`;

function readingClient(client: Client, endAt: (request: string) => never): Client {
  return {
    get address() {
      return client.address;
    },
    async call(name, input, limits) {
      const request = changeText(name, input);
      return request === undefined ? await client.call(name, input, limits) : endAt(request);
    },
    watch: client.watch,
    events: client.events,
    view: client.view,
    openLogs: client.openLogs,
    openStream: async () => endAt('to open a container stream'),
    openPush: async () => endAt('to send an image'),
    openExport: async () => endAt('to export a volume'),
    openDownload: async () => endAt('to download files'),
    openImport: async () => endAt('to import a volume'),
    download: (path) => endAt(`GET ${path}`),
  };
}
