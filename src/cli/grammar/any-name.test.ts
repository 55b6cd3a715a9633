/**
 * Commands accept any kind of resource that matches the name. No leader is running, so the tests do not wait for
 * changes.
 */

import { beforeEach, expect, test, vi } from 'vitest';
import { event, lostHosts, route, update } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { buildDesired, buildTask } from '../../../test/kit/builders.ts';
import { cliFixture, runningPut } from '../../../test/kit/cli/cli-fixture.ts';
import { inDirectory } from '../../../test/kit/cli/in-directory.ts';
import { testDispatcher } from '../../../test/kit/server-context.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { buildVolume, mountOf, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { until } from '../../../test/kit/wait.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { applicationKey } from '../../store/core/keys.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

const dispatcher = testDispatcher({
  openStream: () => Promise.reject(new SkepError('Unavailable', 'no cell plays along')),
  isConnected: () => true,
});
const fixture = cliFixture({ dispatcher });
const skep = (line: string) => fixture.skep(line.split(' '), { clock });
const state = () => fixture.api.replica.state;
const web = 'shop_web' as ProcessGuid;
const clock = virtualClock(Date.now());

beforeEach(async () => {
  inDirectory({ 'compose.yml': 'services: {web: {image: "web:1"}, db: {image: "db:1"}}' });
  await fixture.seed({ cells: [knowingCell('c-1')], ...lostHosts(['h3'], ['c-1', 'x', 'y']) });
  expect(await skep('up -d --yes --delete-data')).toMatchObject({ code: 0 });
  const record = state().applications.get('shop')!.value;
  const steps = record.apply.steps.map((step) => ({ ...step, state: 'done' as const }));
  const value = encode('application', { ...record, apply: { ...record.apply, steps, endedAt: 1 } });
  await fixture.seed({
    desired: [
      buildDesired({ guid: web, domain: 'shop', instances: 1 }),
      buildDesired({ guid: 'shop_db', domain: 'shop', instances: 1, mounts: [mountOf('data')] }),
    ],
    tasks: ['dump-1', 'dump-2'].map((guid) => buildTask({ guid })),
    raw: {
      [applicationKey('shop')]: value,
      ...volumeTexts(buildVolume('shop/data', 'c-1')),
      ...route('shop.test', web).raw,
    },
  });
  await fixture.api.seed({ puts: [runningPut(web, 0), runningPut('shop_db', 0)] });
  expect(await skep('schedule add dump daily --in db -- true')).toMatchObject({ code: 0 });
});

test.each([
  ['show shop', 'apps shop', 0],
  ['app ls --json', 'apps -o json', 0],
  ['show data -o json', 'volume show shop/data -o json', 0],
  ['show shop.test', 'routes shop.test', 0],
  ['show dump -o name', 'schedule show dump -o name', 0],
  ['show dump-1', 'task show dump-1', 0],
  ['show h3', 'cell show h3', 0],
  ['show web/0', 'ps shop_web/0', 0],
  ['hosts', 'cells', 0],
  ['why shop/data', 'volume show shop/data', 0],
  ['why dump', 'why dump --kind schedule', 0],
  ['why app:shop', 'apps shop', 0],
  ['why host:h3', 'why h3', 0],
  ['ps shop/data --no-headers', 'ps shop_db --no-headers', 0],
  ['ps app:shop', 'ps --app shop', 0],
  ['history h3', 'events --host h3', 0],
  ['history app:shop', 'history --app shop', 0],
  ['logs dump -n 5', 'schedule logs dump -n 5', 4],
  ['logs shop.test', 'logs shop_web', 7],
  ['logs h3', 'logs --host h3', 9],
  ['shell host:h3', 'cell shell h3', 3],
  ['shell db', 'console shop_db', 2],
  ['scale web 3 --plan', 'scale shop_web 3 --plan', 0],
  ['host drain c-1 --plan --deadline 5m --max-parallel 2 --reason disk --anyway', 'host drain c-1 --plan', 5],
  ['host drain c-1 --plan --no-deadline --move-volumes --force', 'host drain c-1 --plan', 5],
  ['host drain --zone default --plan', 'host drain c-1 --plan', 5],
])('skep %s gives the same result as skep %s', async (line, same, code) => {
  const before = state().revision;
  const expected = await skep(same);
  expect(await skep(line)).toEqual(expected);
  expect([expected.code, state().revision], expected.err).toEqual([code, before]);
});

test.each([
  ['show web', /^Service: +shop_web\n.*^Image: +busybox.*^shop_web\/0 +running/ms],
  ['ps c-1 -o name', /^shop_db\/0\nshop_web\/0\n$/],
  ['routes --app shop -o name', /^shop.test\n$/],
  ['schedules --app shop -o name', /^dump\n$/],
  ['schedules --app default -o name', /^$/],
  ['tasks --app shop -o name', /^$/],
])('skep %s prints the matching resources', async (line, out) => {
  expect(await skep(line)).toMatchObject({ code: 0, out: expect.stringMatching(out) });
});

test.each([
  ['restart h3', 3, 'to reboot the host: skep host reboot h3'],
  ['stop shop/data -y', 3, 'that mount the volume: skep stop shop_db'],
  ['cancel dum', 3, 'did you mean "dump"'],
  ['pause web', 3, "use 'skep stop shop_web' to stop"],
  ['events --app shpo', 3, 'did you mean "shop"'],
  ['down --plan -y', 11, 'removes  shop_web'],
  ['ui --plain -o json', 0, 'Use a list command instead, such as: skep ps -o json'],
])('skep %s prints a hint or plan without changing anything', async (line, status, said) => {
  const before = state().revision;
  const { code, out, err } = await skep(line);
  expect([code, out + err, state().revision]).toEqual([status, expect.stringContaining(said), before]);
});

test('stop, start and scale print the LRPs as JSON', async () => {
  const counts = async (line: string) =>
    [JSON.parse((await skep(`${line} -d -y --json`)).out)].flat().map(({ desired }) => desired.instances);
  expect(await counts('stop app:shop')).toEqual([0, 0]);
  expect(await counts('start lrp:shop_web')).toEqual([1]);
  expect(await counts('scale web 3')).toEqual([3]);
});

test('pause, resume and cancel control updates, schedules and tasks', async () => {
  await fixture.seed(update(web));
  const change = () => state().rollouts.get(web)?.value.change;
  const paused = () => [change()?.pause, state().schedules.get('dump')?.value.paused].map(Boolean);
  for (const name of ['web', 'dump']) await skep(`pause ${name}`);
  expect(paused()).toEqual([true, true]);
  for (const name of ['web', 'dump']) await skep(`resume ${name} -d`);
  expect(paused()).toEqual([false, false]);
  expect((await skep('cancel web -d')).err).toContain('rolling back to version 1');
  expect((await skep('cancel dump-1')).err).toContain('dump-1 was cancelled');
});

test('finds a crash from its application, route, volume or sibling service', async () => {
  const crash = { type: 'instance.crashed', at: clock.now() - 60_000, cellId: 'c-1' as CellId } as const;
  for (const subject of ['shop_db/0', 'blog_db/0']) await fixture.seed(event({ ...crash, subject }));
  for (const line of [
    'why shop --at 1m',
    'why shop.test --at 1m',
    'why shop/data --at 1m',
    'events --app shop',
  ]) {
    const { out, err } = await skep(line);
    expect(out, line + err).toMatch(/shop_db\/0.*crashed|crashed +shop_db\/0/);
  }
  expect((await skep('events --app shop')).out).not.toContain('blog');
  expect((await skep('why web --at 1m')).out).toContain(
    'shop_db, in the same application, had problems at that time. For details: skep why shop_db --at',
  );
});

test('-w reprints a list when it changes', async () => {
  const own = virtualClock();
  const sleep = vi.spyOn(own, 'sleep');
  const rounds = (count: number) => until(() => sleep.mock.calls.length === count);
  const run = fixture.start(['volumes', '-wo', 'name'], { clock: own });
  await rounds(1);
  await own.advance(2_000);
  await rounds(2);
  await fixture.seed({ raw: volumeTexts(buildVolume('shop/more', 'c-1')) });
  await own.advance(2_000);
  await rounds(3);
  run.signal('SIGINT');
  expect([await run.code, run.out.text]).toEqual([130, 'shop/data\nshop/data\nshop/more\n']);
});

test.each([
  ['resta', 'restart'],
  ['cel', ''],
  ['-q host un', 'uncordon undrain'],
  ['help volume mo', 'move'],
  ['run --work', '--workdir'],
  ['ps -o j', 'json'],
  ['--color n', 'never'],
  ['logs -n 5 --host=h', '--host=h3'],
  ['scale ', 'db shop_db web shop_web'],
  ['scale web ', ''],
  ['show shop', 'shop_db shop_web shop shop/data shop.test'],
  ['why host:', 'host:c-1 host:h3'],
  ['volume move shop/data c', 'c-1'],
  ['volume add ', ''],
  ['schedule run ', 'dump'],
  ['up -f ', ':files'],
  ['exec web -- -', ''],
  ['--server /nonexistent/skep.sock ps ', ''],
])('Tab after "skep %s" suggests "%s"', async (line, words) => {
  const { code, out, err } = await skep(`__complete ${line}`);
  expect([code, err, out.match(/^\S+/gm)?.join(' ') ?? '']).toEqual([0, '', words]);
});
