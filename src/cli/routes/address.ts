/** `skep address`: manages floating IPs that fail over between edge hosts. */

import type { AddressView } from '../../api/routes/address-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { interfaceSchema, publicIpSchema } from '../../model/public-address.ts';
import { formatAge } from '../core/format.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { follow } from '../progress/follow.ts';
import { pollUntilInForce, reportNotInForce } from '../progress/in-force.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';

const waitMs = 20_000;
const pollMs = 500;
/** If hosts cannot reach each other, it takes a few seconds for all of them to claim the address. */
const steadyPolls = 6;

const manual = `
Point your routes' DNS records at a floating IP. If its host fails, another edge host takes
it over within a second. The edge hosts must share a network that allows addresses to move
between machines. Most cloud providers do not allow this, so use their load balancer
instead.

Examples:
  $ skep address add 203.0.113.10
  $ skep address add 203.0.113.11 --interface eth1
  $ skep address ls`;

interface AddFlags {
  readonly interface?: string;
  readonly anyway?: boolean;
}

const checked =
  (schema: typeof publicIpSchema) =>
  (text: string): string => {
    const [issue] = schema.safeParse(text).error?.issues ?? [];
    if (issue === undefined) return text;
    throw new SkepError('InvalidRequest', `${JSON.stringify(text)} ${issue.message}`);
  };

export function addressCommand(host: CliProcess): Command {
  const adding: Command = new Command('add')
    .alias('create')
    .summary('add a floating IP')
    .description(
      'Adds a floating IP after checking that it is unused, and waits until it is assigned to an edge host.',
    )
    .argument('<address>', 'unused IPv4 address', checked(publicIpSchema))
    .option(
      '--interface <name>',
      'network interface to use (default: chosen by each host)',
      checked(interfaceSchema),
    )
    .addOption(new Option('--anyway', 'do not check whether the address is already in use').alias('--force'))
    .plannable()
    .action((address: string, flags: AddFlags) => runCli(host, adding, (cli) => add(cli, address, flags)));
  const listing: Command = new Command('ls')
    .alias('list')
    .summary('list floating IPs and their current hosts')
    .description('Shows which host currently holds each floating IP, and which hosts it can fail over to.')
    .watchable()
    .action(() => runCli(host, listing, list));
  const removing: Command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('remove a floating IP')
    .description("Removes a floating IP. Routes remain reachable at the edge hosts' own addresses.")
    .argument('<address>', 'floating IP to remove', checked(publicIpSchema))
    .plannable()
    .example('203.0.113.10')
    .action((address: string) => runCli(host, removing, (cli) => remove(cli, address)));
  return new Command('address')
    .description('Manages floating IPs, which fail over between healthy edge hosts.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(withGlobals(adding))
    .addCommand(withGlobals(listing))
    .addCommand(withGlobals(removing))
    .details(manual);
}

const views = async ({ client, signal }: Cli): Promise<AddressView[]> =>
  (await client.call('listAddresses', {}, { signal })).rows;

const viewOf = async (cli: Cli, address: string): Promise<AddressView | undefined> =>
  (await views(cli)).find((row) => row.address === address);

async function add(cli: Cli, address: string, flags: AddFlags): Promise<number> {
  const body = { interface: flags.interface, force: flags.anyway };
  await cli.client.call(
    'addAddress',
    { params: { address }, body },
    { signal: cli.signal, deadlineMs: waitMs },
  );
  cli.note(`Added ${address}. Waiting for it to be assigned to a host.`);
  const view = await settled(cli, address);
  if (isMachineOutput(cli)) await printData(cli, view);
  for (const problem of view.problems) cli.warn(problem);
  const [holder, second] = view.holders;
  if (holder === undefined || second !== undefined) return 1;
  const others = view.standby.join(', ') || 'none';
  cli.note(`Assigned to ${holder.host} on ${holder.interface}. Standby hosts: ${others}.`);
  return 0;
}

async function settled(cli: Cli, address: string): Promise<AddressView> {
  let held = 0;
  const view = await follow(cli, {
    what: `the setup of ${address}`,
    howToWatch: 'skep address ls',
    everyMs: pollMs,
    ask: () => viewOf(cli, address),
    isDone(now, waitedMs) {
      if (now?.holders.length) held += 1;
      return held >= steadyPolls || waitedMs >= waitMs;
    },
  });
  if (view !== undefined) return view;
  throw new SkepError('ResourceNotFound', `${address} was removed while this command was waiting`);
}

async function list(cli: Cli): Promise<undefined> {
  const rows = await views(cli);
  await printListing(cli, {
    columns: [
      { title: 'ADDRESS', cell: (row) => row.address },
      { title: 'HOST', cell: (row) => row.holders.map(({ host }) => host).join(',') || '-' },
      { title: 'INTERFACE', cell: (row) => row.holders[0]?.interface ?? row.interface ?? '-' },
      { title: 'STANDBY', cell: (row) => row.standby.join(',') || 'none' },
      { title: 'ADDED', align: 'right', cell: (row) => formatAge(row.at, cli.io.clock.now()) },
    ],
    rows,
    nameOf: (row) => row.address,
    none: 'No floating IPs. To add one: skep address add ADDRESS',
  });
  for (const problem of rows.flatMap((row) => row.problems)) cli.warn(problem);
}

async function remove(cli: Cli, address: string): Promise<number> {
  const view = await viewOf(cli, address);
  if (view !== undefined)
    await confirm(cli, `Clients will no longer be able to connect to ${address}. Remove it?`);
  const answer = await cli.client.call('removeAddress', { params: { address } }, { signal: cli.signal });
  if (isMachineOutput(cli)) await printData(cli, answer);
  const { lacks } = await pollUntilInForce(cli, 'skep hosts', async () => {
    const { removed = [] } = await cli.client.call('listAddresses', {}, { signal: cli.signal });
    const holders = removed.filter((one) => one.address === address);
    return {
      lacks: holders.map(({ host }) => ({ text: `it is still assigned to ${host}`, isUnderWay: true })),
    };
  });
  const away = (view?.away ?? []).map((host) => ({
    text: `The agent on ${host} is not responding. That host may keep the address until its agent reconnects.`,
    isUnderWay: false,
  }));
  cli.note(`Removed ${address}.`);
  return reportNotInForce(cli, [...lacks, ...away], 'skep hosts');
}
