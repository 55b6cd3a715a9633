import { expect, test } from 'vitest';
import { buildActual, buildDesired, buildState } from '../../../test/kit/builders.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { metricRegistry } from '../../base/core/metric-registry.ts';
import type { CellId } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Replica } from '../../store/replica.ts';
import { LiveMetrics } from '../live-metrics.ts';
import { readLrps } from './lrp-metrics.ts';

async function linesOf(state: ClusterState): Promise<string[]> {
  const [clock, metrics] = [virtualClock(), metricRegistry(new Set(['server']))];
  const figures = new LiveMetrics(clock);
  const report = { of: ['w0', 'w1'], cpu: [1_250, 250], memoryMb: [10, 30], memoryPercent: [100, 935] };
  figures.take('a' as CellId, { type: 'figures', isAll: true, ...report }, () => undefined);
  readLrps(metrics, { replica: { state } as Replica, figures, clock });
  const text = await metrics.text((_name, error) => expect.unreachable(String(error)));
  return text.split('\n').filter((line) => line.startsWith('skep_lrp'));
}

test('exports one series per metric for an LRP, regardless of its instance count', async () => {
  const actual = [0, 1].map((index) =>
    buildActual({ index, cellId: 'a', state: 'RUNNING', routable: true, instanceGuid: `w${index}` }),
  );
  expect(await linesOf(buildState({ desired: [buildDesired({ instances: 3 })], actual }))).toEqual([
    'skep_lrp_instances_desired{lrp="web"} 3',
    'skep_lrp_instances_missing{lrp="web"} 1',
    'skep_lrp_cpu_cores{lrp="web"} 1.5',
    'skep_lrp_memory_bytes{lrp="web"} 4194304',
    'skep_lrp_memory_limit_ratio{lrp="web"} 0.935',
    'skep_lrps_omitted 0',
  ]);
});

test('exports series for at most 1,000 LRPs and counts the rest', async () => {
  const desired = Array.from({ length: 1_007 }, (_, at) => buildDesired({ guid: `lrp-${at}` }));
  const lines = await linesOf(buildState({ desired }));
  expect([lines.length, lines.at(-1)]).toEqual([2_001, 'skep_lrps_omitted 7']);
});
