/** `skep host add`: creates a cluster from fresh hosts, or adds them to the current cluster. */

import { SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import { ipAddress } from '../../model/ip.ts';
import type { PoolRequest } from '../../model/storage-pool.ts';
import { checkContextName } from '../core/context.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import { checkDestination } from '../ssh/core/ssh-words.ts';
import type { CliProcess } from '../terminal/io.ts';
import { addPools, poolLines } from './add-pools.ts';
import { type AddPlan, behindNat, getsRelease, type HostPlan } from './core/plan.ts';
import { endText } from './core/plan-prose.ts';
import { finish } from './finish.ts';
import { type Visits, withVisits } from './members.ts';
import {
  type RestoreFlags,
  refuseWithoutRestore,
  restoreOptionsOf,
  withRestoreFlags,
} from './restore/flags.ts';
import { refuseTakenName } from './save-context.ts';
import { setUp } from './set-up.ts';
import { showPlan } from './show-plan.ts';
import { deviceOption, sizeOption } from './storage-flags.ts';
import { type AddOptions, printRefusals, survey } from './survey.ts';

const manual = `
Connects to each host with your SSH client, using your configuration, agent, jump hosts and
known hosts. If you do not log in as root, it uses sudo. The command checks each host, tests
the ports between them, shows the plan and asks for confirmation. It then runs install.sh on
all hosts in parallel and saves a context. If ufw or firewalld is active, the plan lists the
rules that Skep will add.

Without a context, the hosts form a new cluster and the first three become its servers. With
a context, they join that cluster and install the same release, which also requires SSH
access to one of its servers.

Installation continues if the connection drops. Run the same command again to resume.

You can also use this command to readmit a host that is locked out of the cluster, without
losing its data. If your context has expired, specify any server to get a new certificate.

For disaster recovery after losing all hosts, use --restore. It restores the cluster state,
volumes and built images onto the new hosts and starts the services. You need the backup
passphrase and the credentials for the backup target. The plan lists what will be restored
and what is missing. The exit status is 9 if anything is not running afterwards.

Add --drill to test a restore on spare hosts while the real cluster is running, then clean
them up with 'skep host wipe'.

Examples:
  $ skep host add root@host-a root@host-b root@host-c
  $ skep host add admin@host-d
  $ skep host add --new --name lab lab-1 --address lab-1=10.0.0.21
  $ skep host add --restore s3:s3.example.com/backups/skep root@new-a root@new-b`;

interface Flags extends RestoreFlags {
  readonly plan?: boolean;
  readonly new?: boolean;
  readonly name?: string;
  readonly address?: readonly string[];
  readonly mesh?: boolean;
  readonly meshRange?: string;
  readonly via?: string;
  readonly etcd?: readonly string[];
  readonly allowSelinux?: boolean;
  readonly firewall?: boolean;
  readonly storageSize?: PoolRequest;
  readonly storageDevice?: PoolRequest;
  readonly anyway?: boolean;
}

export function hostAddCommand(host: CliProcess): Command {
  const command = new Command('add')
    .alias('create')
    .summary('create a cluster, or add hosts to the current one')
    .description('Installs Skep on hosts over SSH, either creating a cluster or joining the current one.')
    .argument('<hosts...>', 'USER@HOST, ssh://USER@HOST:PORT, or a name from ~/.ssh/config')
    .option('--plan', 'preview the changes without applying them')
    .addOption(new Option('--new', 'create a new cluster even if a context is selected').conflicts('via'))
    .option('--name <name>', 'name of the new context (default: default)', checkContextName)
    .option(
      '--address <host=ip>',
      'IP address that other hosts use to reach the host, or "none" if it is behind NAT (default: the SSH address)',
      (text, before: readonly string[] | undefined) => [...(before ?? []), text],
    )
    .option(
      '--mesh',
      'connect the hosts of a new cluster over WireGuard (default if they have no private network)',
    )
    .option('--no-mesh', 'disable WireGuard, even if hosts communicate over public IP addresses')
    .addOption(
      new Option('--mesh-range <range>', 'IP range for a new mesh (default: 198.18.0.0/16)').implies({
        mesh: true,
      }),
    )
    .option('--via <host>', 'SSH destination of an existing server', checkDestination)
    .option(
      '--etcd <file>',
      "etcd release file, one per CPU architecture (default: the etcd installed on a host, or its distribution's package)",
      (text, before: readonly string[] | undefined) => [...(before ?? []), text],
    )
    .addOption(
      sizeOption('--storage-size', 'store volumes in an XFS pool of this size on each new host').conflicts([
        'storageDevice',
        'restore',
      ]),
    )
    .addOption(
      deviceOption(
        '--storage-device',
        'store volumes in an XFS pool on this empty device of each new host',
      ).conflicts('restore'),
    )
    .option('--allow-selinux', 'install even if SELinux is in enforcing mode')
    .addOption(
      new Option('--no-firewall', 'do not add ufw or firewalld rules on the new hosts').default(true),
    )
    .option('--anyway', 'add the hosts even if ports between them are blocked')
    .details(manual)
    .action((hosts: string[], flags: Flags) =>
      runCli(host, command, (cli) =>
        withVisits(cli, (visits) => addOrRestore(cli, visits, optionsOf(hosts, flags), flags)),
      ),
    );
  return withGlobals(withRestoreFlags(command));
}

function optionsOf(hosts: readonly string[], flags: Flags): AddOptions {
  const destinations = [...new Set(hosts.map(checkDestination))];
  const addresses = (flags.address ?? []).map((text): [string, string] => {
    const [name = '', address = ''] = text.split('=');
    const destination = destinations.find((one) => one === name || one.endsWith(`@${name}`));
    const known = address === behindNat ? address : ipAddress(address);
    if (destination !== undefined && known !== undefined) return [destination, known];
    throw new SkepError(
      'InvalidRequest',
      `invalid --address ${JSON.stringify(text)}: expected HOST=IP for one of the hosts being added`,
      {
        hint: `for example --address ${destinations[0]}=10.0.0.11`,
      },
    );
  });
  return {
    destinations,
    addresses: new Map(addresses),
    mesh: flags.mesh,
    meshRange: flags.meshRange,
    isNew: flags.new === true,
    via: flags.via,
    etcdFiles: flags.etcd,
    allowsSelinux: flags.allowSelinux,
    leavesFirewalls: flags.firewall === false,
    ignoresClosedPorts: flags.anyway,
  };
}

async function addOrRestore(cli: Cli, visits: Visits, options: AddOptions, flags: Flags): Promise<number> {
  if (flags.restore === undefined) {
    refuseWithoutRestore(flags);
    return await add(cli, visits, options, flags);
  }
  const { restoreCluster } = await import('./restore/restore.ts');
  return await restoreCluster(cli, visits, restoreOptionsOf(cli, options, flags.restore, flags), flags);
}

async function add(
  cli: Cli,
  visits: Visits,
  options: AddOptions,
  { name: contextName, plan: isOnlyPlan, storageSize, storageDevice }: Flags,
): Promise<number> {
  const found = await survey(cli, visits, options);
  const { plan, cluster } = found;
  refuseTakenName(cli, contextName, cluster?.id);
  showPlan(cli, found);
  const pool = storageSize ?? storageDevice;
  for (const line of pool ? poolLines(plan.hosts, pool) : [])
    (isMachineOutput(cli) ? cli.note : cli.print)(line);
  if (isOnlyPlan === true) {
    await printHosts(cli, plan, (host) => !getsRelease(host));
    return exitCodes.done;
  }
  const changed = plan.hosts.filter(({ action }) => action !== 'keep');
  if (changed.length > 0) await confirm(cli, `Set up ${plural(changed.length, 'host')}?`);
  const { server, failures, notes } = await setUp(cli, visits, found).catch((error: unknown) => {
    if (cli.signal.aborted)
      cli.warn(
        'Installations already in progress will continue on their hosts. Run the same command again to finish.',
      );
    throw error;
  });
  for (const note of notes) cli.warn(note);
  printRefusals(cli, failures);
  const isIn = ({ destination }: { destination: string }): boolean =>
    !failures.some((one) => one.destination === destination);
  const done = plan.hosts.filter(isIn);
  const isUsable = server !== undefined && (await finish(cli, server, done, contextName));
  const hasPools =
    pool === undefined || (server !== undefined && (await addPools(cli, visits, server, done, pool)));
  await printHosts(cli, plan, isIn);
  if (failures.length > 0) {
    cli.warn(`skep: ${failures.length} of ${plural(plan.hosts.length, 'host')} could not be added`);
    cli.warn('  hint: fix the cause, then run the same command again to resume');
    return done.length > 0 ? exitCodes.partial : exitCodes.failed;
  }
  if (!isUsable || !hasPools) return exitCodes.partial;
  cli.note(endText(done));
  return exitCodes.done;
}

async function printHosts(cli: Cli, { hosts }: AddPlan, isIn: (host: HostPlan) => boolean): Promise<void> {
  const rows = hosts.map((host) => {
    const { destination, name, role, address } = host;
    return { destination, name, role, address, isInCluster: isIn(host) };
  });
  if (isMachineOutput(cli)) await printData(cli, rows);
}
