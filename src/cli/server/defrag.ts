/**
 * `skep server defrag`: makes the servers give unused space in their stores back to their disks, one after the other.
 */

import type { Defragmented } from '../../api/auth/server-shapes.ts';
import { formatBytes } from '../../base/core/text.ts';
import { defaults } from '../../model/defaults.ts';
import { type Cli, isData, printData, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';

const manual = `
Removed records leave unused space in the file of the store (DB in 'skep server ls'). The
store uses this space again, but only this command gives it back to the disk.

A store that has used up its quota refuses changes. To end that, first remove what you do
not need and wait five minutes, until the store has forgotten the removed records. Then run
this command.

A server does not answer while it works, which takes a few seconds for each gibibyte. So the
servers do it one at a time, and a leader hands over first. Containers are not affected.

Examples:
  $ skep server defrag
  $ skep server defrag host-b`;

export function defragCommand(host: Host): Command {
  const command = new Command('defrag')
    .summary('give unused space in the stores back to the disks')
    .description('Defragments the store of every server, or of the servers that you name.')
    .argument('[servers...]', 'names of servers, as `skep server ls` shows them')
    .details(manual)
    .plannable()
    .action((names: string[]) => runCli(host, command, (cli) => defragment(cli, names)));
  return withGlobals(command);
}

async function defragment(cli: Cli, names: readonly string[]): Promise<undefined> {
  const { client, signal } = cli;
  const done: Defragmented[] = [];
  for (const server of names.length > 0 ? names : await everyServer(cli)) {
    // The server has a shorter deadline, and its error gives a reason.
    const limits = { signal, deadlineMs: defaults.defragmentMs + 30_000 };
    const one = await client.call('defragServer', { params: { server } }, limits);
    done.push(one);
    if (!isData(cli)) cli.print(lineOf(one));
  }
  if (isData(cli)) await printData(cli, done);
}

/** Followers come first, so that the lead changes only once. */
async function everyServer({ client, signal }: Cli): Promise<string[]> {
  const { rows } = await client.call('listServers', {}, { signal });
  return rows.toSorted((a, b) => Number(a.isLeader) - Number(b.isLeader)).map(({ server }) => server);
}

const lineOf = ({ server, beforeBytes, afterBytes }: Defragmented): string =>
  `${server}: ${formatBytes(beforeBytes)} before, ${formatBytes(afterBytes)} now`;
