/** `skep route front`: puts HAProxy in front of an existing proxy while its sites migrate to Skep. */

import type { EdgeView } from '../../api/routes/edge-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { hostsText } from '../../wording/routes/route-text.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { settleEdge } from '../progress/in-force.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { tellEdge, warnAll } from './outcome.ts';

interface FrontFlags {
  readonly off?: boolean;
  readonly proxyProtocol?: boolean;
}

const manual = `
Your existing proxy keeps listening on ports 80 and 443 and needs no changes. Skep serves
the hostnames that have a route, and passes all other traffic through without terminating
TLS. Once you have migrated every site, remove the old proxy and run
'skep route front --off'.

Examples:
  $ skep route front
  $ skep route front --off`;

export function frontCommand(host: CliProcess): Command {
  const command = new Command('front')
    .summary('share ports 80 and 443 with an existing proxy')
    .description(
      'Puts Skep in front of an existing proxy on ports 80 and 443 of the edge hosts, after asking for confirmation.',
    )
    .option(
      '--proxy-protocol',
      'send client addresses to the existing proxy; it must accept the PROXY protocol',
    )
    .option(
      '--off',
      'stop sharing ports 80 and 443; routes work only once the old proxy stops listening on them',
    )
    .details(manual)
    .plannable()
    .action((flags: FrontFlags) => runCli(host, command, (cli) => changeFront(cli, flags)));
  return withGlobals(command);
}

async function changeFront(cli: Cli, { off = false, proxyProtocol = false }: FrontFlags): Promise<number> {
  const { client, signal } = cli;
  if (off && proxyProtocol)
    throw new SkepError('InvalidRequest', '--off and --proxy-protocol cannot be used together');
  const { rows, edge: before } = await client.call('listRoutes', { query: {} }, { signal });
  if (!off) await confirm(cli, question(before, proxyProtocol));
  else if (before.front !== undefined && rows.length > 0)
    await confirm(
      cli,
      "On hosts where your existing proxy is still running, it will also receive all traffic meant for Skep's routes. Continue?",
    );
  const front = off ? null : { ...(proxyProtocol && { proxyProtocol }) };
  warnAll(cli, (await client.call('setEdge', { body: { front } }, { signal })).notes);
  // After --off, the old proxy may keep the ports, as the prompt warned.
  const settled = await settleEdge(cli, (routes) =>
    off ? { revokes: before.front !== undefined } : { routes },
  );
  if (isMachineOutput(cli)) await printData(cli, settled.edge);
  if (settled.lacks.length === 0) cli.note(outcome(settled.edge));
  return tellEdge(cli, settled);
}

const question = ({ hosts }: EdgeView, proxyProtocol: boolean): string =>
  [
    `Skep will handle all traffic to ports 80 and 443 on ${hostsText(hosts)}, and forward anything without a route to your existing proxy.`,
    'Host firewall rules for these ports will no longer apply.',
    proxyProtocol
      ? 'Your existing proxy must accept the PROXY protocol, or its sites will stop working.'
      : 'Your existing proxy will not see client addresses, so its allowlists will block everyone (see --proxy-protocol).',
    'Continue?',
  ].join(' ');

const outcome = ({ front }: EdgeView): string =>
  front === undefined
    ? 'Skep is not forwarding traffic to another proxy.'
    : `Skep forwards unmatched traffic to your existing proxy from ${front.source}. To undo this: skep route front --off`;
