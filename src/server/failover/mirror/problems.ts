/** The problems of a mirrored database, apart from those that prevent a failover. */

import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import { shellWord } from '../../../base/core/text.ts';
import { exactSpan } from '../../../base/core/words.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { fallbackText } from '../../../wording/mirror/text.ts';
import { databaseService } from './eligibility.ts';

type Problems = VolumeView['problems'];

export function blockedProblems(state: ClusterState, volume: Volume): Problems {
  const { home } = volume;
  const { outage } = volume.mirror ?? volume.fallback ?? {};
  if (outage === undefined || home === undefined || !state.cells.has(home)) return [];

  const service = databaseService(state, volume)?.guid;
  const hint = `writes resume automatically once you fix the cause${service ? `. For details: skep logs ${service}` : ''}`;
  return [{ severity: 'error', text: `writes to its database are blocked: ${outage}`, hint }];
}

export function mirrorProblems(state: ClusterState, volume: Volume): Problems {
  const { retired } = volume.mirror ?? volume.fallback ?? {};
  const { unreadableFile, database } = volume.mirror ?? {};
  const problems: Problems[number][] = [];

  if (retired?.isLastCopy === true)
    problems.push({
      severity: 'warning',
      text: `its previous mirror on ${retired.cellId} may have commits that the database lacks, so Skep keeps it as copy ${retired.id}`,
      hint: `after about a minute, you can switch to that copy or delete it. For details: skep volume show ${volumeText(volume)}`,
    });

  const service = unreadableFile && databaseService(state, volume)?.guid;
  if (service && database !== undefined) {
    const path = `${database.directory}/${unreadableFile}`;
    problems.push({
      severity: 'warning',
      text: `Skep cannot build a new mirror, because PostgreSQL cannot read ${path}`,
      hint: `move it out of the data directory, or run: skep exec -u 0 ${service} -- chown -R ${database.uid}:${database.gid} ${shellWord(path)}`,
    });
  }
  return problems;
}

/** A database that never had a mirror has the protection that its plan described, so it only gets a note. */
export function fallbackProblems(volume: Volume): Problems {
  const { fallback, failover } = volume;
  if (fallback?.mirroredEpoch === undefined || failover === undefined) return [];

  const limit = exactSpan(failover.maxLossMs);
  return [
    {
      severity: 'warning',
      text: `its database now ${fallbackText(fallback.reason)}. A failover can lose up to ${limit} of commits`,
      hint: `to keep the copies, set "failover: {maxLoss: ${limit}, mirror: false}" in x-skep. To return to a mirror, fix the cause and run: skep volume failover ${volumeText(volume)} ${limit}`,
    },
  ];
}
