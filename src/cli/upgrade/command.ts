/** `skep upgrade`: installs another release on the hosts of the cluster, or on this host. */

import { SkepError } from '../../base/core/errors.ts';
import { type Cli, runCli } from '../cli.ts';
import { Command, Option } from '../command.ts';
import { parseWhole } from '../core/quantity.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { type EtcdUpgrade, upgradeCluster } from './cluster.ts';
import { refuseNewerRecords } from './newer-records.ts';
import type { HostAction } from './release-file.ts';
import { openReleaseFile, type ReleaseFile, upgradeHere } from './release-file.ts';

const manual = `
Sends a release file to the hosts, one after the other. It uses the connection between the
agent and a server, so it needs no SSH. On each host install.sh checks the file, installs it
and restarts the agent. If that fails, the host rolls back to its old release by itself.
Containers run on.

Without a file, the hosts get the release of this command. That is for a cluster that 'skep
host add' made: the command logs in to a server with ssh, and signs with the key there.
The hosts keep their etcd. --etcd brings a fix of it, also when they have this version of
Skep. Add --etcd-minor to move to the next minor version of etcd, after an automatic backup.

Hosts that are only cells come first, --cells of them at a time. Then the servers follow,
one at a time, the leader last. After each step the command waits until agent, engine,
instances and servers are well. At the first problem it stops and says why. Type the same
command again to continue with the other hosts.

--plan sends the file and only checks whether every host could install it. --rollback
takes each host that runs the file's version back to its previous release. It refuses while
the cluster has records that the older release cannot read, and names them. --local upgrades
only this host and asks no other.

Examples:
  $ skep upgrade
  $ skep upgrade --etcd apt
  $ skep upgrade --etcd apt --etcd-minor 3.5
  $ skep upgrade skep-0.3.0-linux-x64.run --plan
  $ skep upgrade skep-0.3.0-linux-x64.run --cells 5
  $ skep upgrade skep-0.3.0-linux-x64.run --rollback`;

const maxCellsAtOnce = 100;

interface Flags {
  readonly cells: number;
  readonly check?: boolean;
  readonly rollback?: boolean;
  readonly force?: boolean;
  readonly local?: boolean;
  readonly etcd?: readonly string[];
  readonly etcdMinor?: string;
  readonly via?: readonly string[];
}

export function upgradeCommand(host: Host): Command {
  const command = new Command('upgrade')
    .description('Upgrades the hosts of the cluster, one after the other. Containers run on.')
    .argument('[files...]', 'a release file for each CPU architecture (default: the release of this command)')
    .option(
      '--cells <n>',
      'how many cells to upgrade at the same time; servers always go one by one',
      (text) => parseWhole('--cells', text, 1, maxCellsAtOnce),
      1,
    )
    .addOption(
      new Option('--plan', 'check whether it would work, and change nothing')
        .formerly('--check')
        .conflicts('rollback'),
    )
    .option('--rollback', "take hosts that run the file's version back to their previous release")
    .addOption(
      new Option(
        '--anyway',
        'with --rollback: roll back although that release cannot read all records',
      ).formerly('--force'),
    )
    .option('--local', 'this host only')
    .option(
      '--via <host>',
      'without a file: how to log in to a server',
      (text, before: readonly string[] | undefined) => [...(before ?? []), text],
    )
    .addOption(
      new Option('--etcd <file>', "without a file: a release of etcd, or 'apt' for the hosts' newest package")
        .argParser((text, before: readonly string[] | undefined) => [...(before ?? []), text])
        .conflicts(['rollback', 'local']),
    )
    .option(
      '--etcd-minor <version>',
      'with --etcd: back up the store, then upgrade etcd to this minor version',
    )
    .details(manual)
    .action((files: string[], flags: Flags) => runCli(host, command, (cli) => upgrade(cli, files, flags)));
  return withGlobals(command);
}

async function upgrade(cli: Cli, paths: readonly string[], flags: Flags): Promise<number> {
  const action: HostAction =
    flags.check === true ? 'check' : flags.rollback === true ? 'rollback' : 'install';
  const files = await Promise.all(paths.map(openReleaseFile));
  const version = files.length === 0 ? cli.io.version : oneVersion(files);
  const isForced = flags.force === true;
  if (isForced && action !== 'rollback')
    throw new SkepError('InvalidRequest', '--force works only with --rollback', { hint: 'leave it out' });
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
    throw new SkepError('InvalidRequest', 'a release file has its own etcd', { hint: 'leave out --etcd' });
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
    const { withOwnRelease } = await import('./own-release.ts');
    return await withOwnRelease(cli, { via, etcd, etcdMinor }, send);
  }
  if (files.length === 0)
    throw new SkepError('InvalidRequest', '--local needs a release file', { field: 'FILE' });
  const own = files.find(({ arch }) => arch === process.arch);
  if (own !== undefined) return await upgradeHere(cli, action, own.path, isForced);
  throw new SkepError('InvalidRequest', `this host is linux-${process.arch}, and no file is for that`, {
    field: 'FILE',
  });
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
      hint: 'name one file for each CPU architecture, all of the same version',
    },
  );
}
