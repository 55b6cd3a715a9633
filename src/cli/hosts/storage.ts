/** `skep host storage`: puts a host's volumes on XFS. */
import type { CellId } from '../../model/ids.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { expectedHosts, type Reached, reachHost, reachLocalHost } from './reach.ts';
import { requestOf, type StorageFlags, type StorageRequest, withStorageFlags } from './storage-flags.ts';
import { applyStorage, planStorage } from './storage-step.ts';
import { untilNothingLeft } from './wait.ts';

const manual = `
On XFS, syncs and backups pause containers only briefly, and 'skep rollback --data' is
available. The pool is either a preallocated file on the host's ext4 disk, or a spare device.

Skep copies existing volumes while they are in use, then stops their services once to copy
and verify the last changes. It keeps the original data until you delete it. Run the command
again to resume after an interruption, to grow the pool, or to move in newly adopted volumes.

HOST is the host's name or an SSH destination. The command needs root access over SSH, unless
you run it on that host.

Examples:
  $ skep host storage host-a --size 100G
  $ skep host storage admin@10.0.0.3 --device /dev/sdb
  $ skep host storage host-a --delete-originals`;

const settleLimitMs = 5 * 60_000;

export function hostStorageCommand(host: CliProcess): Command {
  const command: Command = withStorageFlags(new Command('storage'))
    .summary("put a host's volumes on XFS, for snapshots and short pauses")
    .description("Creates or grows an XFS storage pool on a host, and moves the host's volumes into it.")
    .argument('<host>', "host name from 'skep hosts', or an SSH destination")
    .details(manual)
    .action((given: string, flags: StorageFlags) =>
      runCli(host, command, (cli) => changeStorage(cli, given, flags)),
    );
  return withGlobals(command);
}

async function changeStorage(cli: Cli, given: string, flags: StorageFlags): Promise<undefined> {
  const request = requestOf(flags);
  const host = (await reachLocalHost(cli, given)) ?? (await reachOverSsh(cli, given));
  const { name } = host;

  try {
    const steps = await planStorage(host, request);
    const say = flags.plan && !isMachineOutput(cli) ? cli.print : cli.warn;
    say(steps.length === 0 ? `${name} has no original data to delete.` : `On ${name}, Skep will:`);
    for (const step of steps) say(`  - ${step}`);

    const isApplied = !flags.plan && steps.length > 0;
    if (isApplied) {
      await confirm(cli, `Change the storage of ${name}?`);
      await applyAndSettle(cli, host, request);
    }

    const done =
      request === 'delete-originals'
        ? `Deleted the original data on ${name}.`
        : `The volumes of ${name} are on XFS.`;
    if (isMachineOutput(cli)) await printData(cli, { host: name, steps, isApplied });
    else if (isApplied) cli.print(cli.format === 'name' ? name : done);
  } finally {
    host.remote.close();
  }
}

async function reachOverSsh(cli: Cli, given: string): Promise<Reached> {
  const known = await expectedHosts(cli, await cli.client.call('status', {}, { signal: cli.signal }));
  const hint =
    "Specify another SSH destination with 'skep host storage USER@ADDRESS', or run the command on that host";
  return await reachHost(cli, given, known, hint);
}

/** Waits for the services that were ready before. A host that is not a server has no API to ask about them. */
async function applyAndSettle(cli: Cli, host: Reached, request: StorageRequest): Promise<void> {
  const health = () =>
    cli.client.call('getHostHealth', { params: { id: host.name as CellId } }, { signal: cli.signal });
  const before = await health().catch(() => undefined);

  await applyStorage(cli, host, request);
  if (before === undefined) return;

  const late = 'has its volumes on XFS, but is still unhealthy';
  const wait = { host: host.name, late, limitMs: settleLimitMs, hint: "for details, run 'skep status'" };
  await untilNothingLeft(cli, wait, async () => {
    const { lacks, unready } = await health();
    const stopped = unready.filter(({ guid }) => !before.unready.some((other) => other.guid === guid));
    const left = [
      ...lacks.filter((one) => !before.lacks.includes(one)),
      ...stopped.map(({ reason }) => reason),
    ];
    return left.length > 0 || (await isReported(cli, host, request))
      ? left
      : ['the host has not reported its pool yet'];
  });
}

/** The agent notices a larger pool only at its next check, and until then the status would show the old size. */
async function isReported(cli: Cli, { name }: Reached, request: StorageRequest): Promise<boolean> {
  if (request === 'delete-originals') return true;

  const { presence } = await cli.client.call('getCell', { params: { id: name as CellId } }, cli);
  const { state, file } = presence.volumeDisk?.pool ?? {};
  return state === 'mounted' && ('device' in request || file?.sizeMb === request.bytes / 2 ** 20);
}
