/**
 * Tests that new cron expressions follow Debian cron semantics, while stored ones keep their meaning until the user
 * chooses.
 */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { encode } from '../../store/core/codec.ts';
import { volumeKey } from '../../store/core/keys.ts';
import { scheduleProblems } from './problems.ts';
import { scheduleKey } from './records.ts';

const firstSunday = '0 3 1-7 * */7';
const [asInCron, asBefore] = [
  ['01-03', '02-07', '03-07'],
  ['01-01', '01-02', '01-03'],
];
const dayOf = (at = 0): string => new Date(at).toISOString().slice(5, 10);

const shop = (cron?: string) => ({
  ...buildShop([
    {
      ...buildService('web', { mounts: [{ kind: 'volume', volume: 'data', path: '/data' }] }),
      ...(cron && { schedules: [{ name: 'night', cron, command: ['report'] }] }),
    },
  ]),
  volumes: [{ name: 'data' }],
});

async function begin(name = 'night') {
  const world = await ApplicationWorld.begin();
  const { clock } = world.server;
  clock.set(Date.parse('2027-01-01T00:00Z') - clock.now());
  await world.up(shop());
  const params = { name };
  return {
    world,
    set: (cron: string, timeZone = 'UTC', args = ['dump']) =>
      world.call('setSchedule', {
        params,
        body: { cron, timeZone, job: { kind: 'in', service: 'shop_web', args }, replace: true },
      }),
    async storeAsOlderRelease(change: object): Promise<void> {
      const stored = world.state.schedules.get(name)?.value ?? expect.unreachable();
      await world.server.put(scheduleKey(name), encode('schedule', { ...stored, ...change }));
    },
    days: async () => (await world.call('getSchedule', { params })).next.map((at) => dayOf(at)),
    hints: () => scheduleProblems(world.state, clock.now()).map(({ hint }) => hint),
  };
}

test('a new schedule runs on the same days as in cron', async () => {
  const { set, days, hints } = await begin();
  await set(firstSunday);
  expect([await days(), hints()]).toEqual([asInCron, []]);
});

test.each([
  [0, asBefore],
  [1, asInCron],
])('a stored schedule keeps its days until the user applies suggested fix %i', async (choice, chosen) => {
  const { set, storeAsOlderRelease, days, hints } = await begin();
  await set('daily');
  await storeAsOlderRelease({ cron: firstSunday });
  const { notes } = await set(firstSunday, 'UTC', ['other']);
  expect([await days(), notes]).toEqual([
    asBefore,
    [expect.stringContaining('more days than it would in cron')],
  ]);
  const choices = [
    ...hints()
      .join()
      .matchAll(/skep schedule set night --schedule '(.*?)'/g),
  ];
  await set(choices[choice]?.[1] ?? '');
  expect([await days(), hints()]).toEqual([chosen, []]);
});

test('the same Compose file changes neither a new schedule nor a stored one', async () => {
  const { world, storeAsOlderRelease, days, hints } = await begin('shop_web_night');
  const hasChanges = async () => (await world.plan(shop(firstSunday))).hasChanges;
  await world.up(shop(firstSunday));
  expect([await days(), await hasChanges()]).toEqual([asInCron, false]);
  await storeAsOlderRelease({ cron: firstSunday });
  expect([await days(), await hasChanges()]).toEqual([asBefore, false]);
  expect(hints()).toEqual([expect.stringContaining('Compose file')]);
});

test('backups and drills follow the same rules', async () => {
  const { world, hints } = await begin();
  const params = { domain: 'shop', name: 'data' };
  const volume = [...world.state.volumes.all.values()][0]?.value ?? expect.unreachable();
  const drill = { schedule: firstSunday, timeZone: 'UTC', since: world.server.clock.now() };
  const backup = { ...backupDefaults, ...drill, target: '/var/backups/skep/a' };
  await world.server.put(volumeKey(volume), encode('volume', { ...volume, backup, drill }));
  const kept = await world.call('setVolumeBackup', { params, body: { keep: { last: 1 } } });
  expect(dayOf(kept.nextAt)).toBe('01-01');
  expect(hints()).toEqual([
    expect.stringContaining("skep volume backup-config shop/data --schedule '0 3 1-7 * +*/7'"),
    expect.stringContaining("skep volume drill shop/data --schedule '0 3 1-7 * +*/7'"),
  ]);
  const body = { schedule: '0 4 1-7 * */7' };
  expect(dayOf((await world.call('setVolumeBackup', { params, body })).nextAt)).toBe('01-03');
  expect(dayOf((await world.call('setDrill', { params, body })).nextAt)).toBe('01-03');
  expect(hints()).toEqual([]);
});

test('rejects the time zone BST, and reports a problem if it is already stored', async () => {
  const { set, storeAsOlderRelease, hints } = await begin();
  await expect(set('daily', 'BST')).rejects.toThrow('Asia/Dhaka');
  await set('daily');
  await storeAsOlderRelease({ timeZone: 'BST' });
  await set('hourly', 'BST');
  expect(hints()).toEqual([expect.stringContaining('skep schedule set night --time-zone Asia/Dhaka')]);
});

test('warns about a shell command passed as a single argument', async () => {
  const { set } = await begin();
  expect((await set('daily', 'UTC', ['dump > /x'])).notes).toEqual([expect.stringContaining('sh -c')]);
  expect((await set('daily', 'UTC', ['sh', '-c', 'dump > /x'])).notes).toEqual([]);
});

test('a plan rejects schedules beyond the cluster limit', async () => {
  const { world } = await begin();
  const schedules = Array.from({ length: 20 }, (_, at) => ({ name: `n${at}`, cron: 'daily' }));
  const services = Array.from({ length: 26 }, (_, at) => ({ ...buildService(`s${at}`), schedules }));
  await expect(world.plan(buildShop(services))).rejects.toThrow('520 schedules (the limit is 500)');
});
