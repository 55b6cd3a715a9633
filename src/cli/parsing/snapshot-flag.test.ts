/** `--no-snapshot`, from the command to the records. No brain and no cell runs here. */
import { beforeEach, expect, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { buildActual, buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { buildVolume, mountOf, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import type { ProcessGuid } from '../../model/ids.ts';

const fixture = cliFixture();
async function skep(line: string) {
  const { code, out, err } = await fixture.skep(line.split(' '));
  return { code, text: out + err };
}
const lrp = (guid = 'db') =>
  fixture.api.replica.state.desired.get(guid as ProcessGuid)?.value ?? expect.unreachable();

beforeEach(() => {
  const db = buildDesired({ guid: 'db', instances: 1, mounts: [mountOf('data')] });
  const writers = [{ lrp: 'db', lrpEpoch: db.epoch, definition: 1 }];
  return fixture.seed({
    cells: [{ ...knowingCell('a'), volumeDisk: { folder: '/v', canSnapshot: true } }],
    desired: [db, buildDesired({ guid: 'web', instances: 1 })],
    actual: ['db', 'web'].map((guid) => buildActual({ guid, cellId: 'a', state: 'RUNNING', routable: true })),
    raw: volumeTexts(buildVolume('data', 'a', { writers })),
  });
});

test('the plan shows whether and when a snapshot is taken', async () => {
  expect((await skep('update db -e A=1 --plan')).text).toContain(
    'Skep will take a snapshot of data before the update. The snapshot is taken while the old instance is still running.',
  );
  const { text } = await skep('update db -e A=1 --plan --no-snapshot');
  expect(text).toContain('the data of volume data cannot be rolled back');
  expect(text).not.toContain('Skep will take a snapshot');
});

test('--no-snapshot applies to one update', async () => {
  await skep('update db -dy -e A=1 --no-snapshot');
  expect(lrp().noSnapshotFor).toBe(2);
  expect((await skep('rollback db --data --plan')).text).toContain('its data cannot be rolled back');
  expect((await skep('update db -dy -e A=2 --take-over')).text).toContain('Skep will take a snapshot');
  expect([lrp().generation, lrp().noSnapshotFor]).toEqual([3, undefined]);
  await skep('rollback db 2 -dy --take-over --no-snapshot');
  expect([lrp().generation, lrp().noSnapshotFor]).toEqual([2, 2]);
});

test('--no-snapshot is not stored for an LRP without volumes', async () => {
  await skep('update web -dy -e A=1 --no-snapshot');
  expect([lrp('web').generation, lrp('web').noSnapshotFor]).toEqual([2, undefined]);
});

test.each(['rollback db --data --no-snapshot', 'up --rehearse --no-snapshot'])('rejects %s', async (line) => {
  expect(await skep(line)).toMatchObject({ code: 2, text: expect.stringContaining('--no-snapshot') });
});
