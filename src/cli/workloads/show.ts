/** `skep show` for a service: prints its description and its instances. */

import { describeService } from '../../wording/descriptions/service.ts';
import { findLrp } from '../names/lookup.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { printDescription, timeFormatOf } from '../session/print-description.ts';
import { type Exit } from '../terminal/io.ts';

export async function showLrp(cli: Cli, guid: string): Promise<Exit | undefined> {
  const view = await findLrp(cli, guid);
  if (isMachineOutput(cli)) return await printData(cli, view);
  if (cli.format === 'name') {
    cli.print(guid);
    return;
  }
  printDescription(cli, 'service', guid, describeService(view, timeFormatOf(cli)));
  cli.print('');
  return { words: ['ps', guid] };
}
