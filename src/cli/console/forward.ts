/** `skep forward`: forwards local ports to a service or instance. */

import { addressFrom } from '../../api/mesh/server-addresses.ts';
import { untilAborted } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { createClient } from '../../client/client.ts';
import {
  knownPorts,
  offeredPair,
  type PortPair,
  parsePortPair,
  portPairForms,
} from '../../client/core/port-pair.ts';
import { type ForwardOptions, forwardHost, startForward } from '../../client/forward.ts';
import { withPort } from '../../model/address.ts';
import { tcpPortsOf } from '../../model/service.ts';
import { serverPass } from '../auth/server-pass.ts';
import { wrongValue } from '../core/quantity.ts';
import { findLrp, listInstances } from '../names/lookup.ts';
import { pickAnyContainer } from '../names/pick-instance.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
Listens on ${forwardHost} until you press Ctrl-C. PORT can be any TCP port in the container, even an
unpublished one. Use LOCAL:PORT to choose the local port, or :PORT to pick a free one. You
can omit PORT if the service has only one. If that port is below 1024, Skep adds 8000 to get
the local port.

Unless you specify an index, connections go to the ready instance with the lowest index. If
the instance is replaced or a server fails, open connections are reset and new ones wait up
to a minute for a replacement. This command requires the console role.

Examples:
  $ skep forward db
  $ skep forward db 15432:5432
  $ skep forward web/2 8080:80 :9090
  $ skep forward task:import 5005`;

export function forwardCommand(host: CliProcess): Command {
  const command = new Command('forward')
    .description('Forwards local ports to a service, instance or task.')
    .usage('[OPTIONS] NAME[/INDEX] [[LOCAL:]PORT…]')
    .argument('<name>', 'service, task or NAME/INDEX')
    .argument('[ports...]', 'PORT, LOCAL:PORT or :PORT')
    .details(manual)
    .action((name: string, ports: string[]) =>
      runCli(host, command, (cli) => forward(cli, name, pairsOf(name, ports))),
    );
  return withGlobals(command);
}

function portPair(text: string): PortPair {
  const pair = parsePortPair(text);
  if (pair === undefined) throw wrongValue('port', text, portPairForms);
  return pair;
}

function pairsOf(name: string, ports: readonly string[]): PortPair[] {
  const [, before, port] = /^(?!task:\d+$)(.+):(\d+)$/.exec(name) ?? [];
  if (port !== undefined && ports.length === 0)
    throw new SkepError('InvalidRequest', 'the port must be a separate argument', {
      hint: `skep forward ${before} ${port}`,
    });
  const pairs = ports.map(portPair);
  const locals = pairs.map(({ local }) => local);
  const twice = locals.find((local, at) => local !== 0 && locals.indexOf(local) !== at);
  if (twice !== undefined) throw new SkepError('InvalidRequest', `local port ${twice} is specified twice`);
  return pairs;
}

async function onlyPort(cli: Cli, target: string, isTask: boolean): Promise<PortPair> {
  const [guid = ''] = target.split('/');
  const found = isTask
    ? []
    : [...tcpPortsOf((await findLrp(cli, guid)).desired), ...knownPorts(await listInstances(cli, guid))];
  const ports = [...new Set(found)];
  const [only] = ports;
  if (only !== undefined && ports.length === 1) return portPair(offeredPair(only));
  const why = only === undefined ? `${guid} has no known TCP ports` : `${guid} exposes ${someOf(ports, 10)}`;
  throw new SkepError('InvalidRequest', `PORT is required: ${why}`, {
    hint: `skep forward ${isTask ? 'task:' : ''}${target} ${only === undefined ? 'PORT' : offeredPair(only)}`,
  });
}

async function forward(cli: Cli, name: string, typed: readonly PortPair[]): Promise<undefined> {
  const picked = await pickAnyContainer(cli, name);
  const target = name.includes('/') ? picked.target : picked.target.replace(/\/\d+$/, '');
  if (typed.length === 0 && picked.sidecar !== undefined)
    throw new SkepError(
      'InvalidRequest',
      `PORT is required: cannot determine which port belongs to sidecar ${picked.sidecar}`,
      {
        hint: `skep forward ${target} PORT`,
      },
    );
  const pairs = typed.length > 0 ? typed : [await onlyPort(cli, target, picked.task === true)];
  const over = new AbortController();
  const signal = AbortSignal.any([cli.signal, over.signal]);
  const { clock } = cli.io;
  let clients: ForwardOptions['clients'] = () => [cli.client];
  try {
    const rows = [];
    for (const pair of pairs) {
      const { local, instance } = await startForward({
        ...pair,
        target,
        task: picked.task,
        clients: () => clients(),
        clock,
        signal,
        onState: (state) => {
          if (state.trouble !== '') cli.warn(`skep: ${target}:${pair.remote}: ${state.trouble}`);
          else cli.note(`Connections to port ${pair.remote} now go to ${state.instance}.`);
        },
      });
      rows.push({ address: forwardHost, localPort: local, target, port: pair.remote, instance });
    }
    clients = await allServers(cli);
    if (isMachineOutput(cli)) await printData(cli, rows);
    else
      for (const { localPort, port } of rows)
        cli.print(`Forwarding from ${withPort(forwardHost, localPort)} to ${withPort(target, port)}`);
    cli.note('Press Ctrl-C to stop.');
    return await untilAborted(signal);
  } finally {
    over.abort();
  }
}

/** Fetches the current servers, because a context may be out of date and `--server` names only one. */
async function allServers(cli: Cli): Promise<ForwardOptions['clients']> {
  const { client, io, signal } = cli;
  const servers = (await client.call('status', {}, { signal }).catch(() => undefined))?.servers ?? [];
  const addresses = servers
    .flatMap((one) => addressFrom(one, servers, client.isOnHost) ?? [])
    .filter((one) => one !== client.address);
  if (servers.length < 2) return () => [client];
  const pass = serverPass(cli, client);
  const { dial, clock, prove } = io;
  return () => [
    client,
    ...addresses.map((one) => createClient({ ...pass.addressOf(one), dial, clock, prove })),
  ];
}
