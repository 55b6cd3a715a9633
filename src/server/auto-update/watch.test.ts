/** Tests image watching with the real handlers, scheduler and loop on a virtual clock. */
import { expect, test } from 'vitest';
import { lookAt } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import type { WatchImage } from '../../model/image-watch.ts';
import { clockTime } from '../../model/image-watch.ts';
import { watchProblems } from './view.ts';

const digest = (letter: string): string => `sha256:${letter.repeat(64)}`;
const always = { autoUpdate: '00:00-24:00', everyMs: 60_000 };
const minute = 60_000;
const data = { kind: 'volume', volume: 'data', path: '/data' } as const;

type Lrp = Parameters<typeof buildService>[1];
function shopOf(watchImage?: WatchImage, lrp: Lrp = {}, onFailure?: 'rollback') {
  const db = buildService('db', { image: 'db:17.2', watchImage, ...lrp });
  return buildShop([{ ...db, update: { ...db.update, onFailure } }]);
}

async function running(
  watchImage?: WatchImage,
  lrp: Lrp = {},
  onFailure?: 'rollback',
): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  world.registry.set(lrp.image ?? 'db:17.2', { digest: digest('a'), major: '17' });
  await world.up(shopOf(watchImage, lrp, onFailure));
  await world.pass(3_000);
  return world;
}

function publish(world: ApplicationWorld, tag = '17.4', letter = 'b'): void {
  const later = { tag, digest: digest(letter) };
  world.registry.set(`db:${tag}`, { digest: later.digest });
  world.registry.set('db:17.2', { digest: digest('a'), later });
}

const problems = (world: ApplicationWorld, laterMs = 0): string[] =>
  watchProblems(world.state, world.server.clock.now() + laterMs).map(({ code, text }) => `${code} ${text}`);

const incidents = (world: ApplicationWorld, laterMs = 0) =>
  lookAt(world.state, world.server.clock.now() + laterMs).incidents;

test('toggling the watch replaces no instances, and a newer version is only a notice', async () => {
  const world = await running();
  publish(world);
  const plan = await world.plan(shopOf({}));
  expect(plan.services[0]?.differences).toEqual([
    { field: 'watch image', before: 'off', after: 'report new images' },
  ]);
  await world.up(shopOf({}));
  await world.pass(2 * minute);
  expect(problems(world)).toEqual(['image.newer shop_db is running db:17.2, and db:17.4 is available']);
  expect(world.newsQuestions).toEqual(['db:17.2']);
  const status = await world.call('status', {});
  expect([status.verdict?.level, status.problems, status.problemList]).toEqual(['ok', [], []]);
  expect(status.notes?.join()).toContain('skep update shop_db --image db:17.4');
  await world.call('startUpdate', { params: { guid: 'shop_db' }, body: { watchImage: null } });
  await world.pass(3_000);
  expect([world.started, world.state.imageWatches.size, problems(world)]).toEqual([['db/0 1'], 0, []]);
});

test('updates only within the window, and `skep up` with the old file does not revert it', async () => {
  const world = await running();
  const now = world.server.clock.now();
  const timeZone = 'Asia/Kolkata';
  const hours = { autoUpdate: [3, 30].map((n) => clockTime(now + n * minute, timeZone)).join('-'), timeZone };
  publish(world);
  await world.up(shopOf(hours));
  await world.pass(minute);
  expect([world.lrp('db')?.image, problems(world)]).toEqual(['db:17.2', []]);
  expect(problems(world, 49 * 60 * minute)).toEqual([
    expect.stringMatching(/^image.newer .*The service will be updated during/),
  ]);
  await world.elect();
  await world.pass(3 * minute);
  expect(world.lrp('db')).toMatchObject({ image: 'db:17.4', imageDigest: digest('b') });
  expect(world.started).toEqual(['db/0 1', 'db/0 2']);
  expect(await world.plan(shopOf(hours))).toMatchObject({
    hasChanges: false,
    warnings: [expect.stringContaining('service db will keep using db:17.4')],
  });
  expect((await world.plan(shopOf(hours, { image: 'db:17.1' }))).services[0]?.differences[0]?.after).toMatch(
    /17\.1/,
  );

  await world.call('removeApplication', { params: { name: 'shop' } });
  await world.ended();
  await world.pass(minute);
  await world.up(shopOf());
  expect(world.lrp('db')).toMatchObject({ image: 'db:17.4', imageDigest: digest('b') });
  await world.call('removeApplication', { params: { name: 'shop' }, query: { forget: 'true' } });
  await world.pass(minute);
  expect(world.state.imageWatches.size).toBe(0);
});

test('a bad version that has started on a volume pauses its update, with an alert', async () => {
  const world = await running(always, { mounts: [data] });
  world.badImages.add('db:17.4');
  publish(world);
  await world.pass(2 * minute);
  await world.elect();
  await world.pass(minute);
  expect(world.started.slice(1)).not.toContain('db/0 1');
  expect(incidents(world)).toContainEqual(
    expect.objectContaining({ code: 'update.failed', text: expect.stringContaining('volume shop/data') }),
  );
});

test('rolls back a bad version on request, warns about its data and never retries it', async () => {
  const world = await running(always, { mounts: [data] }, 'rollback');
  world.badImages.add('db:17.4');
  publish(world);
  await world.pass(5 * minute);
  expect(world.lrp('db')?.image).toBe('db:17.2');
  expect(problems(world)).toEqual([
    expect.stringMatching(/^image.rollback .*The data was not rolled back.* \/data/),
  ]);
  expect(problems(world, 25 * 60 * minute)).toEqual([
    expect.stringMatching(/^image.newer .*an earlier update to this image failed/),
  ]);
  const starts = world.started.length;
  await world.elect();
  await world.pass(3 * minute);
  expect(world.started).toHaveLength(starts);
  publish(world, '17.5', 'c');
  await world.pass(2 * minute);
  expect([world.lrp('db')?.image, problems(world)]).toEqual(['db:17.5', []]);
});

test('a failed pull stops nothing, and its alert says that no data was changed', async () => {
  const world = await running(always, { mounts: [data] });
  world.pullFailure = 'no matching manifest';
  publish(world);
  await world.pass(5 * minute);
  expect([world.lrp('db')?.image, world.stopped]).toEqual(['db:17.2', []]);
  expect(incidents(world)).toMatchObject([
    { text: expect.stringMatching(/no data was changed.*no matching manifest/) },
  ]);
});

test('a rollback raises one alert, which says that the data was not rolled back', async () => {
  const world = await running(always, { mounts: [data] }, 'rollback');
  world.badImages.add('db:17.4');
  publish(world);
  const keys = new Set<string>();
  for (let look = 0; look < 60; look++) {
    await world.pass(5_000);
    for (const { key } of incidents(world)) keys.add(key);
  }
  expect([...keys]).toEqual([expect.stringMatching(/^image.rollback shop_db /)]);
  expect(incidents(world)).toMatchObject([
    {
      isEvent: true,
      text: expect.stringMatching(/The data was not rolled back.*crashed/),
      logOf: { lrp: 'shop_db', which: 'update' },
    },
  ]);
  for (const hours of [2, 25]) expect(incidents(world, hours * 60 * minute)).toEqual([]);

  world.badImages.add('db:16');
  await world.call('startUpdate', { params: { guid: 'shop_db' }, body: { change: { image: 'db:16' } } });
  await world.pass(5 * minute);
  expect(incidents(world).map(({ code }) => code)).toContain('update.failed');
});

test('each newer image raises a single one-off alert, regardless of its age', async () => {
  const world = await running({ everyMs: minute });
  publish(world);
  await world.pass(2 * minute);
  const first = incidents(world);
  expect(first).toMatchObject([{ code: 'image.newer', isEvent: true, applications: ['shop'] }]);
  expect(incidents(world, 49 * 60 * minute)).toEqual(first);
  publish(world, '17.5', 'c');
  await world.pass(2 * minute);
  expect(incidents(world).filter(({ key }) => key !== first[0]?.key)).toHaveLength(1);
});

test('does not update a service with data in an image VOLUME', async () => {
  const world = await running(always);
  world.imageVolumes.set(`db:17.2@${digest('a')}`, ['/var/lib/db']);
  publish(world);
  await world.pass(3 * minute);
  expect(world.started).toEqual(['db/0 1']);
  expect(problems(world)).toEqual([
    expect.stringMatching(/^image.newer .*without the anonymous volume data in \/var\/lib\/db/),
  ]);
});

test.each([
  ['17', undefined],
  ['18', 'would change from 17 to 18'],
  [undefined, 'no version tag to confirm'],
])('latest moves from 17 to major version %s', async (major, refusal) => {
  const world = await running(always, { image: 'db:latest' });
  world.registry.set('db:latest', { digest: digest('b'), major });
  await world.pass(2 * minute);
  expect(world.lrp('db')?.imageDigest).toBe(digest(refusal ? 'a' : 'b'));
  expect(problems(world)).toEqual(refusal ? [expect.stringContaining(refusal)] : []);
});

test('LRPs with the same image share a query, and Retry-After applies registry-wide and across leaders', async () => {
  const world = await running({ everyMs: minute });
  for (const [guid, image] of Object.entries({ twin: 'docker.io/library/db:17.2', web: 'web:1' }))
    await world.call('desireLrp', { body: { guid, image, watchImage: { everyMs: minute } } });
  await world.pass(3_000);
  world.registry.set('db:17.2', { failure: 'too many requests', retryAfterMs: 5 * minute });
  world.newsQuestions.length = 0;
  await world.until(() => world.newsQuestions.length > 0);
  await world.pass(1_000);
  await world.elect();
  await world.pass(4.5 * minute);
  expect(world.newsQuestions).toEqual(['db:17.2']);
  await world.pass(1.5 * minute);
  expect(world.newsQuestions).toEqual(['db:17.2', 'db:17.2']);
  const unchecked = (laterMs: number) => problems(world, laterMs).filter((text) => text.includes(' shop_db'));
  expect(unchecked(0)).toEqual([]);
  expect(unchecked(12 * 60 * minute)).toEqual([
    expect.stringMatching(/^image.unchecked .*too many requests/),
  ]);
});

test('ignores a rate-limit backoff recorded while the clock was a year ahead', async () => {
  const world = await running({ everyMs: minute });
  const yearMs = 365 * 1_440 * minute;
  world.registry.set('db:17.2', { failure: 'too many requests', retryAfterMs: 5 * minute });
  world.server.clock.set(yearMs);
  await world.pass(minute);
  world.server.clock.set(-yearMs);
  publish(world);
  await world.pass(2 * minute);
  expect(problems(world)).toEqual([expect.stringMatching(/^image.newer /)]);
});

test('reports an unwatchable image immediately and rejects an unknown time zone', async () => {
  const world = await running({}, { image: `db@${digest('a')}` });
  expect([problems(world), world.newsQuestions]).toEqual([
    [expect.stringContaining('pinned to a digest')],
    [],
  ]);
  await expect(world.plan(shopOf({ ...always, timeZone: 'Mars/Base' }))).rejects.toThrow(/invalid time zone/);
});

test('waits for a job running inside an instance, which the update would kill', async () => {
  const world = await running(always);
  const params = { name: 'dump' };
  const job = { kind: 'in' as const, service: 'shop_db', args: ['dump'] };
  await world.call('setSchedule', { params, body: { cron: '0 0 29 2 *', job } });
  const { task } = await world.call('runSchedule', { params });
  publish(world);
  await world.pass(3 * minute);
  expect(world.lrp('db')?.image).toBe('db:17.2');
  expect(problems(world, 49 * 60 * minute)).toEqual([
    expect.stringContaining('a scheduled job is running in one of its containers'),
  ]);
  await world.call('cancelTask', { params: { guid: task } });
  await world.pass(3 * minute);
  expect(world.lrp('db')?.image).toBe('db:17.4');
});

test('never queries a registry for an image that was only loaded on hosts', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shopOf());
  await world.up(shopOf({}));
  await world.pass(2 * minute);
  expect(world.newsQuestions).toEqual([]);
  expect(problems(world)).toEqual([
    expect.stringMatching(/^image.unchecked .*rather than pulled from a registry/),
  ]);
});

test('a new image for another platform restarts nothing, and a deleted tag hides no later one', async () => {
  const world = await running(always);
  for (const sameAs of [[digest('a')], undefined]) {
    world.registry.set('db:17.2', { digest: digest('c'), sameAs });
    await world.pass(2 * minute);
  }
  expect([world.started, problems(world)]).toEqual([['db/0 1'], []]);
  publish(world);
  world.registry.set('db:17.2', { failure: '404', later: { tag: '17.4', digest: digest('b') } });
  await world.pass(3 * minute);
  expect(world.lrp('db')?.image).toBe('db:17.4');
});

test('no registry is queried until the hosts have reported where an unpinned image came from', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(shopOf({ everyMs: minute }));
  world.missedImageQuestions = Infinity;
  await world.pass(3 * minute);

  expect(world.newsQuestions).toEqual([]);
  expect(problems(world)).toEqual([expect.stringMatching(/^image.unchecked .*did not respond/)]);
});
