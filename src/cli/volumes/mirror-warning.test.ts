import { beforeEach, expect, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture, runningPut } from '../../../test/kit/cli/cli-fixture.ts';
import { buildVolume } from '../../../test/kit/volumes/volume-play.ts';
import { eventually } from '../../../test/kit/wait.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { put } from '../../server/write.ts';
import { desiredKey, presenceKey, volumeKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const guid = 'db' as ProcessGuid;

beforeEach(async () => {
  const lrp = buildDesired({ guid, instances: 1, mounts: [{ kind: 'volume', volume: 'data', path: '/pg' }] });
  const mirror = {
    term: 1,
    notMirrored: ['unlogged tables'],
    pairedWith: 'f',
    followers: [{ id: 'f', cellId: 'c-2' as CellId }],
  };
  const old = { id: 'old', kind: 'aside', cellId: 'c-1' as CellId, epoch: 1, at: 0 } as const;
  const volume = buildVolume('data', 'c-1', { failover: { maxLossMs: 0 }, mirror, epoch: 2, sets: [old] });
  const puts = [put(desiredKey(guid), lrp), put(volumeKey(volume), volume), runningPut(guid, 0)].flat();
  await fixture.api.seed({ puts });
});

test.for([
  'task run --like db -- psql',
  'task run job busybox -v data:/d',
  'schedule add dump hourly --like db -- pg_dump',
  'cp package.json db:/tmp/../pg',
  'volume failover data off',
  'volume move data c-2',
])('"%s" prompts before it discards the mirror', async (command) => {
  const run = fixture.start(command.split(' '), { terminal: true });
  await eventually(() => expect(run.err.text).toMatch(/the mirror of volume data.*Continue\?/s));
  run.stdin.type('n\n');

  expect(await run.code).not.toBe(0);
  expect(run.err.text).toContain('nothing was changed');
});

test.for([
  ['task run -d --like db -- psql', true],
  ['task run -d --like db -v data:/pg:ro -- psql', false],
] as const)('a script can run "%s", with a warning: %s', async ([command, isWarned]) => {
  const { code, err } = await fixture.skep(command.split(' '));

  expect([code, err.includes('discards the mirror')], err).toEqual([0, isWarned]);
});

test.for([
  ['volume restore data@1', 'This discards'],
  ['volume import data package.json', 'This discards'],
  ['volume use data 1', 'switching discards'],
  ['update db --image db:2 --before migrate --plan', '--before discards'],
] as const)('"%s" warns before it discards the mirror', async ([command, warning]) => {
  const host = knowingCell('c-1');
  await fixture.api.seed({
    puts: [put(presenceKey(host.cellId), { ...host, volumeDisk: { folder: '/v', canSnapshot: false } })],
  });
  const { err } = await fixture.skep(command.split(' '));
  expect(err).toContain(`${warning} the mirror of volume data`);
});

test('a restore rejects a time in the future', async () => {
  const { code, err } = await fixture.skep(['volume', 'restore', 'data', '--at', '2999-01-01']);
  expect([code === 0, err]).toEqual([false, expect.stringContaining('is in the future')]);
});
