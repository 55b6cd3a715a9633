/** `skep show` for an LRP: prints its non-default settings and its instances. */

import { factsOf, fieldText } from '../../api/updates/definition-diff.ts';
import { rolloutText } from '../../api/updates/rollout-text.ts';
import { desiredLrpSpecSchema } from '../../model/desired-lrp.ts';
import { type Cli, isData, printData } from '../cli.ts';
import { type Exit } from '../io.ts';
import { findLrp } from '../lookup.ts';
import { withLocalTimes } from '../volumes/new-data.ts';

export async function showLrp(cli: Cli, guid: string): Promise<Exit | undefined> {
  const view = await findLrp(cli, guid);
  if (isData(cli)) return await printData(cli, view);
  if (cli.format === 'name') {
    cli.print(guid);
    return;
  }
  const { desired, rollout } = view;
  const { domain } = desired;
  const usual = factsOf(desiredLrpSpecSchema.parse({ guid, image: 'any' }));
  const facts = [
    ['service', guid],
    ['application', domain],
    ...[...factsOf(desired)].filter(([field, text]) => field === 'image' || text !== usual.get(field)),
    ['change', rollout === undefined ? '' : withLocalTimes(cli, rolloutText(guid, rollout))],
  ].filter(([, text]) => text !== '');
  const width = Math.max(...facts.map(([field = '']) => fieldText(field).length));
  for (const [field = '', text] of facts) cli.print(`${fieldText(field).padEnd(width)}  ${text}`);
  cli.print('');
  return { words: ['ps', guid] };
}
