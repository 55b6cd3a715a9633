/** `skep up -V`: recreates anonymous volumes, so that they are populated from the new image. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { anonymousMounts, keptAnonymousText } from '../../model/anonymous-volumes.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { listLrps } from '../names/lookup.ts';
import type { Cli } from '../session/cli-parts.ts';
import { confirm } from '../session/prompt.ts';
import { emptyVolume } from '../volumes/archive.ts';
import { stopService } from '../workloads/stop.ts';

interface Renewal {
  readonly guid: string;
  readonly volumes: readonly VolumeId[];
}

/** Looks at the deployed configuration, because that includes the volumes for each image's `VOLUME`. */
export async function findRenewals(
  cli: Cli,
  { name: domain, services }: ApplicationSpec,
  only: readonly string[] | undefined,
): Promise<Renewal[]> {
  const view = await applicationIfAny(cli, domain);
  if (view === undefined) return [];
  const { spec } = await cli.client.call('getApplicationSpec', { params: { name: domain }, query: {} }, cli);

  const selected = only ?? services.map(({ name }) => name);
  return spec.services.flatMap(({ name, lrp }) => {
    const mounts = selected.includes(name) ? anonymousMounts(name, lrp, spec.volumes) : [];
    const volumes = view.volumes.flatMap((one) => {
      const instance = lrp.everyCell ? one.home : /\d+$/.exec(one.name)?.[0];
      return mounts.some(({ volume }) => one.name === `${volume}.${instance}`)
        ? { domain, name: one.name }
        : [];
    });
    return volumes.length === 0 ? [] : { guid: lrp.guid, volumes };
  });
}

const namesOf = (renewals: readonly Renewal[]): string =>
  renewals.flatMap(({ volumes }) => volumes.map(volumeText)).join(', ');

export function withRenewals(plan: ApplicationPlan, renewals: readonly Renewal[]): ApplicationPlan {
  if (renewals.length === 0) return plan;
  const warnings = [
    ...plan.warnings.filter((text) => !text.includes(keptAnonymousText)),
    ...renewals.map((one) => `-V stops ${one.guid} and recreates ${namesOf([one])} from the image`),
  ];
  return { ...plan, hasChanges: true, warnings };
}

/** The services stay stopped until the deployment, or their old image would populate the volumes. */
export async function renewVolumes(
  cli: Cli,
  application: string,
  renewals: readonly Renewal[],
): Promise<void> {
  if (renewals.length === 0) return;
  await confirm(cli, `Recreate ${namesOf(renewals)}? The current data is kept as an old copy.`);

  // The messages of `skep stop` and `skep volume import` would be confusing here.
  const quiet: Cli = { ...cli, format: 'table', print: () => undefined, note: () => undefined };
  const running = await listLrps(cli, application);
  for (const { guid, volumes } of renewals.toReversed()) {
    const lrp = running.find(({ desired }) => desired.guid === guid)?.desired;
    if (lrp !== undefined)
      cli.note(`Stopping ${guid}. If this command fails, start it again with: skep start ${guid}`);
    if (lrp !== undefined && (await stopService(quiet, lrp)) !== exitCodes.done)
      throw new SkepError('Unavailable', `${guid} did not stop, so its volumes were not recreated`, {
        hint: `skep why ${guid}`,
      });

    for (const volume of volumes) {
      await emptyVolume(quiet, volume);
      cli.note(
        `Recreated ${volumeText(volume)}. To restore its previous data: skep volume use ${volumeText(volume)}`,
      );
    }
  }
}
