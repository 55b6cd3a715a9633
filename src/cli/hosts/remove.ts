/** `skep host rm`. Each step checks the cluster state first, so rerunning the command resumes it. */

import type { RemovalPlan } from '../../api/hosts/upkeep-routes.ts';
import { plural } from '../../base/core/text.ts';
import type { CellId } from '../../model/ids.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { handOverKey } from './hand-over.ts';
import { addressesOf, dropFromContext, viaOthers } from './other-servers.ts';
import { expectedHosts, noSuchHost, type Reached, reachHost } from './reach.ts';
import {
  awaitRestarts,
  emptyHost,
  forgetHost,
  leaveServers,
  mayHaveCaKeys,
  refuseObstacles,
  removalPlan,
  revokeHost,
} from './remove-steps.ts';
import { uninstallFrom } from './uninstall.ts';
import { timeoutOption } from './wait.ts';

const manual = `
After showing a plan, the command moves the host's volumes, drains it, removes its server
role, revokes its certificates and uninstalls Skep over SSH. It finishes once the remaining
servers are healthy. If it fails or is interrupted, run it again to resume.

The host deletes the volumes that were moved and verified, and its copy of the cluster
state. Its configuration, logs and all other data remain. The command stops if the host has
the only copy of an image in use, or of data that cannot be moved.

HOST is either the host's name in the cluster or an SSH destination such as root@10.0.0.3.
Given a name, Skep connects to the destination used with 'skep host add', falling back to
the name itself.

Examples:
  $ skep host rm host-c --plan
  $ skep host rm admin@10.0.0.3
  $ skep host rm host-c --no-uninstall`;

interface Flags {
  readonly plan?: boolean;
  readonly anyway?: boolean;
  readonly leaveData?: boolean;
  readonly uninstall: boolean;
}

export function hostRmCommand(host: CliProcess): Command {
  const command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('drain a host and remove it from the cluster')
    .description('Drains a host, removes it from the cluster and uninstalls Skep from it.')
    .argument('<host>', "host name from 'skep hosts', or an SSH destination")
    .option('--plan', 'preview the changes without applying them')
    .addOption(
      new Option(
        '--anyway',
        'continue even if this reduces fault tolerance, or leaves the volumes of --every-cell services behind on the host',
      ).alias('--force'),
    )
    .option(
      '--leave-data',
      'remove the host even if it has the only copy of bind-mounted directories, anonymous volumes or backups',
    )
    .option('--no-uninstall', 'skip uninstalling over SSH, for a dead or unreachable host')
    .addOption(timeoutOption())
    .details(manual)
    .action((given: string, flags: Flags) => runCli(host, command, (cli) => remove(cli, given, flags)));
  return withGlobals(command);
}

async function remove(cli: Cli, given: string, flags: Flags): Promise<undefined> {
  const { client, signal } = cli;
  const status = await client.call('status', {}, { signal });

  const known = await expectedHosts(cli, status);
  const { names } = known;
  const hint =
    "Specify another SSH destination with 'skep host rm USER@ADDRESS'. If the host is permanently gone, run: skep host rm NAME --no-uninstall";
  const reached = flags.uninstall ? await reachHost(cli, given, known, hint) : undefined;
  try {
    const host = (reached?.name ?? given) as CellId;
    if (reached === undefined && !names.includes(host)) throw noSuchHost(given, names);
    const plan = await removalPlan(cli, host, flags.anyway === true);
    const say = flags.plan === true && !isMachineOutput(cli) ? cli.print : cli.warn;
    for (const line of planLines(plan, reached)) say(line);
    if (flags.plan === true && isMachineOutput(cli)) await printData(cli, plan);
    refuseObstacles(plan);
    if (flags.leaveData !== true) refuseLeftData(plan);
    const others = await viaOthers(cli, status, host);
    if (flags.plan === true) return;
    await confirm(cli, `Remove ${host}?`);
    if (reached !== undefined) await handOverKey(cli, reached.remote);
    await carryOut(others, plan, reached, flags.anyway === true, addressesOf(cli, status, host));
    await report(cli, host, reached);
    if (plan.isServer && (await mayHaveCaKeys(others, host)))
      cli.warn(`${host} still has the cluster's CA keys. Rotate them: skep cert rotate-ca start`);
  } finally {
    reached?.remote.close();
  }
}

function refuseLeftData(plan: RemovalPlan): void {
  const obstacles = (plan.leavesData ?? []).map(({ text, hint }) => ({
    text,
    hint: `${hint}. To remove the host without moving this data, add --leave-data`,
  }));
  refuseObstacles({ ...plan, obstacles });
}

function planLines(plan: RemovalPlan, reached: Reached | undefined): string[] {
  const { host, cell, isServer, isTrusted, moves, tasks, volumes, edgeHosts, notes, obstacles } = plan;
  const steps = [
    ...volumes.map(
      ({ volume, to, bytes }) =>
        `move volume ${volume}${bytes === undefined ? '' : ` (${sizeText(bytes)})`} to ${to}, with downtime during the final sync`,
    ),
    volumes.length > 0 && 'delete the originals of those volumes, once their copies are verified',
    cell === 'present' &&
      `drain it: ${plural(moves, 'instance')} to move, ${plural(tasks, 'task')} to wait for`,
    edgeHosts !== undefined && 'remove it from the list of edge hosts',
    isServer && 'remove its server role',
    isTrusted && 'revoke its certificates',
    reached && `uninstall Skep over SSH (${reached.remote.destination}), leaving its other data in place`,
    cell !== 'absent' && 'remove it from the host list',
  ];
  return [
    `To remove ${host}${cell === 'away' ? ', which is down' : ''}:`,
    ...steps.flatMap((step) => (step ? `  - ${step}` : [])),
    ...notes.map((note) => `NOTE: ${note}`),
    ...obstacles.map(({ text }) => `REFUSED: ${text}`),
  ];
}

async function carryOut(
  cli: Cli,
  plan: RemovalPlan,
  reached: Reached | undefined,
  force: boolean,
  addresses: readonly string[],
): Promise<void> {
  const { host } = plan;
  try {
    const now = plan.cell === 'absent' ? plan : await emptyHost(cli, plan, force);
    await leaveServers(cli, now, force);
    const { servers } = await cli.client.call('status', {}, { signal: cli.signal });
    dropFromContext(cli, servers, addresses);
    await revokeHost(cli, host);
    if (reached !== undefined) {
      cli.note(`${host}: uninstalling Skep`);
      await uninstallFrom(reached);
    }
    await forgetHost(cli, host);
    await awaitRestarts(cli, host);
  } catch (error) {
    const again = `skep host rm ${reached === undefined ? `${host} --no-uninstall` : reached.remote.destination}`;
    cli.warn(
      `The removal of ${host} is incomplete, and the host may still be drained. To continue: ${again}${force ? ' --anyway' : ''}`,
    );
    throw error;
  }
}

async function report(cli: Cli, host: CellId, reached: Reached | undefined): Promise<void> {
  if (isMachineOutput(cli)) await printData(cli, { removed: host, isUninstalled: reached !== undefined });
  else cli.print(cli.format === 'name' ? host : `Removed ${host} from the cluster.`);
  cli.note(
    reached === undefined
      ? 'If the host is still running, uninstall Skep on it: sh /opt/skep/current/install.sh --uninstall --no-drain'
      : "The host's configuration, logs and other data were kept. To delete them, log in to that host and run: sh /var/lib/skep-install/install.sh --uninstall --purge",
  );
}
