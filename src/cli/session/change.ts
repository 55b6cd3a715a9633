/** Generic `--plan` and JSON output support for every `plannable` command. */

import type { CheckableRoute } from '../../api/checkable-routes.ts';
import { isCheckable } from '../../api/checkable-routes.ts';
import type { RouteName } from '../../api/endpoints.ts';
import { paths } from '../../api/paths.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Client } from '../../client/client.ts';
import { requestLine } from '../../client/urls.ts';
import { escapeLines, type Line, shownText, verbatim } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { checkRequest } from './check-request.ts';
import { type Cli, type CommandBody, isMachineOutput, printData } from './cli-parts.ts';

/** POST routes that are read-only. */
const readingPosts: readonly RouteName[] = [
  'plan',
  'planApplication',
  'planFollow',
  'planDrill',
  'planStandby',
  'planFailover',
  'listVolumeBackups',
  'planVolumeRestore',
  'checkRequest',
];

/**
 * Returns the method and path of a mutating call, or undefined for a read. Omits the body, which may contain a
 * password.
 */
function changeText(name: RouteName, input: unknown): string | undefined {
  if (paths[name].method === 'GET' || readingPosts.includes(name)) return undefined;
  const { method, path } = requestLine(paths[name], input);
  return `${method} ${path}`;
}

/** For `-o json`: if a command prints no data of its own, lists the requests that the server accepted. */
export async function withReceipt(cli: Cli, work: CommandBody): ReturnType<CommandBody> {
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
  // Inherit instead of copying, because `address` changes when the client switches servers.
  const client: Client = Object.assign(Object.create(cli.client), { call });
  const code = await work({ ...cli, client, print });
  if (!seen.hasPrinted && seen.requests.length > 0) await printData(cli, { requests: seen.requests });
  return code;
}

type End = { readonly question: string } | { readonly request: string };

/**
 * Implements `--plan`: runs the real command, including checks and warnings, with a read-only client. Output stops at
 * the first prompt or change. Requests that delete or replace data are validated by the server.
 */
export async function dryRun(cli: Cli, work: CommandBody): ReturnType<CommandBody> {
  const ended = new AbortController();
  const seen: { end?: End; checked?: string; rejection?: Error; readonly lines: string[] } = { lines: [] };
  const endAt = (end: End): never => {
    seen.end ??= end;
    ended.abort(new SkepError('Cancelled', 'this is a dry run'));
    throw ended.signal.reason;
  };
  const check = async (name: CheckableRoute | 'volumeImport', input: unknown, end: End): Promise<void> => {
    const isAccepted = await checkRequest(cli, name, input as never).catch((error: Error) => {
      seen.rejection = error;
    });
    if (!isAccepted) endAt(end);
    seen.end ??= end;
    seen.checked = name;
  };
  const openImport: Client['openImport'] = async (query) => {
    const end = { request: 'to import a volume' };
    await check('volumeImport', { query }, end);
    return endAt(end);
  };
  const call: Client['call'] = async (name, input, limits) => {
    const request = changeText(name, input);
    if (request === undefined && seen.checked === undefined)
      return await cli.client.call(name, input, limits);

    // A command with several arguments repeats its request, and each one is checked.
    const end = { request: request ?? name };
    if (!isCheckable(name) || (seen.checked ?? name) !== name) return endAt(end);
    await check(name, input, end);
    return {} as never;
  };

  // Suppress output once the dry run ends, since the command may catch the abort and report it as a failure.
  const untilEnd = (say: (line: Line) => void) => (line: Line) => {
    if (seen.end !== undefined) return;
    seen.lines.push(shownText(line));
    say(line);
  };
  const code = await work({
    ...cli,
    client: readingClient(cli.client, { call, openImport }, (request) => endAt({ request })),
    signal: AbortSignal.any([cli.signal, ended.signal]),
    print: untilEnd(cli.print),
    note: untilEnd(cli.note),
    warn: untilEnd(cli.warn),
    endAtQuestion: (question) => {
      seen.end ??= { question };
    },
  }).catch((error: unknown) => {
    if (seen.end === undefined) throw error;
    return undefined;
  });
  if (seen.rejection !== undefined) throw seen.rejection;
  if (seen.end === undefined) return code;
  if (isMachineOutput(cli)) await printData(cli, { lines: seen.lines, ...seen.end });
  else cli.print(verbatim(escapeLines(endText(seen.end))));
  cli.note(
    seen.checked
      ? 'Nothing was changed. The server would accept this command.'
      : 'Nothing was changed. The server may still reject the command when you run it without --plan.',
  );
  return exitCodes.done;
}

const endText = (end: End): string =>
  'question' in end ? `Skep would ask: ${end.question}` : `Skep would first send the request ${end.request}`;

function readingClient(
  client: Client,
  checked: Pick<Client, 'call' | 'openImport'>,
  endAt: (request: string) => never,
): Client {
  return {
    get address() {
      return client.address;
    },
    ...checked,
    watch: client.watch,
    events: client.events,
    view: client.view,
    openLogs: client.openLogs,
    openStream: async () => endAt('to open a container stream'),
    openPush: async () => endAt('to send an image'),
    openExport: async () => endAt('to export a volume'),
    openDownload: async () => endAt('to download files'),
    download: (path) => endAt(`GET ${path}`),
  };
}
