/** Measures the impact of volume operations on a service. bench/volumes has a file for each case. */
import { isOnHosts, measureOnHosts } from './hosts/rig.ts';
import type { BenchOptions, Measured, Measurements } from './report.ts';
import { measureDatabase } from './volumes/database.ts';
import { measureFiles } from './volumes/files.ts';
import { volumeHosts } from './volumes/hosts.ts';
import { measureMove } from './volumes/move.ts';

export const ratioOf = { figure: 'away_s', better: 'less' } as const;

/** `files` runs first, because it measures the peak memory of fresh agents. */
const measures = { files: measureFiles, database: measureDatabase, move: measureMove };
export const cases = Object.keys(measures);

export async function measure(options: BenchOptions): Promise<Measured> {
  process.env['RIG_DISK'] ??= '40G';
  if (!isOnHosts()) return await measureOnHosts('volume', 3, options);
  const hosts = await volumeHosts();
  const ours = {};
  const peers: Record<string, Measurements> = {};
  for (const [name, measureCase] of Object.entries(measures)) {
    if ((options.only ?? name) !== name) continue;
    const measured = await measureCase(hosts, options);
    Object.assign(ours, measured.ours);
    for (const [peer, figures] of Object.entries(measured.peers))
      peers[peer] = { ...peers[peer], ...figures };
  }
  await hosts.unmountXfs();
  return { ours, peers, samples: 1 };
}
