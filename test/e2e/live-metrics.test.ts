/** Tests CPU and memory metrics from the kernel through a real cell and server to the CLI. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ContainerMetrics, UsageRow } from '../../src/api/cells/usage-shapes.ts';
import { type E2eCluster, e2eCluster, testImage } from '../kit/e2e-cluster.ts';
import { eventually } from '../kit/wait.ts';

let cluster: E2eCluster;
beforeAll(async () => {
  cluster = await e2eCluster({ cells: 1, servers: 1 });
});
afterAll(async () => {
  await cluster?.stop();
});

/** Holds 20 MB, and uses up to a fifth of a core. */
const work = 'big=$(head -c 20000000 /dev/zero | tr "\\0" x); while :; do :; done';
const call = () => ({ signal: AbortSignal.timeout(10_000) });

it('a busy container shows its CPU and memory in every list', async () => {
  const flags = ['-m', '80', '--cpus', '0.2', '--stop-grace', '0s'];
  const run = await cluster.skep(['run', 'busy', testImage, ...flags, '--', 'sh', '-c', work]);
  expect(run).toMatchObject({ code: 0 });
  const usage = await eventually('skep ps shows them', async () => {
    const { stdout } = await cluster.skep(['ps', 'busy', '-o', 'json']);
    const [row] = JSON.parse(stdout) as { readonly usage?: ContainerMetrics }[];
    if ((row?.usage?.cpuPercent ?? 0) < 2 || (row?.usage?.memoryMb ?? 0) < 19) throw new Error(stdout);
    return row?.usage;
  });
  expect(usage?.cpuPercent).toBeLessThan(30);
  expect(usage?.memoryMb).toBeLessThan(80);
  expect(usage?.memoryLimitPercent).toBeGreaterThanOrEqual(23);
  expect((await cluster.skep(['ps'])).stdout).toMatch(/^busy +1\/1 +running +\S+ +\d+ +\d+M +\d+ /m);
  // Host CPU usage needs two readings, so it appears later than a container's.
  await eventually('skep hosts shows those of the host', async () =>
    expect((await cluster.skep(['cells'])).stdout).toMatch(/ +\d+ +\d+ +\d+ +127\./),
  );

  // The history gets a value every 15 s, so its newest one may be older than what the lists show.
  const row = await eventually('the history has them', async () => {
    const { rows, problems } = await cluster.client().call('getUsage', { query: { guid: 'busy' } }, call());
    const [row] = rows as UsageRow[];
    expect(problems).toEqual([]);
    expect(row?.memoryMb.at(-1)).toBeGreaterThan(10);
    return row;
  });
  expect(row).toMatchObject({ name: 'busy/0', everyMs: 15_000, memoryLimitMb: 80 });
});

it('an open list updates CPU usage faster than the regular report interval', async () => {
  const script = 'while :; do timeout 3 sh -c "while :; do :; done"; sleep 3; done';
  const flags = ['-m', '32', '--cpus', '0.3', '--stop-grace', '0s'];
  const run = await cluster.skep(['run', 'restless', testImage, ...flags, '--', 'sh', '-c', script]);
  expect(run).toMatchObject({ code: 0 });
  const end = new AbortController();
  const query = { kind: 'instances', scope: { guid: 'restless' }, window: { start: 0, count: 10 } } as const;
  const feed = await cluster.client().view(query, { signal: end.signal });
  const seen: number[] = [];
  const timer = setTimeout(() => end.abort(), 40_000);
  for await (const message of feed.messages) {
    const [row] = message.type === 'rows' ? message.rows : [];
    const cpu = typeof row === 'object' ? row.values['cpu'] : null;
    if (typeof cpu === 'number' && cpu !== seen.at(-1)) seen.push(cpu);
    // With only the regular reports, this would take over a minute.
    if (seen.length >= 5) break;
  }
  clearTimeout(timer);
  end.abort();
  expect(seen.length, String(seen)).toBeGreaterThanOrEqual(5);
});
