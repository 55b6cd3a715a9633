/** Explains why a failed update was not rolled back, and what each option costs. */

import { timeWord } from '../../api/timeline/story-command.ts';
import { type Advice, type Way, wayText } from '../../base/core/advice.ts';
import { haltOf, type Rollout } from '../../model/rollout.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumesIn } from '../../store/core/volumes.ts';

export function haltAdvice(state: ClusterState, rollout: Rollout): (Advice & { text: string }) | undefined {
  const { id, guid, change } = rollout;
  const failure = haltOf(rollout);
  if (failure === undefined || change?.changedData === undefined) return undefined;

  const domain = state.desired.get(guid)?.value.domain ?? '';
  const volumes = volumesIn(state, domain).filter(({ writers = [] }) =>
    writers.some(({ update }) => update === id),
  );
  const ways: Way[] = [
    { text: 'try again after fixing the cause', command: ['resume', guid] },
    ...(change.changedData.byOneShot
      ? waysToOldApplication(state, domain)
      : waysToOldData(rollout, change.from, volumes)),
    {
      text: `run version ${change.from} on the current data, which it may misread or damage`,
      command: ['cancel', guid],
      loses: 'any data that the old version cannot read',
    },
  ];
  const isStarting = state.actual.get(guid)?.get(0)?.ordinary?.value.state === 'CLAIMED';
  const slow =
    isStarting && failure.code === 'late' ? '. The new version keeps running, in case it is only slow' : '';
  return {
    text: `Skep did not roll back to version ${change.from}, because ${change.changedData.text}${slow}`,
    hint: ways.map((way) => `To ${wayText(way)}`).join('. '),
    ways,
  };
}

/** A one-shot service may have changed any of the application's data, such as another service's database. */
function waysToOldApplication({ applications, clusterBackup }: ClusterState, name: string): Way[] {
  const deployedAt = applications.get(name)?.value.history[0].at;
  if (deployedAt === undefined || clusterBackup?.value.last === undefined) return [];

  const loses = 'data written since that backup';
  const command = ['app', 'restore', name, '--at', timeWord(deployedAt)];
  return [
    {
      text: `restore the application from its last backup before the deployment, losing ${loses}`,
      command,
      loses,
    },
  ];
}

function waysToOldData({ guid }: Rollout, from: number, volumes: readonly Volume[]): Way[] {
  const hasSnapshot = ({ sets }: Volume) =>
    sets.some(({ before }) => before?.lrp === guid && before.from === from);
  if (volumes.length > 0 && volumes.every(hasSnapshot)) {
    const loses = 'data written since the update started';
    const command = ['rollback', guid, `${from}`, '--data'];
    return [{ text: `roll back with the data, losing ${loses}`, command, loses }];
  }

  // The service must be stopped, or the new version would start on the restored data.
  const backedUp = volumes.find(({ backup }) => backup?.last !== undefined);
  if (backedUp === undefined) return [];
  const name = volumeText(backedUp);
  const steps = `skep stop ${guid} && skep cancel ${guid} && skep volume restore ${name} ID && skep start ${guid}`;
  const text = `restore a backup from before the update and lose later writes (${steps}), first find its ID`;
  return [{ text, command: ['volume', 'backups', name], onlyReads: true }];
}
