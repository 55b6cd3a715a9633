/** `skep storage-step`: the part of `skep host storage` that runs as root on the host, under the installer's lock. */
import { loadHostConfig } from '../../daemon/agent-config-file.ts';
import { planPool } from '../../daemon/core/pool-plan.ts';
import { inspectHost } from '../../daemon/pool/inspect.ts';
import { deleteOriginals, planDeletion } from '../../daemon/pool/originals.ts';
import { PoolHost } from '../../daemon/pool/pool-host.ts';
import { setUpPool } from '../../daemon/pool/set-up.ts';
import { requestOf, type StorageFlags, withStorageFlags } from '../hosts/storage-flags.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

export function storageStepCommand(host: CliProcess): Command {
  const command: Command = withStorageFlags(new Command('storage-step'))
    .description("Runs the local part of 'skep host storage'. For internal use only.")
    .details('\nExample:\n  $ skep storage-step --size 100G --plan')
    .action((flags: StorageFlags) => runCli(host, command, (cli) => runStep(cli, flags)));
  return withGlobals(command);
}

async function runStep(cli: Cli, flags: StorageFlags): Promise<undefined> {
  const request = requestOf(flags);
  const host = new PoolHost(loadHostConfig({}, "run 'skep host storage HOST'"), cli.signal, cli.print);
  await host.inferRecord();

  let steps: string[];
  if (request === 'delete-originals') {
    steps = await planDeletion(host);
    if (!flags.plan) await deleteOriginals(host);
  } else {
    const facts = await inspectHost(host, request);
    steps = planPool(facts, request);
    if (!flags.plan) await setUpPool(host, facts, request);
  }

  if (flags.plan) for (const step of steps) cli.print(step);
}
