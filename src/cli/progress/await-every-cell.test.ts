/** `skep run --every-cell` waits for an instance on each eligible cell, including cells that join in the meantime. */
import { expect, test } from 'vitest';
import { buildCell, clusterRecords } from '../../../test/kit/builders.ts';
import { cliFixture, runningPut } from '../../../test/kit/cli/cli-fixture.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { assignCells, type DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { desiredKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const cells = ['c-0', 'c-1'].map((id) => buildCell(id));
const ship = 'ship' as ProcessGuid;
const desired = (): DesiredLrp | undefined => fixture.api.replica.state.desired.get(ship)?.value;

/** Simulates the brain assigning the eligible cells. */
async function fitting(...cells: string[]): Promise<void> {
  await eventually(() => expect(desired()).toBeDefined());
  const value = encode('desired', assignCells(desired() as DesiredLrp, cells as CellId[], Date.now()));
  await fixture.api.seed({ puts: [{ key: desiredKey(ship), value }] });
}

test('waits for an instance on each eligible cell', async () => {
  const run = fixture.start(['run', 'ship', 'busybox', '--every-cell', '--tag', 'edge', '--check', 'tcp:80']);
  await fitting('a', 'b');
  expect(desired()).toMatchObject({ everyCell: true, placement: { tags: ['edge'] } });
  await fixture.api.seed({ puts: [runningPut('ship', 0)] });
  await fitting('a', 'b', 'c');
  await fixture.api.seed({ puts: [runningPut('ship', 1), runningPut('ship', 2)] });
  expect(await run.code).toBe(0);
  expect(run.out.text).toBe('ship: 3 of 3 ready\n');
});

test('exits 5 when no cell is eligible', async () => {
  const run = fixture.start(['run', 'ship', 'busybox', '--every-cell']);
  await fitting();
  expect(await run.code).toBe(5);
  expect(run.err.text).toBe(
    'No host is currently eligible to run ship. The service will start on any host that becomes eligible. To undo: skep rm ship\n',
  );
  expect((await fixture.skep(['ps'])).out).toMatch(/ship +0\/0 +no eligible host/);
});

test('update switches between a fixed instance count and --every-cell', async () => {
  await fixture.api.seed({ puts: clusterRecords({ cells }).map(([key, value]) => ({ key, value })) });
  await fixture.seedLrp('ship', 1);
  const everywhere = fixture.start(['update', 'ship', '--every-cell', '-y']);
  await eventually(() => expect(desired()?.everyCell).toBe(true));
  await fitting('c-0', 'c-1');
  await fixture.api.seed({ puts: [runningPut('ship', 0), runningPut('ship', 1)] });
  expect(await everywhere.code).toBe(0);
  expect(everywhere.err.text).toMatch(/^Changes to ship:\n {2}one per host no → yes\n/);
  expect(everywhere.out.text).toBe('ship: 2 of 2 ready\n');
  const back = await fixture.skep(['update', 'ship', '--no-every-cell', '-n', '1', '--plan']);
  expect(back.out).toMatch(/ship would go from 2 to 1 instance; 1 would stop/);
  expect(await fixture.skep(['update', 'ship', '--no-every-cell', '-dy'])).toMatchObject({ code: 0 });
  expect(desired()).toMatchObject({ instances: 2 });
  expect(desired()).not.toHaveProperty('everyCell');
  expect(desired()).not.toHaveProperty('cells');
});

test('run and scale reject an instance count with --every-cell', async () => {
  expect(await fixture.skep(['run', 'ship', 'busybox', '--every-cell', '-n', '3'])).toMatchObject({
    code: 2,
    err: expect.stringContaining('cannot set an instance count (3)'),
  });
  expect(await fixture.skep(['run', 'ship', 'busybox', '--every-cell', '-d'])).toMatchObject({ code: 0 });
  expect(await fixture.skep(['scale', 'ship', '3'])).toMatchObject({
    code: 2,
    err: expect.stringMatching(/one instance on every eligible host.*skep update ship --no-every-cell -n N/s),
  });
});
