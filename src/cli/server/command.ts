/**
 * `skep server ls|add|remove|auto|defrag`: manages servers. `recover` works without a cluster, so it is in
 * cli/run/server-command.ts.
 */

import type { ServerRow, Servers } from '../../api/auth/server-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { formatBytes } from '../../base/core/text.ts';
import { didYouMean } from '../../base/core/words.ts';
import { uncheckedText } from '../../model/quorum.ts';
import { lastChangeLine, quorumLine } from '../../wording/status/status-text.ts';
import { formatAge, formatDuration } from '../core/format.ts';
import { parseDurationMs, parseOneOf } from '../core/quantity.ts';
import type { Column } from '../core/table.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { defragCommand } from './defrag.ts';
import { followChange } from './follow-change.ts';

export const serverCommands = (host: CliProcess): Command[] => [
  listCommand(host),
  addCommand(host),
  removeCommand(host),
  autoCommand(host),
  defragCommand(host),
];

const listManual = `
Servers store the cluster state and serve the API. If half or more of them are unresponsive,
the cluster loses quorum and cannot accept changes. LAG is the number of log entries that a
server is behind.

The summary below the table shows how many server failures the cluster can tolerate, any
planned automatic changes, and which hosts could become servers. -o json lists all hosts and
explains why any are ineligible.

Example:
  $ skep server ls`;

function listCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list servers and show fault tolerance')
    .description("Lists the cluster's servers, including planned automatic additions and removals.")
    .details(listManual)
    .watchable()
    .action(() => runCli(host, command, list));
  return withGlobals(command);
}

async function list(cli: Cli): Promise<undefined> {
  const { client, signal } = cli;
  const servers = await client.call('listServers', {}, { signal });
  if (isMachineOutput(cli)) {
    await printData(cli, servers);
    return;
  }
  await printListing(cli, {
    columns: columnsAt(servers.now),
    rows: servers.rows,
    nameOf: ({ server }) => server,
    none: 'No servers.',
  });
  if (cli.flags.quiet === true) return;
  for (const line of linesOf(servers)) cli.print(line);
}

const columnsAt = (now: number): Column<ServerRow>[] => [
  { title: 'SERVER', cell: ({ server }) => server },
  { title: 'ROLE', cell: ({ role, isLeader }) => (isLeader ? 'leader' : role) },
  { title: 'STATE', cell: (row) => stateOf(row, now) },
  { title: 'TERM', cell: ({ raftTerm }) => String(raftTerm ?? ''), align: 'right' },
  { title: 'LAG', cell: ({ lag }) => String(lag ?? ''), align: 'right' },
  {
    title: 'DB',
    cell: ({ dbSizeBytes }) => (dbSizeBytes === undefined ? '' : formatBytes(dbSizeBytes)),
    align: 'right',
  },
  { title: 'SINCE', cell: ({ since }) => (since === undefined ? '' : formatAge(since, now)), align: 'right' },
  { title: 'ADDRESS', cell: ({ apiAddress }) => apiAddress ?? '' },
  { title: 'VERSION', cell: ({ version }) => version ?? '' },
];

function stateOf({ isReachable, isBehind, silentSince }: ServerRow, now: number): string {
  if (isBehind === true) return 'cut off';
  if (isReachable) return 'answers';
  return silentSince === undefined ? 'silent' : `silent for ${formatAge(silentSince, now)}`;
}

function linesOf({ rows, survives, auto, quorum, standby, now }: Servers): string[] {
  const ready = standby.filter(({ canServe, reason }) => canServe && reason === undefined);
  const others = standby.length - ready.length;
  const [first] = standby.filter(({ canServe, reason }) => !canServe || reason !== undefined);
  const why =
    first === undefined ? '' : `${others} not eligible, including ${first.host}: ${first.reason ?? ''}`;
  const could = ready.map(({ host }) => host).join(', ') || 'none';
  const next = quorumLine(quorum, now);
  const last = lastChangeLine(quorum, now);
  const unchecked = uncheckedText(rows);
  const none = unchecked === undefined ? 'no server failures' : 'unknown';

  return [
    '',
    `Tolerates  ${survives === 0 ? none : `the failure of ${survives} of the healthy servers`}`,
    ...rows.flatMap(({ server, unreachablePeers }) =>
      unreachablePeers === undefined
        ? []
        : `Warning    ${server} cannot reach etcd on ${unreachablePeers.join(', ')}`,
    ),
    ...(unchecked === undefined ? [] : [`Warning    ${unchecked} (agent too old or not responding)`]),
    `Automatic  ${autoText(auto)}`,
    ...(next === undefined ? [] : [`Next       ${next}`]),
    ...(last === undefined ? [] : [`Last       ${last}`]),
    ...(standby.length === 0 ? [] : [`Standby    ${[could, why].filter((part) => part !== '').join('; ')}`]),
  ];
}

function autoText({ isOn, wanted, replaceAfterMs }: Servers['auto']): string {
  if (!isOn) return 'off: servers are not added or replaced automatically';
  return `on: the cluster maintains ${wanted} and replaces any that are unresponsive for ${formatDuration(replaceAfterMs)}`;
}

const addManual = `
The host must be connected to the cluster. It receives server certificates, starts etcd and
becomes a voting member once it has caught up, usually within seconds. Nothing on the host
is restarted, and the promotion continues if you press Ctrl-C.

Servers are added or removed one at a time. An even number of servers tolerates no more
failures than the odd number below it.

Example:
  $ skep server add host-d`;

function addCommand(host: CliProcess): Command {
  const command = new Command('add')
    .alias('create')
    .summary('promote a host to a server')
    .description('Promotes a host to a server. The host continues to run containers.')
    .argument('<host>', "host name, as shown by 'skep hosts'")
    .details(addManual)
    .plannable()
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const { client, signal } = cli;
        const { change } = await client.call('addServer', { params: { server: name } }, { signal });
        return await followChange(cli, change);
      }),
    );
  return withGlobals(command);
}

const removeManual = `
A running server hands over leadership and becomes a regular host, and its containers keep
running. A dead server is removed from the list. Skep refuses any removal that would break
quorum, and requires --anyway if it would reduce fault tolerance.

The host is not promoted again unless you run 'skep server add'. Its server certificates are
revoked, so it can only reconnect as a regular host. If it was stolen, lock it out
completely with 'skep cert revoke NAME'. The command finishes once etcd has restarted on
every other server to apply the revocation.

Examples:
  $ skep server rm host-b
  $ skep server rm host-b --anyway --yes`;

function removeCommand(host: CliProcess): Command {
  const command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('demote a server to a regular host, or remove a dead server')
    .description('Demotes a server to a regular host, or removes a dead server.')
    .argument('<server>', "server name, as shown by 'skep server ls'")
    .addOption(
      new Option('--anyway', 'remove the server even if this reduces fault tolerance').alias('--force'),
    )
    .details(removeManual)
    .plannable()
    .action((name: string, { anyway: force = false }: { anyway?: boolean }) =>
      runCli(host, command, (cli) => remove(cli, name, force)),
    );
  return withGlobals(command);
}

async function remove(cli: Cli, name: string, force: boolean): Promise<number> {
  const { client, signal } = cli;
  const { rows } = await client.call('listServers', {}, { signal });
  requireServer(name, rows);
  await confirm(cli, `Remove server ${name}?`);
  const { change } = await client.call(
    'removeServer',
    { params: { server: name }, body: { force } },
    { signal },
  );
  return await followChange(cli, change);
}

/** Rejects an unknown name before prompting. Throws `ResourceNotFound` listing the valid names. */
function requireServer(name: string, rows: readonly ServerRow[]): void {
  const servers = rows.map(({ server }) => server);
  if (servers.includes(name)) return;
  const nameless = rows.find(({ server }) => server.includes('://'));
  const hint =
    nameless === undefined
      ? [didYouMean(name, servers), `current servers: ${servers.join(', ')}`]
      : [`a host that has not finished joining is listed by its address: skep server rm ${nameless.server}`];
  throw new SkepError('ResourceNotFound', `server ${JSON.stringify(name)} not found`, {
    hint: hint.filter((part) => part !== undefined).join(' '),
  });
}

const autoManual = `
By default, the cluster automatically maintains three servers, chosen from hosts configured
with 'server: auto'. A server that is unresponsive for ten minutes is replaced by another
host. Servers are changed one at a time, and only while the cluster has quorum. Planned
changes are announced in 'skep server ls', 'skep status', the UI's :brain page and the event
log.

Examples:
  $ skep server auto off
  $ skep server auto 5
  $ skep server auto on --replace-after 30m`;

function autoCommand(host: CliProcess): Command {
  const command = new Command('auto')
    .summary('configure automatic server promotion and replacement')
    .description('Controls whether the cluster automatically maintains 1, 3 or 5 servers.')
    .argument('<what>', 'on, off, or the number of servers (1, 3 or 5)', (text: string) =>
      parseOneOf('WHAT', text, ['on', 'off', '1', '3', '5']),
    )
    .option(
      '--replace-after <time>',
      'replace a server that is unresponsive for this long, such as 10m',
      (text) => parseDurationMs('--replace-after', text),
    )
    .details(autoManual)
    .plannable()
    .action((what: string, { replaceAfter }: { replaceAfter?: number }) =>
      runCli(host, command, (cli) => setAuto(cli, what, replaceAfter)),
    );
  return withGlobals(command);
}

const wantedOf: Readonly<Record<string, 1 | 3 | 5>> = { '1': 1, '3': 3, '5': 5 };

async function setAuto(cli: Cli, what: string, replaceAfterMs: number | undefined): Promise<undefined> {
  if (replaceAfterMs !== undefined && replaceAfterMs < 1_000) {
    throw new SkepError('InvalidRequest', 'the duration must be at least 1s', {
      field: '--replace-after',
    });
  }
  const wanted = wantedOf[what];
  const body = {
    isOn: what !== 'off',
    ...(wanted === undefined ? {} : { wanted }),
    ...(replaceAfterMs === undefined ? {} : { replaceAfterMs }),
  };
  const done = await cli.client.call('setAutoServers', { body }, { signal: cli.signal });
  if (isMachineOutput(cli)) await printData(cli, done);
  else cli.print(`Automatic server management is ${autoText(done.auto)}.`);
}
