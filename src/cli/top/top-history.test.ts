/** Runs historical `skep top` queries in-process, with stubbed cell responses. */
import { expect, test } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import type { HistoryAsk } from '../../api/metrics/history-shapes.ts';

const fixture = cliFixture();
const at = Date.UTC(2024, 10, 21, 3, 12);
const usage = {
  cpuPercent: 97.5,
  cpuPeakPercent: 120,
  memoryBytes: 60 * 2 ** 20,
  memoryLimitBytes: 2 ** 26,
  restarts: 1,
};
const values = {
  instance: usage,
  host: { ...usage, diskPercent: 40 },
  volume: { sizeBytes: 2 ** 30 },
  route: { requests: 200, errors: 3, latencyMs: 12.4 },
};

async function top(args: string, cells = ['a']) {
  await fixture.seed({ cells: cells.map((id) => buildCell(id)) });
  const asks: HistoryAsk[] = [];
  fixture.api.opened.push = (...streams) => {
    for (const { cell, cellId, request } of streams) {
      if (request.kind !== 'stats' || request.history === undefined) continue;
      const { of, since, name = 'x\u001b[2J' } = request.history;
      asks.push(request.history);
      const isUnknown = of === 'instance' && ['a', 'nope'].includes(name);
      const series = isUnknown ? [] : [{ name, points: [{ at: since, minutes: 1, ...values[of] }] }];
      const answer =
        cellId === 'old'
          ? { everyMs: 1, ageMs: 0, kept: [] }
          : { series, more: 0, now: Date.now(), gaps: [] };
      void cell.send(packFrame('stdout', new TextEncoder().encode(JSON.stringify(answer))));
    }
    return 0;
  };
  return { ...(await fixture.skep(['top', ...args.split(' ')])), asks };
}

test.each([
  [
    'web/0',
    'instance',
    /^INSTANCE +CELL +CPU% +MEM +MEM% .* RESTARTS\nweb\/0 +a +97\.5 +60M +94 +- +- +1\n$/,
  ],
  ['--host a', 'instance', /^x\^\[\[2J +a +97\.5/m],
  ['--all', 'instance', /^INSTANCE/],
  ['cells', 'host', /^CELL .* DISK%\n.* 40\n$/],
  ['--volumes shop/db', 'volume', /^shop\/db +a +1G$/m],
  ['--routes https://A.test/api/', 'route', /^a\.test\/api +a +200 +3 +1\.5 +12ms$/m],
])('top %s --at queries a single minute', async (args, of, table) => {
  const { code, out, asks } = await top(`${args} --at 2024-11-21T03:12:40Z`);
  expect([code, out]).toEqual([0, expect.stringMatching(table)]);
  expect(asks).toMatchObject([{ of, since: at, until: at + 60_000 }]);
});

test('shows the peak for a period, and one row per interval with --every', async () => {
  const period = 'web --since 2024-11-21T03:12Z --until 2024-11-21T04:12Z';
  expect((await top(period)).out).toMatch(/CPU% +PEAK% .*\nweb +a +97\.5 +120\.0 /);
  const { out, asks } = await top(`${period} --every 5m`);
  expect(out).toMatch(/^TIME +INSTANCE .*\n2024-11-2\d \d\d:\d\d +web /);
  expect(asks).toMatchObject([{ since: at, until: at + 3_600_000, stepMs: 300_000 }]);
});

test.each([
  ['--at 03:12 --since 1h', '--at and --since cannot be used together'],
  ['--at 2999-01-01', 'a time in the past'],
  ['--at soon', 'a time such as'],
  ['--every 90s', 'whole number of minutes'],
  ['--every 1m --since 720h', 'maximum is 1440'],
  ['--routes --volumes', 'cannot be used together'],
  ['nope --since 1h', 'service, task, schedule or host "nope" not found'],
  ['--host b', 'host "b" not found'],
])('rejects top %s', async (args, reason) => {
  const { code, err } = await top(args);
  expect([code > 0, err]).toEqual([true, expect.stringContaining(reason)]);
});

test('shows host metrics when given a cell name', async () =>
  expect((await top('a --since 1h')).out).toMatch(/^CELL .* DISK%\na /));

test.each(['hosts', 'nodes'])('top %s shows the hosts, unless a service has that name', async (name) => {
  expect((await top(`${name} --since 1h`)).asks).toMatchObject([{ of: 'host' }]);
  await fixture.seedLrp(name, 1);
  expect((await top(`${name} --since 1h`)).asks).toMatchObject([{ of: 'instance', name }]);
});
