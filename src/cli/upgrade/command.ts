/** `skep upgrade`: installs another release on the hosts of the cluster, or on this host. */

import { SkepError } from '../../base/core/errors.ts';
import { parseWhole } from '../core/quantity.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { type EtcdUpgrade, upgradeCluster } from './cluster.ts';
import { refuseNewerRecords } from './newer-records.ts';
import type { HostAction } from './release-file.ts';
import { openReleaseFile, type ReleaseFile, upgradeHere } from './release-file.ts';

const manual = `
Sends a release file to each host in turn over the agent's own connection, so SSH is not
needed. On each host, install.sh verifies the file, installs it and restarts the agent. If
that fails, the host automatically rolls back to its previous release. Containers keep
running.

Without a file, hosts are upgraded to this client's release. The command connects to a server
over SSH and signs the release with the key that 'skep host add' stored there. If you
installed the cluster manually, set SKEP_RELEASE_KEY to your private key file.

Hosts keep their current etcd unless you supply a patch release with --etcd, which works even
if Skep is already up to date. Add --etcd-minor to move to the next minor version of etcd,
after an automatic backup. Without a signing key, --etcd requires SSH access to every host.

Regular hosts are upgraded first, in batches set by --cells. Servers follow one at a time,
with the leader last. After each step, the command waits for the agent, container engine,
instances and servers to be healthy. It stops at the first problem and reports the cause.
Run it again to continue with the remaining hosts.

--plan sends the file but only checks that every host could install it. --rollback returns
each host running the file's version to its previous release. If the cluster has records
that the older release cannot read, it lists them and refuses to continue. --local upgrades
only this host, without contacting any other.

Examples:
  $ skep upgrade
  $ skep upgrade --etcd apt
  $ skep upgrade --etcd apt --etcd-minor 3.5
  $ skep upgrade skep-0.6.0-linux-x64.run --plan
  $ skep upgrade skep-0.6.0-linux-x64.run --cells 5
  $ skep upgrade skep-0.6.0-linux-x64.run --rollback`;

const maxCellsAtOnce = 100;

interface Flags {
  readonly cells: number;
  readonly plan?: boolean;
  readonly rollback?: boolean;
  readonly anyway?: boolean;
  readonly local?: boolean;
  readonly etcd?: readonly string[];
  readonly etcdMinor?: string;
  readonly via?: readonly string[];
}

export function upgradeCommand(host: CliProcess): Command {
  const command = new Command('upgrade')
    .description('Performs a rolling upgrade of Skep on all hosts. Containers keep running.')
    .argument('[files...]', "one release file per CPU architecture (default: this client's release)")
    .option(
      '--cells <n>',
      'number of hosts to upgrade at once; servers are always upgraded one at a time',
      (text) => parseWhole('--cells', text, 1, maxCellsAtOnce),
      1,
    )
    .addOption(
      new Option('--plan', 'check whether the upgrade would work, without applying it').conflicts('rollback'),
    )
    .option('--rollback', "roll back hosts running the release file's version to their previous release")
    .addOption(
      new Option(
        '--anyway',
        'with --rollback, continue even if the older Skep version cannot read part of the cluster state',
      ).alias('--force'),
    )
    .option('--local', 'upgrade only this host')
    .option(
      '--via <host>',
      'SSH destination of a host, when upgrading without a release file (repeatable)',
      (text, before: readonly string[] | undefined) => [...(before ?? []), text],
    )
    .addOption(
      new Option(
        '--etcd <file>',
        "etcd release archive, or 'apt' for the latest package; not valid with a Skep release file",
      )
        .argParser((text, before: readonly string[] | undefined) => [...(before ?? []), text])
        .conflicts(['rollback', 'local']),
    )
    .option(
      '--etcd-minor <version>',
      'with --etcd, back up the cluster state, then upgrade etcd to this minor version',
    )
    .details(manual)
    .action((files: string[], flags: Flags) => runCli(host, command, (cli) => upgrade(cli, files, flags)));
  return withGlobals(command);
}

async function upgrade(cli: Cli, paths: readonly string[], flags: Flags): Promise<number> {
  const action: HostAction = flags.plan === true ? 'check' : flags.rollback === true ? 'rollback' : 'install';
  const files = await Promise.all(paths.map(openReleaseFile));
  const version = files.length === 0 ? cli.io.version : oneVersion(files);
  const isForced = flags.anyway === true;
  if (isForced && action !== 'rollback')
    throw new SkepError('InvalidRequest', '--anyway requires --rollback', { hint: 'remove --anyway' });
  const { via = [], etcd = [], etcdMinor } = flags;
  if (etcdMinor !== undefined && etcd.length === 0)
    throw new SkepError('InvalidRequest', '--etcd-minor requires --etcd', {
      hint: 'add --etcd apt or --etcd FILE',
    });
  if (etcdMinor !== undefined && !/^\d+\.\d+$/.test(etcdMinor))
    throw new SkepError('InvalidRequest', '--etcd-minor takes a minor version, such as 3.5', {
      field: '--etcd-minor',
    });
  if (etcd.length > 0 && files.length > 0)
    throw new SkepError(
      'InvalidRequest',
      '--etcd cannot be used with a release file, which already includes etcd',
      { hint: 'remove --etcd' },
    );
  if (flags.local !== true) {
    if (action === 'rollback') await refuseNewerRecords(cli, version, isForced);
    const send = (some: readonly ReleaseFile[], etcdUpgrade?: EtcdUpgrade): Promise<number> =>
      upgradeCluster(cli, {
        files: some,
        version,
        action,
        cellsAtOnce: flags.cells,
        etcd: etcdUpgrade,
      });
    if (files.length > 0 || action === 'rollback') return await send(files);
    const { runWithOwnRelease } = await import('./own-release.ts');
    return await runWithOwnRelease(cli, { via, etcd, etcdMinor }, send);
  }
  if (files.length === 0)
    throw new SkepError('InvalidRequest', '--local requires a release file', { field: 'FILE' });
  const own = files.find(({ arch }) => arch === process.arch);
  if (own !== undefined) return await upgradeHere(cli, action, own.path, isForced);
  throw new SkepError(
    'InvalidRequest',
    `no release file for linux-${process.arch}, which this host requires`,
    {
      field: 'FILE',
    },
  );
}

function oneVersion(files: readonly ReleaseFile[]): string {
  const versions = new Set(files.map(({ version }) => version));
  const [version] = versions;
  const arches = new Set(files.map(({ arch }) => arch));
  if (version !== undefined && versions.size === 1 && arches.size === files.length) return version;
  throw new SkepError(
    'InvalidRequest',
    'the files must have the same version and be for different CPU architectures',
    {
      field: 'FILE',
      hint: 'specify one file per CPU architecture, all with the same version',
    },
  );
}
