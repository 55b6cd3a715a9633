/** The problems that automatic failover reports before, during and after a failover. */

import { type FoundProblem, problem } from '../../api/status/problem.ts';
import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { someLines, someOf } from '../../base/core/text.ts';
import type { Millis } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { isMirrored } from '../../model/volume-protection.ts';
import { volumeText } from '../../model/volume-use.ts';
import { failoverTarget } from '../../store/core/failover.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mirrorText } from '../../wording/mirror/text.ts';
import { failoverProgress, waitAdvice } from '../outages/progress.ts';

type Problems = VolumeView['problems'];

export function unprotectedProblems(state: ClusterState, volume: Volume): Problems {
  const { failover, home, isNew } = volume;
  if (failover === undefined || home === undefined || isNew === true || !state.cells.has(home)) return [];
  if (failoverTarget(state, volume) !== undefined) return [];

  // Hosts that are still pairing have no firewall problem to fix.
  const { obstacle } = failover;
  const isPairing = obstacle?.isPending && obstacle.isHomeSilent;
  const { text, hint } = (isPairing ? undefined : obstacle) ?? {
    text: isMirrored(volume) ? 'its mirror is not ready' : 'the standby host has not been checked yet',
    hint: `for details: skep volume show ${volumeText(volume)}`,
  };
  return [
    { severity: 'warning', text: `if ${home} fails, it cannot fail over automatically: ${text}`, hint },
  ];
}

/** A connected host stays fenced only while a restored store cannot rule out a failover. */
export function fencedProblems({ cells }: ClusterState, { home, data }: Volume): Problems {
  if (home === undefined || cells.get(home)?.value.failover?.fenced.includes(data) !== true) return [];

  const text = `${home} is blocking traffic to its services, because the volume may have failed over to another host`;
  const hint =
    'bring the standby host back. If it is permanently lost, see Fencing in docs/reference/failover.md';
  return [{ severity: 'error', text, hint }];
}

/** Hosts that kept running without their agent. Maintenance suspends failover anyway. */
export function cannotFenceProblems({ volumes, cells, cellSpecs }: ClusterState): FoundProblem[] {
  const affected = [...volumes.all.values()].flatMap(({ value }) =>
    value.failover?.cannotFence ? value : [],
  );
  return [...Map.groupBy(affected, ({ home }) => home)].flatMap(([host, own]) => {
    if (host === undefined || cells.has(host) || cellSpecs.get(host)?.value.drain) return [];
    return problem('cell.unfenced', {
      subject: host,
      short: `automatic failover from ${host} is suspended`,
      text: `${host} kept running after its agent stopped, so it cannot fence its containers. Even if it goes down, ${someOf(own.map(volumeText).sort(), 3)} will not fail over automatically`,
      hint: `restart the agent on ${host}, or power the host off and take over each volume manually`,
    });
  });
}

/** Offers the manual options only if failover is not going to handle the failure. */
export function homeDownProblem(
  state: ClusterState,
  volume: Volume,
  manual: Problems[number],
  now: Millis,
): Problems[number] {
  const wait = waitAdvice(state, volume, now);
  if (wait !== undefined) return { severity: manual.severity, text: manual.text, ...wait };

  const progress = volume.home && failoverProgress(state, volume, volume.home, now);
  if (progress?.phase !== 'blocked') return manual;
  return { ...manual, text: `${manual.text}, and it cannot fail over automatically: ${progress.reason}` };
}

const notesMax = 5;

/** A mirror that is not ready is reported as a problem instead. */
export function mirrorNotes(state: ClusterState): readonly string[] {
  const notes = [...state.volumes.all.values()].flatMap(({ value: volume }) => {
    const { mirror, fallback, sets, home } = volume;
    const name = `volume ${volumeText(volume)}`;
    if (fallback && fallback.mirroredEpoch === undefined) return `${name}: ${mirrorText(volume)}`;
    if (mirror === undefined) return [];

    const failed = sets.find(({ id }) => id === mirror.failedCopy);
    return [
      ...(failed ? [`${name} failed over from ${failed.cellId} to ${home} with every confirmed commit`] : []),
      ...(failoverTarget(state, volume) ? [`${name}: ${mirrorText(volume)}`] : []),
    ];
  });
  return someLines(notes, notesMax);
}
