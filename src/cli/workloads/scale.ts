/** `skep scale`: changes how many instances of an LRP run. */

import { leavesText } from '../../api/volumes/kept-data.ts';
import { plural } from '../../base/core/text.ts';
import { maxInstances } from '../../model/instance-name.ts';
import { parseWhole } from '../core/quantity.ts';
import { previewScale } from '../hosts/preview.ts';
import { findLrp, requireWholeName } from '../names/lookup.ts';
import { Command, planOption } from '../parsing/command.ts';
import { type WaitFlags, withGlobals, withWaitFlags } from '../parsing/flags.ts';
import { awaitLrp } from '../progress/await-lrp.ts';
import { tellLostLogins } from '../routes/of-login.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { tellImageData } from '../volumes/image-data.ts';

const manual = `
Scaling down stops the instances with the highest indexes, and scaling to 0 stops the
service until you scale it up again. The command waits in the same way as 'skep run'. If the
service uses --autoscale, N must be within its range, and autoscaling continues from there.

The Docker syntax NAME=N is also accepted.

Examples:
  $ skep scale hello 10
  $ skep scale hello 0 --detach`;

export function scaleCommand(host: CliProcess): Command {
  const command = new Command('scale')
    .description('Sets the number of instances of a service.')
    .usage('[OPTIONS] NAME N')
    .argument('<name>', 'service name')
    .argument('<n>', 'number of instances to run', (text) => parseWhole('N', text, 0, maxInstances));
  withWaitFlags(command).addOption(planOption());
  command.details(manual).action((name: string, instances: number, flags: WaitFlags & { plan?: boolean }) =>
    runCli(host, command, async (cli) => {
      if (flags.plan === true) return await previewScale(cli, name, instances);

      const code = await scale(cli, name, instances, flags);
      if (isMachineOutput(cli)) await printData(cli, await findLrp(cli, name));
      return code;
    }),
  );
  return withGlobals(command);
}

/** For `-o json`: the LRPs after a change, as `skep ps` lists them. */
export async function printChanged(cli: Cli, lrps: readonly { readonly guid: string }[]): Promise<void> {
  if (!isMachineOutput(cli)) return;
  const guids = [...new Set(lrps.map(({ guid }) => guid))];
  await printData(cli, await Promise.all(guids.map((guid) => findLrp(cli, guid))));
}

export async function scale(cli: Cli, name: string, instances: number, flags: WaitFlags): Promise<number> {
  const { client, signal } = cli;
  const { guid, instances: before } = (await findLrp(cli, name)).desired;
  requireWholeName(name, guid);
  if (instances < before) await tellImageData(cli, { guid }, { container: leavesText });
  if (instances === 0) await tellLostLogins(cli, [guid]);
  const { desired, notes = [] } = await client.call(
    'updateLrp',
    { params: { guid }, body: { instances } },
    { signal },
  );
  for (const note of notes) cli.warn(note);
  if (cli.format === 'name') cli.print(guid);
  const takeBack = `skep scale ${guid} ${before}`;
  if (flags.detach !== true)
    return await awaitLrp(cli, { guid, wanted: instances, desired, timeoutMs: flags.timeout, takeBack });
  cli.note(`Scaling ${guid} to ${plural(instances, 'instance')}. To check its progress: skep ps ${guid}`);
  return 0;
}
