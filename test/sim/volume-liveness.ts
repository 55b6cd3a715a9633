/** Liveness checks for volumes after the last fault. Only standby refreshes may still be running. */
import type { Volume } from '../../src/model/volume.ts';
import { parseKey, root } from '../../src/store/core/keys.ts';
import type { Cluster } from './cluster.ts';

/** The longest refresh and pause without faults. */
const refreshMaxMs = 30_000;
const pauseMaxMs = 6_000;

export function volumeProblems(cluster: Cluster): string[] {
  const { ledger, hosts } = cluster;
  if (ledger === undefined) return [];
  const containers = hosts.flatMap(({ name, engine }) =>
    engine
      .running()
      .flatMap((container) => [
        ...(ledger.pausedMs(container) > pauseMaxMs ? [`${container.id} on ${name} is paused`] : []),
        ...(ledger.isCutOff(container.spec.identity) ? [`${container.id} on ${name} runs on old data`] : []),
      ]),
  );
  const volumes = [...ledger.volumes.values()].flatMap((volume) => {
    const problem = problemOf(cluster, volume);
    return problem === undefined ? [] : [`volume ${volume.name} ${problem}`];
  });
  return [...containers, ...volumes, ...undeleted(cluster)];
}

function problemOf({ hosts, world }: Cluster, volume: Volume): string | undefined {
  const { hold, job, isNew, standby, sets, home, epoch, data } = volume;
  const isOnDisk = (cellId: string | undefined, id: string) =>
    hosts.find((host) => host.cellId === cellId)?.disk?.folders.sets.get(id)?.label.isComplete === true;
  if (hold !== undefined) return `is held: ${hold.text}`;
  if (job !== undefined && (job.kind !== 'copy' || world.clock.now() - job.since > refreshMaxMs))
    return `still has its ${job.kind}`;
  if (isNew === true) return undefined;
  if (!isOnDisk(home, data)) return 'has no data';
  const copy = sets.find(({ kind }) => kind === 'standby');
  const isCopied = copy?.epoch === epoch && copy.cellId !== home && isOnDisk(copy.cellId, copy.id);
  // A sync that exceeds the pause limit is not retried soon, and `skep status` reports that.
  if (!standby || isCopied || standby.pause?.ranOut === true || standby.failed?.expectedMs !== undefined)
    return undefined;
  return 'has no standby copy of its data';
}

/** A refresh briefly creates a request to delete a spare copy, so only older requests are reported. */
function undeleted({ store, world }: Cluster): string[] {
  return store
    .list(root)
    .filter(({ key }) => parseKey(key)?.kind === 'discard')
    .filter(({ value }) => world.clock.now() - (JSON.parse(value) as { at: number }).at > 2 * refreshMaxMs)
    .map(({ key }) => `${key} is not carried out`);
}
