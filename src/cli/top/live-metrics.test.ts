/** Tests the CPU and memory columns of `skep ps` and `skep hosts`, using metrics reported by cells. */
import { expect, test } from 'vitest';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { eventually } from '../../../test/kit/wait.ts';
import type { CellId } from '../../model/ids.ts';

const fixture = cliFixture();

/** Reports CPU usage for the instances on cell c-1, in tenths of a percent. */
function report(...cpu: number[]): void {
  const instances = [...(fixture.api.replica.state.claimsByCell.get('c-1' as CellId)?.values() ?? [])];
  const message = {
    type: 'figures',
    isAll: true,
    host: { cpuPercent: 12.4, memoryPercent: 55.5, diskPercent: 71 },
    of: instances.map(({ record }) => record.value.instanceGuid ?? ''),
    cpu,
    memoryMb: cpu.map(() => 3_720),
    memoryPercent: cpu.map((_, place) => 700 + 10 * place),
  } as const;
  fixture.api.figures.take('c-1' as CellId, message, () => undefined);
}

const cells = (line: string | undefined): string[] => line?.split(/ {2,}/) ?? [];

test('ps shows usage per instance and the total per LRP', async () => {
  await fixture.seedLrp('web', 2);
  report(412, 35);
  const all = (await fixture.skep(['ps'])).out.split('\n');
  expect(cells(all[0]).slice(4, 7)).toEqual(['CPU%', 'MEM', 'MEM%']);
  expect(cells(all[1]).slice(4, 7)).toEqual(['45', '744M', '71']);
  const one = (await fixture.skep(['ps', 'web'])).out.split('\n');
  expect(one.slice(1, 3).map((line) => cells(line).slice(4, 7))).toEqual([
    ['41', '372M', '70'],
    ['4', '372M', '71'],
  ]);
  const data = JSON.parse((await fixture.skep(['ps', 'web', '-o', 'json'])).out) as unknown;
  const usage = { cpuPercent: 41.2, memoryMb: 372, memoryLimitPercent: 70 };
  expect(data).toMatchObject([{ usage, state: 'RUNNING' }, { index: 1 }]);
});

test('missing metrics appear as "-" in tables and are omitted from JSON', async () => {
  await fixture.seedLrp('other', 1);
  expect(cells((await fixture.skep(['ps', 'other'])).out.split('\n')[1]).slice(4, 7)).toEqual([
    '-',
    '-',
    '-',
  ]);
  const data = JSON.parse((await fixture.skep(['ps', '-o', 'json'])).out) as object[];
  expect(data[0]).not.toHaveProperty('usage');
});

test('cells shows host-wide usage', async () => {
  await fixture.seedLrp('web', 1);
  await fixture.seed({ cells: ['c-1'] });
  report(10);
  const lines = (await fixture.skep(['cells'])).out.split('\n');
  expect(cells(lines[0]).slice(8, 11)).toEqual(['CPU%', 'MEM%', 'DISK%']);
  expect(cells(lines[1]).slice(8, 11)).toEqual(['12', '56', '71']);
});

test("top --all shows the cluster's busiest instances, once or live", async () => {
  await fixture.seedLrp('web', 2);
  await fixture.seedLrp('db', 1);
  report(30, 20, 990);
  const { out } = await fixture.skep(['top', '--all', '--no-headers']);
  const lines = out.trimEnd().split('\n').map(cells);
  expect(lines.map(([, cell, cpu, memory]) => [cell, cpu, memory])).toEqual([
    ['c-1', '99', '372M'],
    ['c-1', '3', '372M'],
    ['c-1', '2', '372M'],
  ]);
  const byMemory = await fixture.skep(['top', '-a', '--sort', 'memory', '-o', 'json']);
  expect(JSON.parse(byMemory.out)).toHaveLength(3);
  expect(await fixture.skep(['top', '-a', '--sort', 'disk'])).toMatchObject({ code: 2 });
  expect(await fixture.skep(['top', '-a', 'web'])).toMatchObject({ code: 2 });
  const live = fixture.start(['top', '--all'], { terminal: true });
  await eventually(() => expect(live.out.text).toMatch(/c-1 +99 +372M/));
  report(30, 770, 0);
  await eventually(() => expect(live.out.text).toMatch(/c-1 +77 +372M/));
  live.signal('SIGINT');
  expect(await live.code).toBe(130);
});

test('-w shows new metrics on a terminal, but only state changes in a pipe', async () => {
  await fixture.seedLrp('web', 1);
  report(100);
  const [terminal, pipe] = [
    fixture.start(['ps', '-w', 'web'], { terminal: true }),
    fixture.start(['ps', '-w']),
  ];
  await eventually(() => expect(terminal.out.text).toMatch(/web\/0 .* 10 +372M +70 /));
  report(770);
  await eventually(() => expect(terminal.out.text).toMatch(/web\/0 .* 77 +372M +70 /));
  expect(pipe.out.text.split('\n')).toHaveLength(3);
  expect(pipe.out.text).not.toContain('CPU%');
  for (const run of [terminal, pipe]) {
    run.signal('SIGINT');
    await run.code;
  }
});
