/** `skep server defrag`: reclaims unused etcd disk space, one server at a time. */

import type { Defragmented } from '../../api/auth/server-shapes.ts';
import { formatBytes } from '../../base/core/text.ts';
import { defaults } from '../../model/defaults.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
Deleted records leave unused space in the etcd database (DB in 'skep server ls'). etcd
reuses this space, but only defragmenting returns it to the filesystem.

If the database reaches its quota, the cluster rejects changes. To recover, remove anything
you do not need, wait five minutes for the deleted records to be compacted, and then run
this command.

A server is unavailable while it defragments, which takes a few seconds per GiB. Servers are
therefore processed one at a time, and the leader steps down first. Containers are not
affected.

Examples:
  $ skep server defrag
  $ skep server defrag host-b`;

export function defragCommand(host: CliProcess): Command {
  const command = new Command('defrag')
    .summary('reclaim unused disk space from etcd')
    .description('Defragments the etcd database on all servers, or on those you specify.')
    .argument('[servers...]', "server names, as shown by 'skep server ls'")
    .details(manual)
    .plannable()
    .action((names: string[]) => runCli(host, command, (cli) => defragment(cli, names)));
  return withGlobals(command);
}

async function defragment(cli: Cli, names: readonly string[]): Promise<undefined> {
  const { client, signal } = cli;
  const done: Defragmented[] = [];
  for (const server of names.length > 0 ? names : await everyServer(cli)) {
    // Waits longer than the server's own timeout, whose error explains the cause.
    const limits = { signal, deadlineMs: defaults.defragmentMs + 30_000 };
    const one = await client.call('defragServer', { params: { server } }, limits);
    done.push(one);
    if (!isMachineOutput(cli)) cli.print(lineOf(one));
  }
  if (isMachineOutput(cli)) await printData(cli, done);
}

/** Followers come first, so leadership changes only once. */
async function everyServer({ client, signal }: Cli): Promise<string[]> {
  const { rows } = await client.call('listServers', {}, { signal });
  return rows.toSorted((a, b) => Number(a.isLeader) - Number(b.isLeader)).map(({ server }) => server);
}

const lineOf = ({ server, beforeBytes, afterBytes }: Defragmented): string =>
  `${server}: ${formatBytes(beforeBytes)} before, ${formatBytes(afterBytes)} after`;
