/** What an application's plan says about the cost and the limits of failover. */
import { volumeMounts } from '../../model/volume-use.ts';
import { bindMountWarnings, costText, fencingWarning } from '../failover/outlook.ts';
import { failoverDifferences, whyIneligible, withVolumeFailover } from './failover.ts';
import type { Prepared } from './prepare.ts';
import { recordsOf, type VolumeChange } from './volumes.ts';

export function withFailoverCosts(
  { state, target }: Prepared,
  changes: readonly VolumeChange[],
): VolumeChange[] {
  const { volumes } = withVolumeFailover(state, target);
  return changes.map((change) => {
    const entry = volumes.find(({ name }) => name === change.name);
    const records = recordsOf(state, target, change.name);
    if (!entry?.failover || failoverDifferences(entry, records).length === 0) return change;

    return { ...change, failover: costText(entry.failover, entry.standby ?? records[0]?.standby, records) };
  });
}

export function failoverWarnings({ state, target, current }: Prepared): string[] {
  const { volumes } = withVolumeFailover(state, target);
  const enabled = volumes.filter(({ failover }) => failover);
  const isChanged = enabled.some(
    (one) => failoverDifferences(one, recordsOf(state, target, one.name)).length > 0,
  );

  const lrps = target.services.map(({ lrp }) => lrp);
  const covered = lrps.filter(
    (lrp) =>
      target.failover || volumeMounts(lrp).some(({ volume }) => enabled.some(({ name }) => name === volume)),
  );

  const mounted = new Set(covered.flatMap(volumeMounts).map(({ volume }) => volume));
  const uncovered = [...mounted].flatMap((name) => {
    const reason = whyIneligible(state, target, volumes.find((one) => one.name === name) ?? { name });
    return reason === undefined ? [] : `failover does not cover volume ${name}, because ${reason}`;
  });

  const omitted = (current === undefined ? [] : withVolumeFailover(state, current).volumes)
    .filter(
      ({ name, failover }) => failover && volumes.find((one) => one.name === name)?.failover === undefined,
    )
    .filter(({ name }) => recordsOf(state, target, name).some(({ failover }) => failover))
    .map(
      ({ name }) => `failover stays enabled for volume ${name}. To disable it, set "failover: off" in x-skep`,
    );

  return [...(isChanged ? [fencingWarning] : []), ...bindMountWarnings(covered), ...uncovered, ...omitted];
}
