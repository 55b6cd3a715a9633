/** `skep show` for a service: prints its description and its instances. */

import { describeService } from '../../wording/descriptions/service.ts';
import { type Cli, isData, printData } from '../cli.ts';
import { type Exit } from '../io.ts';
import { findLrp } from '../lookup.ts';
import { printDescription, timeFormatOf } from '../print-description.ts';

export async function showLrp(cli: Cli, guid: string): Promise<Exit | undefined> {
  const view = await findLrp(cli, guid);
  if (isData(cli)) return await printData(cli, view);
  if (cli.format === 'name') {
    cli.print(guid);
    return;
  }
  printDescription(cli, 'service', guid, describeService(view, timeFormatOf(cli)));
  cli.print('');
  return { words: ['ps', guid] };
}
