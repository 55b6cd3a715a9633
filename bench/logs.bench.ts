/**
 * Stores the same lines in a cell and in journald, and compares a search of 1 GB of logs with zstdgrep. `ratio`
 * compares lines per CPU second. Needs root, journald and zstd.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildBundle } from './bundle.ts';
import { containers, madeUpLines } from './logs/lines.ts';
import { measureSearch } from './logs/searching.ts';
import { type Stored, storeInJournald, storeInSkep } from './logs/storing.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';

export const ratioOf = { figure: 'lines_per_cpu_s', better: 'more' } as const;

export async function measure({ quick, say }: BenchOptions): Promise<Measured> {
  const [count, bytes, samples] = quick ? [200_000, 1e8, 1] : [500_000, 1e9, 3];
  const logs = madeUpLines(count / containers);
  const figuresOf = (runs: readonly Stored[]): Measurements => {
    const short = runs.find(({ lines }) => lines !== count);
    if (short !== undefined) throw new Error(`${short.lines} of ${count} lines were stored`);
    return {
      lines_per_cpu_s: count / (median(runs.map(({ cpuMs }) => cpuMs)) / 1_000),
      disk_mb: median(runs.map(({ diskMb }) => diskMb)),
    };
  };
  const bundle = await buildBundle();
  const folder = mkdtempSync(join(tmpdir(), 'skep-logs-'));
  try {
    const [skep, journal]: [Stored[], Stored[]] = [[], []];
    for (let sample = 0; sample < samples; sample++) {
      skep.push(storeInSkep(join(folder, `skep-${sample}`), logs));
      journal.push(await storeInJournald(join(folder, `journald-${sample}`), logs));
    }
    const [stored, journald] = [figuresOf(skep), figuresOf(journal)];
    say(`${count} lines: ${JSON.stringify({ stored, journald })}; now ${bytes / 1e6} MB to search`);
    const { ours, zstdgrep } = await measureSearch(join(folder, 'search'), { bundle, logs, bytes, samples });
    return { ours: { ...stored, ...ours }, peers: { journald, zstdgrep }, samples };
  } finally {
    bundle.remove();
    rmSync(folder, { recursive: true, force: true });
  }
}
