/** Applies an application's failover settings to its volumes, and describes them in its plan. */

import type { Difference } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type ApplicationSpec, type ApplicationVolume, emptyDigest } from '../../model/application.ts';
import type { Revision } from '../../model/application-record.ts';
import type { Volume } from '../../model/volume.ts';
import { allowsMirror } from '../../model/volume-failover.ts';
import { isMirrored } from '../../model/volume-protection.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import { failoverText, withFailover } from '../../rules/failover-setting.ts';
import { allowsFallback } from '../../rules/mirror-fallback.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { mirrorRefusal, whyNoMirror, withSupportedMirror } from '../failover/mirror/eligibility.ts';
import type { ProtectedVolume } from '../failover/mirror/other-data.ts';
import { refuseUnfenceable } from '../failover/outlook.ts';

export const servicesMounting = ({ services }: Revision, name: string) =>
  services.flatMap(({ lrp }) => (volumeMounts(lrp).some(({ volume }) => volume === name) ? lrp : []));

/** Gives the application's setting to each mounted volume that can fail over and has no setting of its own. */
export function withVolumeFailover(state: ClusterState, target: Revision): Revision {
  const { failover } = target;
  if (failover === undefined) return target;

  const entries = new Map<string, ApplicationVolume>(target.volumes.map((entry) => [entry.name, entry]));
  for (const { volume: name } of target.services.flatMap(({ lrp }) => volumeMounts(lrp))) {
    if (!entries.has(name) && !couldFailOver(target, name)) continue;

    const entry = entries.get(name) ?? { name };
    if (whyIneligible(state, target, entry) === undefined)
      entries.set(name, { ...entry, failover: entry.failover ?? failover });
  }
  return { ...target, volumes: [...entries.values()] };
}

/** The volumes, apart from this one, that have failover after the deployment. */
export function otherProtectedVolumes(state: ClusterState, target: Revision, own: string): ProtectedVolume[] {
  const filled = state.applications.get(target.name)?.value.filled ?? {};
  return withVolumeFailover(state, target).volumes.flatMap(({ name, failover, fill }) => {
    if (name === own || !(failover ?? volumeOf(state, { domain: target.name, name })?.failover)) return [];
    const isFreshUpload = fill !== undefined && fill.digest !== emptyDigest && !Object.hasOwn(filled, name);
    return { name, users: servicesMounting(target, name), isFreshUpload };
  });
}

export function withSupportedMirrors(state: ClusterState, spec: ApplicationSpec): ApplicationSpec {
  const supported = <T extends Pick<ApplicationSpec, 'failover'>>(owner: T): T =>
    owner.failover ? { ...owner, failover: withSupportedMirror(state, owner.failover) } : owner;
  return supported({ ...spec, volumes: spec.volumes.map(supported) });
}

/** A volume that Skep adds for an image's `VOLUME` stays unprotected if failover for it would be refused. */
const couldFailOver = (target: Revision, name: string): boolean =>
  servicesMounting(target, name).every(
    (lrp) =>
      lrp.networkMode !== 'host' &&
      !volumeMounts(lrp).some(({ volume }) =>
        target.volumes.some((one) => one.name === volume && one.failover === false),
      ),
  );

export function whyIneligible(
  state: Pick<ClusterState, 'volumes'>,
  target: Revision,
  entry: ApplicationVolume,
): string | undefined {
  if (entry.driver ?? volumeOf(state, { domain: target.name, name: entry.name })?.driver)
    return 'it uses a volume driver';
  if (entry.standby === false) return 'its standby copy is disabled';

  const global = servicesMounting(target, entry.name).find(({ everyCell }) => everyCell);
  return global && `${global.guid} runs on every host`;
}

/** @param hasFailover whether a volume will have failover after the deployment */
export function refuseFailover(
  state: Pick<ClusterState, 'volumes'>,
  target: Revision,
  entry: ApplicationVolume,
  hasFailover: (name: string) => boolean,
): void {
  if (!hasFailover(entry.name)) return;

  const refusal = (reason: string, hint: string) =>
    new SkepError('InvalidRequest', `volume ${entry.name} cannot fail over, because ${reason}`, { hint });
  const reason = whyIneligible(state, target, entry);
  if (reason !== undefined) throw refusal(reason, 'set "failover: off" in the volume\'s x-skep');

  const users = servicesMounting(target, entry.name);
  refuseUnfenceable(state, users);

  const isLocal = (name: string) => volumeOf(state, { domain: target.name, name })?.driver === undefined;
  const other = users.flatMap(volumeMounts).find(({ volume }) => isLocal(volume) && !hasFailover(volume));
  if (other !== undefined)
    throw refusal(
      `it is mounted together with ${other.volume}, which does not have failover enabled`,
      'enable failover for both volumes, or for the whole application',
    );
}

/** Stops an update that would leave a mirrored database with no protection at all. */
export function refuseLosingMirror(state: ClusterState, target: Revision, entry: ApplicationVolume): void {
  const id = { domain: target.name, name: entry.name };
  const volume = volumeOf(state, id);
  const setting = (entry.failover ?? volume?.failover) || undefined;
  if (!volume?.mirror?.followers.length || !allowsMirror(setting) || allowsFallback(setting)) return;

  const reason = whyNoMirror(id, servicesMounting(target, entry.name));
  if (reason !== undefined) throw mirrorRefusal(id, reason);
}

/** A file without the setting leaves the volume as it is. */
export function failoverDifferences(
  { failover }: ApplicationVolume,
  records: readonly Volume[],
): Difference[] {
  if (failover === undefined) return [];
  if (records.length === 0) return failover ? [{ field: 'failover', after: failoverText(failover) }] : [];

  const changed = records.find((volume) => withFailover(volume, failover, 0) !== volume);
  return changed
    ? [
        {
          field: 'failover',
          before: failoverText(changed.failover, isMirrored(changed)),
          after: failoverText(failover),
        },
      ]
    : [];
}
