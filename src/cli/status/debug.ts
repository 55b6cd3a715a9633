/** `skep debug state`: dumps one server's copy of the state for a bug report or the simulator. */

import { errnoOf } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import type { CliProcess } from '../terminal/io.ts';
import { debugNewerCommand } from '../upgrade/newer-records.ts';

const stateManual = `
Dumps all services, instances, tasks, hosts, volumes, applications and events, without
modifying anything. Each line is a JSON object containing one page from GET /v1/debug/state.

Stored secrets, volume driver options and backup commands are omitted. However, the dump
includes every service's environment variables, which may contain secrets, so review it
before sharing. The file is readable only by its owner.

Examples:
  $ skep debug state cluster.jsonl
  $ skep debug state | zstd > cluster.jsonl.zst
  To simulate failures on a copy of the cluster, from a Skep source checkout:
    $ npm run sim -- --seeds 50 --from cluster.jsonl`;

const pageDeadlineMs = 60_000;

export function debugStateCommand(host: CliProcess): Command {
  const command = new Command('state')
    .summary("dump a server's view of the cluster state")
    .description("Dumps a server's view of the cluster state.")
    .argument('[file]', 'a new file to write to (default: standard output)')
    .details(stateManual)
    .action((file: string | undefined) => runCli(host, command, (cli) => state(cli, file)));
  return withGlobals(command);
}

async function state(cli: Cli, path: string | undefined): Promise<undefined> {
  const { io } = cli;
  if (path === undefined && io.stdout.isTTY === true) {
    throw new SkepError(
      'InvalidRequest',
      'refusing to print the cluster state to a terminal: it is large and may contain secrets',
      {
        hint: 'specify a file: skep debug state cluster.jsonl',
      },
    );
  }
  const read = { records: 0, revision: 0 };
  await whileServerResponds(cli, 'Reading the cluster state', async ({ signal }) => {
    const lines = pages(cli, read, signal);
    if (path !== undefined) return await writeNewFile(path, lines);
    for await (const line of lines) if (!io.stdout.write(line)) await drained(io, signal);
  });
  cli.note(
    `Wrote ${read.records} records at revision ${read.revision}, including service environment variables`,
  );
  return undefined;
}

/** Creates an owner-only file. Fails if it already exists. */
async function writeNewFile(path: string, lines: AsyncIterable<string>): Promise<void> {
  try {
    await writeDurably(path, lines, { isNew: true });
  } catch (error) {
    const errno = error instanceof SkepError ? undefined : errnoOf(error);
    if (errno === undefined) throw error;
    const reason = errno === 'EEXIST' ? 'file already exists' : messageOf(error);
    throw new SkepError('InvalidRequest', `${path}: ${reason}`, {
      field: 'file',
      hint: 'specify a new file',
      cause: error,
    });
  }
}

/** Streams page by page to limit memory use on large clusters. */
async function* pages(
  { client }: Cli,
  read: { records: number; revision: number },
  signal: AbortSignal,
): AsyncIterable<string> {
  for (let after: string | undefined; ; ) {
    const query = after === undefined ? {} : { after };
    const page = await client.call('debugState', { query }, { signal, deadlineMs: pageDeadlineMs });
    yield `${JSON.stringify(page)}\n`;
    read.records += page.rows.length;
    read.revision = page.revision;
    if (page.next === undefined) return;
    after = page.next;
  }
}

/** Applies backpressure, so a slow reader delays the next page. */
function drained(io: Cli['io'], signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    io.stdout.once('drain', resolve);
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
  });
}

const manual = `
Example:
  $ skep debug state cluster.jsonl`;

export function debugCommand(host: CliProcess): Command {
  return new Command('debug')
    .description('Collects diagnostic information for a bug report.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(debugStateCommand(host))
    .addCommand(debugNewerCommand(host))
    .details(manual);
}
