/** Rehearsals without data, with the real handlers, brain and loops. test/sim/rehearsals.test.ts has those with volumes. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildSecret,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import type { ApplicationInput } from '../../model/application.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { watchProblems } from '../auto-update/view.ts';
import { uncounted } from './problems.ts';
import { rehearsalsOf } from './records.ts';

const params = { name: 'shop' };
const digest = (letter: string): string => `sha256:${letter.repeat(64)}`;

async function running(spec: ApplicationInput): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  world.registry.set('db:17.2', { digest: digest('a'), major: '17' });
  await world.up(spec);
  return world;
}

async function rehearsed(world: ApplicationWorld, spec: ApplicationInput, keepMs?: number) {
  const { name: id } = await world.call('startRehearsal', { params, body: { spec, keepMs } });
  await world.until(() => ['kept', 'over'].includes(world.state.rehearsals.get(id)?.value.phase ?? ''));
  const report = await world.call('getRehearsal', { params: { ...params, id } });
  const copy = (service: string) => world.state.desired.get(`${id}_${service}` as ProcessGuid)?.value;
  return { report, copy, states: report.services.map(({ name, goal, state }) => `${name} ${goal} ${state}`) };
}

const shopOf = (migration: string, image = 'migrate:1') =>
  buildShop([
    buildService('db'),
    buildService('seed', { run: 'exit 0', completes: 'must' }, { db: 'healthy' }),
    buildService('migrate', { run: migration, image, completes: 'must' }, { seed: 'completed' }),
    buildService('web', { instances: 3 }, { migrate: 'completed' }),
  ]);

test('starts services in dependency order and skips an unchanged, completed one-shot service', async () => {
  const world = await running(shopOf('exit 0'));
  const real = world.started.length;
  const { report, states } = await rehearsed(world, shopOf('exit 0', 'migrate:2'));
  expect(states).toEqual(['db running done', 'migrate completed done', 'web running done']);
  expect(world.started.slice(real)).toEqual(
    ['db', 'migrate', 'web'].map((name) => `${report.name}_${name}/0 1`),
  );
  expect(report.result?.text).toBe('migrate completed; db, web kept running for 10 s');
  expect([world.state.desired.size, world.lrp('migrate')?.image]).toEqual([4, 'migrate:1']);
});

test('a failed migration ends the rehearsal, and its dependants never start', async () => {
  const world = await running(shopOf('exit 0'));
  const { report, states } = await rehearsed(world, shopOf('exit 3'));
  expect(states).toEqual(['db running done', 'migrate completed failed', 'web running skipped']);
  expect(report.result).toMatchObject({
    outcome: 'failed',
    text: 'migrate: Exited with status 3',
  });
});

test("includes the log output in the result but not in the service's failure reason", async () => {
  const { report } = await rehearsed(await running(shopOf('exit 0')), shopOf('exit 3 duplicated'));
  expect(report.services[1]).toMatchObject({ text: 'exit 3', log: ['duplicated'] });
  expect(report.result?.text).toContain('duplicated');
});

test('excludes a copy from the status, both while it starts and while it is kept', async () => {
  const world = await running(shopOf('exit 0'));
  const counted = async () => {
    const { lrps, verdict, notes } = await world.call('status', {});
    return { lrps, verdict, notes };
  };
  const before = await counted();
  await world.call('startRehearsal', { params, body: { spec: shopOf('exit 3'), keepMs: 600_000 } });
  for (let ticks = 0; ticks < 200 && rehearsalsOf(world.state)[0]?.phase !== 'kept'; ticks++) {
    await world.pass(250);
    expect(await counted()).toEqual(before);
  }
  expect(rehearsalsOf(world.state)[0]?.phase).toBe('kept');
});

test('a service that has completed before must complete again, although nothing waits for it', async () => {
  const once = (run: string) =>
    buildShop([buildService('import', { run, completes: 'may', noRestart: true })]);
  const world = await running(once('exit 0'));
  await world.call('startRehearsal', { params, body: { spec: once('serve') } });
  await world.pass(30_000);
  expect(rehearsalsOf(world.state)[0]?.services).toMatchObject([{ goal: 'completed', state: 'going' }]);
});

test('gives a new secret value only to the copy, at the same path, and deletes it afterwards', async () => {
  const withValue = (value: string) =>
    buildShop([buildService('db', { secrets: [{ name: 'shop_key' }, { name: 'shop_same', env: 'SAME' }] })], {
      secrets: [buildSecret('shop_key', value), buildSecret('shop_same', 'same')],
    });
  const world = await running(withValue('old'));
  const secrets = () =>
    [...world.state.secrets.values()].map(({ value }) => `${value.name} ${value.versions.length}`);
  const { report, copy } = await rehearsed(world, withValue('new'), 60_000);
  expect(copy('db')?.secrets).toEqual([
    { name: `${report.name}_0`, version: 1, path: '/run/secrets/shop_key' },
    { name: 'shop_same', version: 1, env: 'SAME' },
  ]);
  await expect(
    world.call('desireTaskLike', { params: { guid: `${report.name}_db` }, body: { guid: 'look' } }),
  ).rejects.toThrow(/is part of a rehearsal/);
  await world.pass(65_000);
  expect([copy('db'), secrets().sort()]).toEqual([undefined, ['shop_key 1', 'shop_same 1']]);
});

test('rejects an unschedulable copy and a fourth concurrent rehearsal', async () => {
  const world = await running(buildShop([buildService('db')]));
  const start = (memoryMb: number) =>
    world.call('startRehearsal', {
      params,
      body: { spec: buildShop([buildService('db', { memoryMb })]), keepMs: 60_000 },
    });
  await expect(start(4_000)).rejects.toThrow(
    /the test copy of db cannot be scheduled: insufficient resources/,
  );
  for (let count = 0; count < 3; count++) await start(64);
  await expect(start(64)).rejects.toThrow('shop already has 3 rehearsals');
});

test.each([
  ['passes', 'db:17.4'],
  ['fails', 'db:17.2'],
])('a newer image whose rehearsal %s leaves %s running', async (outcome, image) => {
  const watchImage = { autoUpdate: '00:00-24:00', everyMs: 60_000, rehearse: true };
  const world = await running(
    buildShop([buildService('db', { image: 'db:17.2', watchImage }), buildService('web')]),
  );
  if (outcome === 'fails') world.badImages.add('db:17.4');
  world.registry.set('db:17.4', { digest: digest('b') });
  world.registry.set('db:17.2', { digest: digest('a'), later: { tag: '17.4', digest: digest('b') } });
  await world.until(() => rehearsalsOf(world.state)[0]?.phase === 'starting');
  expect(rehearsalsOf(world.state)[0]?.services.map((one) => one.image)).toEqual(['db:17.4', 'web:1']);
  await world.elect();
  await world.until(() => rehearsalsOf(world.state)[0]?.result !== undefined);
  expect(world.lrp('db')?.generation).toBe(1);
  await world.pass(120_000);
  expect([world.lrp('db')?.image, rehearsalsOf(world.state).length]).toEqual([image, 1]);
  const said = watchProblems(world.state, world.server.clock.now()).map(({ text }) => text);
  expect(said).toEqual(
    outcome === 'fails'
      ? [expect.stringMatching(/its test deployment failed \(skep rehearsal show shop-/)]
      : [],
  );
});

test.each([
  ['rehearses it again', { everyMs: 120_000, rehearse: true }, 2],
  ['unblocks the image if it turns rehearsals off', { everyMs: 60_000 }, 1],
])('after a failed rehearsal of a newer image, a new setting %s', async (_, setting, rehearsals) => {
  const shop = (more: object) =>
    buildShop([buildService('db', { image: 'db:17.2', watchImage: { autoUpdate: '00:00-24:00', ...more } })]);
  const world = await running(shop({ everyMs: 60_000, rehearse: true }));
  world.badImages.add('db:17.4');
  world.registry.set('db:17.4', { digest: digest('b') });
  world.registry.set('db:17.2', { digest: digest('a'), later: { tag: '17.4', digest: digest('b') } });
  await world.until(() => rehearsalsOf(world.state)[0]?.phase === 'over');
  world.badImages.clear();
  await world.pass(180_000);
  expect(world.lrp('db')?.image).toBe('db:17.2');
  await world.up(shop(setting));
  await world.pass(180_000);
  expect([world.lrp('db')?.image, rehearsalsOf(world.state).length]).toEqual(['db:17.4', rehearsals]);
});

test('the instances of a copy on a lost cell are not counted', async () => {
  const spec = buildShop([buildService('db')]);
  const world = await running(spec);
  const { report } = await rehearsed(world, spec, 3_600_000);
  const guid = `${report.name}_db` as ProcessGuid;
  const cellOf = (one: ProcessGuid) => world.state.actual.get(one)?.get(0)?.ordinary?.value.cellId;
  const [lost = '', real] = [cellOf(guid), cellOf('shop_db' as ProcessGuid)];
  await world.setCell(lost, false);
  await world.until(() => world.state.counts.suspect > 0);
  const { suspect, suspectsByCell } = uncounted(world.state).counts;
  expect([suspect, [...suspectsByCell]]).toEqual(real === lost ? [1, [[lost, 1]]] : [0, []]);
});
