/** Runs only the whole-cluster case of the `restore` benchmark; see hosts/cluster-restore.ts. */
import { restoreCluster } from './hosts/cluster-restore.ts';
import type { BenchOptions, Measured } from './report.ts';

export const ratioOf = { figure: 'cluster_s', better: 'less' } as const;

export async function measure(options: BenchOptions): Promise<Measured> {
  const { ours, byHand } = await restoreCluster(options);
  options.say(`a cluster is back in ${ours.toFixed(1)} s; by hand: ${byHand?.toFixed(1) ?? '-'} s`);
  return { ours: { cluster_s: ours }, peers: byHand ? { by_hand: { cluster_s: byHand } } : {}, samples: 1 };
}
