/** Describes how far back an application can go, from the summaries that hosts report. */

import { wayText } from '../../../base/core/advice.ts';
import { plural } from '../../../base/core/text.ts';
import { calmSpan, spanOf } from '../../../base/core/words.ts';
import type { CellId } from '../../../model/ids.ts';
import { type PointSummary, pointLimits } from '../../../model/restore-point.ts';
import { standbyHostOf, type Volume } from '../../../model/volume.ts';
import { isMirrored } from '../../../model/volume-protection.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { poolFixFor } from '../../mounts/pool-fix.ts';
import { pointSummariesOf } from '../../records/applications.ts';
import { isSyncedApart, volumesCopiedLive } from '../../volumes/points/plans.ts';
import type { Parts } from './parts.ts';

const limitTexts: Record<NonNullable<PointSummary['limit']>, string> = {
  time: 'makes restore points less often than usual, because each one takes a long time',
  space: `keeps fewer restore points than usual, so that ${pointLimits.freePercent}% of its disk stays free`,
  failure: "could not make its last restore point; see volume.point_not_made in its agent's log",
};

export function restorePointLines(state: ClusterState, { name, application, volumes }: Parts): string[] {
  if (application === undefined) return [];
  const own = volumes.flatMap(({ volume }) => (volume.domain === name ? volume : []));
  if (own.length === 0) return [];
  if (application.restorePoints === false) return ['Its Compose file turns restore points off'];

  const isLive = ({ id, home }: Volume) =>
    home !== undefined && volumesCopiedLive(state, application, home).some((one) => one.id === id);
  // Other hosts only keep the points that they made before a failover or move.
  const makers = new Set(own.map((volume) => (isLive(volume) ? volume.home : standbyHostOf(volume))));
  const isSplit = own.some((volume) => !isLive(volume) && isSyncedApart(state, volume));
  const summaries = pointSummariesOf(state, name);
  const current = summaries.filter(({ host }) => makers.has(host));

  return [
    ...reachLines(summaries, isSplit ? [] : current),
    ...(isSplit ? ['It gets no new restore points until its volumes sync together'] : []),
    ...current.flatMap(({ host, limit }) =>
      limit ? `${host} ${limitTexts[limit]}${limit === 'failure' ? '' : poolAdvice(state, host)}` : [],
    ),
    ...own
      .filter((volume) => isMirrored(volume) && !isLive(volume) && poolFixFor(state, volume.home))
      .map(
        (volume) =>
          `Mirrored volume ${volumeText(volume)} gets no restore points, because ${volume.home} has no snapshots${poolAdvice(state, volume.home)}. Or allow full copies with "restorePoints: true" in x-skep`,
      ),
  ];
}

function reachLines(all: readonly PointSummary[], current: readonly PointSummary[]): string[] {
  const times = all.flatMap(({ oldestAt, newestAt }) => [oldestAt ?? [], newestAt ?? []].flat());
  if (times.length === 0) return [];

  const count = all.reduce((sum, summary) => sum + summary.count, 0);
  if (count === 1) return ['It has 1 restore point so far'];

  const gaps = current.flatMap(({ gapMs }) => gapMs ?? []);
  const spacing = gaps.length === 0 ? '' : `; the recent ones are at most ${spanOf(Math.max(...gaps))} apart`;
  const reach = calmSpan(Math.max(...times) - Math.min(...times));
  return [`Its ${plural(count, 'restore point')} cover ${reach}${spacing}`];
}

function poolAdvice(state: ClusterState, host: CellId | undefined): string {
  const fix = poolFixFor(state, host);
  return fix ? `. To fix this, ${wayText(fix)}` : '';
}
