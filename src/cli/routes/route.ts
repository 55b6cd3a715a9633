/** `skep route`: adds, changes and removes routes, and chooses the edge hosts. */

import type { RouteOutput } from '../../api/endpoints.ts';
import { guardsOthers } from '../../api/status/in-force.ts';
import { SkepError } from '../../base/core/errors.ts';
import { isGuarded } from '../../model/route.ts';
import { edgeLines, parseRouteTarget, targetsText } from '../../wording/routes/route-text.ts';
import { wrongValue } from '../core/quantity.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { asShowCommand } from '../parsing/usage.ts';
import { edgeInForce, type SettledEdge, settleEdge } from '../progress/in-force.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { inFlags } from '../workload-flags/spec-flags.ts';
import { collectRanges, type RouteFlags, routeFieldsOf, withRouteFlags, withRouteResets } from './flags.ts';
import { frontCommand } from './front.ts';
import { tellEdge, tellRoute, warnAll } from './outcome.ts';
import { routesCommand } from './routes.ts';

const nameHelp = 'HOST[/PATH] for HTTP, :PORT for TCP, or HOST:PORT for TCP routed by TLS server name (SNI)';
const targetHelp = 'SERVICE[:PORT][=WEIGHT]; weights range from 0 to 256 (default: 100)';

const manual = `
Every edge host serves every route, so point your DNS records at the edge hosts. An exact
hostname takes precedence over a wildcard, and then the longest path wins. Removing a
service does not remove its routes.

Examples:
  $ skep route add shop.example.com web
  $ skep route add shop.example.com/api api --port 8080 --strip-path
  $ skep route add grpc.example.com orders --http2
  $ skep route add wiki.example.com wiki --forward-auth authelia/api/authz/forward-auth
  $ skep route add :5432 db --allow-from 10.0.0.0/8
  $ skep route set shop.example.com blue=90 green=10
  $ skep route edge host-a host-b`;

const setManual = `
--user, --request-header and --response-header add or replace a single entry. Other list
options replace the whole list. To reset an option, prefix it with --no-, as in --no-sticky,
--no-timeout, --no-allow-from or --no-request-header.

Examples:
  $ skep route set shop.example.com blue=90 green=10
  $ skep route set shop.example.com green
  $ skep route set shop.example.com --user ann --no-allow-from`;

export function routeCommand(host: CliProcess): Command {
  return new Command('route')
    .description('Routes traffic from a hostname or port to services.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(addCommand(host))
    .addCommand(setCommand(host))
    .addCommand(routesCommand(host).name('ls').alias('list'))
    .addCommand(
      asShowCommand(routesCommand(host), 'a route with its options and metrics').example('shop.example.com'),
    )
    .addCommand(removeCommand(host))
    .addCommand(edgeCommand(host))
    .addCommand(frontCommand(host))
    .details(manual);
}

const targetsOf = (texts: readonly string[]) =>
  texts.map((text) => {
    const target = parseRouteTarget(text);
    if (target !== undefined) return target;
    throw wrongValue(
      'service',
      text,
      'a target such as web, web:8080 or web=10 (maximum weight 256). Specify the route first',
    );
  });

function addCommand(host: CliProcess): Command {
  const command = new Command('add')
    .alias('create')
    .summary('add a route')
    .description('Adds a route. Fails if the route already exists and points to another service.')
    .argument('<route>', nameHelp)
    .argument('<service...>', targetHelp)
    .plannable()
    .action((name: string, lrps: string[], flags: RouteFlags) =>
      runCli(host, command, async (cli) => {
        const body = { name, targets: targetsOf(lrps), ...(await routeFieldsOf(cli, flags)) };
        return await tell(cli, cli.client.call('addRoute', { body }, { signal: cli.signal }), false);
      }),
    );
  return withGlobals(withRouteFlags(command));
}

function setCommand(host: CliProcess): Command {
  const command = new Command('set')
    .summary("change a route's services, weights or options")
    .description("Changes a route's services, weights or options. Settings you omit are unchanged.")
    .argument('<route>', nameHelp)
    .argument('[service...]', targetHelp)
    .details(setManual)
    .plannable()
    .action((name: string, lrps: string[], flags: RouteFlags) =>
      runCli(host, command, async (cli) => {
        const change = {
          targets: lrps.length === 0 ? undefined : targetsOf(lrps),
          ...(await routeFieldsOf(cli, flags)),
        };
        if (Object.values(change).every((value) => value === undefined))
          throw new SkepError('InvalidRequest', 'nothing to change: specify a service or an option', {
            hint: 'skep route set --help',
          });
        return await tell(
          cli,
          cli.client.call('changeRoute', { body: { name, ...change } }, { signal: cli.signal }),
          true,
        );
      }),
    );
  return withGlobals(withRouteResets(withRouteFlags(command)));
}

async function tell(cli: Cli, saving: Promise<RouteOutput<'addRoute'>>, revokes: boolean): Promise<number> {
  const { route, notes } = await inFlags(saving);
  warnAll(cli, notes);
  const all =
    !revokes && isGuarded(route) ? (await cli.client.call('listRoutes', { query: {} }, cli)).rows : [];
  const now = await tellRoute(cli, route.name, revokes || guardsOthers(route, all));
  if (cli.format === 'name') cli.print(route.name);
  if (isMachineOutput(cli)) await printData(cli, now.route);
  return now.code;
}

function removeCommand(host: CliProcess): Command {
  const command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('remove routes')
    .description(
      'Removes routes, including their options and users, after asking for confirmation. The services keep running.',
    )
    .argument('<route...>', nameHelp)
    .plannable()
    .example('shop.example.com')
    .action((names: string[]) => runCli(host, command, (cli) => remove(cli, names)));
  return withGlobals(command);
}

async function remove(cli: Cli, names: readonly string[]): Promise<number> {
  const { client, signal } = cli;
  const lists = await Promise.all(
    names.map((name) => client.call('listRoutes', { query: { name } }, { signal })),
  );
  const routes = new Map(lists.flatMap(({ rows }) => rows.map((route) => [route.name, route] as const)));
  const all = [...routes.values()].map((route) => `${route.name} (to ${targetsText(route)})`);
  await confirm(cli, `Remove ${all.join(', ')}?`);
  for (const name of routes.keys()) {
    await client.call('removeRoute', { query: { name } }, { signal });
    cli.note(`Removed route ${name}.`);
  }
  return await edgeInForce(cli, { revokes: true });
}

interface EdgeFlags {
  readonly servers?: boolean;
  readonly proxyFrom?: string[] | false;
}

function edgeCommand(host: CliProcess): Command {
  const command = new Command('edge')
    .summary('show or set the hosts that accept incoming traffic')
    .description(
      'Shows or sets the edge hosts, which run HAProxy and receive the private keys for all routes.',
    )
    .argument('[host...]', 'complete list of edge hosts')
    .option('--servers', "use the cluster's servers as edge hosts (the default)")
    .option(
      '--proxy-from <range>',
      'address range of load balancers that use the PROXY protocol (repeatable)',
      collectRanges('--proxy-from'),
    )
    .option('--no-proxy-from', 'stop accepting the PROXY protocol')
    .plannable()
    .action((hosts: string[], flags: EdgeFlags) =>
      runCli(host, command, (cli) => chooseEdge(cli, hosts, flags)),
    );
  return withGlobals(command);
}

async function chooseEdge(cli: Cli, named: string[], { servers, proxyFrom }: EdgeFlags): Promise<number> {
  const { client, signal } = cli;
  if (servers === true && named.length > 0)
    throw new SkepError('InvalidRequest', 'specify either hosts or --servers, not both');
  const hosts = servers === true ? null : named.length > 0 ? named : undefined;
  const { rows, edge: before } = await client.call('listRoutes', { query: {} }, { signal });
  let settled: SettledEdge = { rows, edge: before, lacks: [] };
  if (hosts !== undefined || proxyFrom !== undefined) {
    const stays = hosts === undefined || rows.length === 0 || (hosts === null && before.areServers);
    const leaving = stays ? [] : before.hosts.map(({ cellId }) => cellId).filter((id) => !named.includes(id));
    const where = hosts === null ? 'hosts that are not servers' : leaving.join(', ');
    if (leaving.length > 0) await confirm(cli, `Routes will no longer be served on ${where}. Continue?`);
    const body = { hosts, proxyFrom: proxyFrom === false ? [] : proxyFrom };
    warnAll(cli, (await client.call('setEdge', { body }, { signal })).notes);
    settled = await settleEdge(cli, (routes) => ({ routes, revokes: proxyFrom !== undefined }));
  }
  const { edge } = settled;
  const lines = cli.format === 'name' ? edge.hosts.map(({ cellId }) => cellId) : edgeLines(edge);
  if (isMachineOutput(cli)) await printData(cli, edge);
  else for (const line of lines) cli.print(line);
  if (edge.areServers && edge.hosts.length > 0)
    cli.note('The current servers automatically act as edge hosts. To choose others: skep route edge HOST…');
  return tellEdge(cli, settled);
}
