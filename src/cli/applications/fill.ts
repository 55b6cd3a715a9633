/** Populates an application's volumes from local directories before any service uses them. */
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { volumeMounts, volumeText } from '../../model/volume-use.ts';
import type { Cli } from '../session/cli.ts';
import { askFor, mayAsk } from '../session/prompt.ts';
import { fillVolume } from '../volumes/archive.ts';
import type { Loaded } from './load.ts';

interface Filling extends Pick<Loaded, 'fills'> {
  readonly spec: ApplicationSpec;
}

export function refuseUnknownRefill({ fills }: Filling, refill: readonly string[]): void {
  const name = refill.find((one) => !fills.some(({ volume }) => volume === one));
  if (name === undefined) return;
  const names = fills.map(({ volume }) => volume).join(', ');
  throw new SkepError('InvalidRequest', `--refill: no volume named "${name}" is populated from a directory`, {
    field: '--refill',
    hint: names === '' ? 'remove --refill' : `volumes populated from directories: ${names}`,
  });
}

/** Prompts up front, so that the user need not wait between prompts. Returns the volumes that were populated. */
export async function fillVolumes(
  cli: Cli,
  { spec, fills }: Filling,
  plan: ApplicationPlan,
): Promise<string[]> {
  const due: { volume: string; path: string; isReplaced: boolean }[] = [];
  for (const { volume, path } of fills) {
    const action = plan.volumes.find(({ name }) => name === volume)?.action;
    if (action === 'fill') due.push({ volume, path, isReplaced: false });
    else if (
      action === 'refill' ||
      (action === 'outdated' && (await wantsRefill(cli, spec.name, volume, path)))
    )
      due.push({ volume, path, isReplaced: true });
  }
  for (const { volume, path, isReplaced } of due) {
    const id = { domain: spec.name, name: volume };
    cli.note(`Populating volume ${volumeText(id)} from ${path}`);
    await fillVolume(cli, id, path, { cell: cellFor(spec, plan, volume), isReplaced });
  }
  return due.map(({ volume }) => volume);
}

/** `--yes` does not confirm this, because the volume may contain newer user data. */
async function wantsRefill(cli: Cli, domain: string, name: string, path: string): Promise<boolean> {
  const text = volumeText({ domain, name });
  const question = `Replace the data in volume ${text} with the contents of ${path}? A copy of the previous data is retained. [y/N]`;
  if (cli.flags.yes !== true && mayAsk(cli) && /^y(es)?$/i.test(await askFor(cli, question, '--refill')))
    return true;
  cli.warn(
    `Volume ${text} keeps its current data. To replace the data with the contents of ${path}: skep up --refill ${name}`,
  );
  return false;
}

/**
 * Returns the planned cell of a service that mounts the volume. The service with the most volumes wins, because they
 * must share a home.
 */
function cellFor({ services }: ApplicationSpec, plan: ApplicationPlan, name: string): string | undefined {
  return services
    .filter(({ lrp }) => volumeMounts(lrp).some(({ volume }) => volume === name))
    .toSorted((a, b) => volumeMounts(b.lrp).length - volumeMounts(a.lrp).length)
    .flatMap(({ lrp }) => plan.services.find(({ guid }) => guid === lrp.guid)?.moves ?? [])[0]?.to;
}
