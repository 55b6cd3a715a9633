/** An old version must never start automatically on data that a new one has written. Real servers and agents. */

import { expect, test } from 'vitest';
import { SkepError } from '../../../src/base/core/errors.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { decideCommit } from '../../../src/server/gitops/core/decide.ts';
import { updateProblems } from '../../../src/server/updates/problems.ts';
import { specOf, translated } from '../../kit/applications/compose-apps.ts';
import type { ImageScript } from '../../kit/cells/fake-container.ts';
import { ComposeCluster } from './compose-cluster.ts';
import { backUpCluster, filesOf } from './grouped-shop.ts';

const healthyAfter = (ms: number): ImageScript => ({
  execs: (_args, sinceStartMs) => ({ code: sinceStartMs < ms ? 1 : 0, output: '' }),
});
const images: Record<string, ImageScript> = {
  'app:1': healthyAfter(0),
  'app:slow': healthyAfter(90_000),
  'app:stuck': healthyAfter(Infinity),
  'app:crash': { ...healthyAfter(Infinity), exits: { afterMs: 3_000, code: 1 } },
  'app:late-crash': { ...healthyAfter(0), exits: { afterMs: 30_000, code: 1 } },
  'app:broken': { startError: new SkepError('InvalidRequest', 'executable file not found') },
  'job:db': {},
  'job:1': { exits: { afterMs: 1_000, code: 0 } },
  'job:2': { exits: { afterMs: 1_000, code: 0 } },
};

const checked = 'restart: always, healthcheck: {test: [CMD, ok], interval: 2s, timeout: 1s, retries: 3}';
const app = (tag: string, more = '') =>
  `app: {image: 'app:${tag}', ${checked}, volumes: ['data:/data'], ${more}}`;
const params = { guid: 'shop_app' as ProcessGuid };

async function deploy(hasSnapshots: boolean, ...services: string[]) {
  const cluster = await ComposeCluster.start();
  const { shop } = cluster;
  Object.assign(shop.stage.cluster.world.images, images);
  for (const { disk } of shop.stage.cluster.hosts) if (disk) disk.folders.state.canSnapshot = hasSnapshots;

  const fileOf = (lines: string[]) =>
    specOf(translated(`services:\n  ${lines.join('\n  ')}\nvolumes: {data: {}, other: {}}`));
  const up = async (...lines: string[]) => {
    await cluster.up(fileOf(lines));
    return shop.state.applications.get('shop')?.value.history[0];
  };
  expect(await up(...services)).toMatchObject({ outcome: 'done' });

  /** The image of each container that has started since the first deployment. */
  const started: string[] = [];
  const seen = new Set<string>();
  const look = (isNew: boolean) => {
    for (const { name, engine } of shop.stage.cluster.hosts)
      for (const { id, spec, startedAt } of engine.running()) {
        const key = `${name} ${id} ${startedAt}`;
        if (isNew && !seen.has(key) && spec.image.includes('app:'))
          started.push(spec.image.split(':')[1] ?? '');
        seen.add(key);
      }
    shop.stage.after(250, () => look(true));
  };
  look(false);

  const rollout = async () => (await shop.ask('getLrp', { params })).rollout;
  const problems = () => updateProblems(shop.state);
  const plan = (...lines: string[]) => cluster.plan(fileOf(lines));
  return { shop, up, plan, started, rollout, problems };
}

test('a slow migration fails the deployment, but finishes without being killed', async () => {
  const { shop, up, started, rollout, problems } = await deploy(false, app('1'));
  expect(await up(app('slow'))).toMatchObject({
    outcome: 'failed',
    text: expect.stringContaining('unhealthy'),
  });
  expect(shop.instance('app')).toMatchObject({ state: 'CLAIMED', routable: false });
  expect(await rollout()).toMatchObject({
    phase: 'paused',
    data: expect.stringContaining('volume shop/data'),
  });
  const { ways = [] } = problems().find(({ code }) => code === 'update.failed') ?? {};
  expect(ways.map(({ command }) => command?.[0])).toEqual(['resume', 'cancel']);

  await shop.stage.advance(160_000);
  expect(problems()).toEqual([]);
  expect([started, shop.instance('app')?.routable, (await rollout())?.phase]).toEqual([
    ['slow'],
    true,
    'ended',
  ]);
  expect(await up(app('slow'))).toMatchObject({ outcome: 'done' });
});

test('the old version stays down through a reboot, a restart and a second failure, until it is asked for', async () => {
  const { shop, up, started, rollout } = await deploy(false, app('1'));
  await up(app('crash'));
  const home = shop.host(shop.volume('shop/data')?.home);
  home.lose();
  await shop.stage.advance(60_000);
  home.startAgent();
  await shop.stage.advance(60_000);
  for (const instances of [0, 1]) {
    await shop.ask('updateLrp', { params, body: { instances } });
    await shop.stage.advance(15_000);
  }
  expect(await up(app('crash'))).toMatchObject({ outcome: 'failed' });
  // This version never starts, but the data has changed all the same.
  expect(await up(app('broken'))).toMatchObject({ outcome: 'failed' });
  expect([new Set(started), (await rollout())?.phase]).toEqual([new Set(['crash']), 'paused']);

  await shop.ask('steerUpdate', { params: { ...params, order: 'abort' } });
  await shop.stage.advance(30_000);
  expect([started.at(-1), shop.instance('app')?.routable]).toEqual(['1', true]);
});

test.each(['crash', 'stuck'])(
  'rolls back both the version (%s) and its data if it was never healthy',
  async (tag) => {
    const { shop, up, started } = await deploy(true, app('1'));
    const written = shop.volume('shop/data')?.data;
    expect((await up(app(tag)))?.text).toContain('its data was rolled back too');

    expect([started.at(-1), shop.instance('app')?.routable]).toEqual(['1', true]);
    expect(shop.volume('shop/data')?.data).not.toBe(written);
    expect(shop.volume('shop/data')?.sets).toContainEqual(
      expect.objectContaining({ id: written, kind: 'aside' }),
    );
  },
);

test('a commit with the old image waits for approval, and a fix does not', async () => {
  const { up, plan } = await deploy(false, app('1'));
  await up(app('crash'));

  const commit = { digest: 'd', isRewritten: false, isFirst: false, dropped: [] };
  const decide = async (tag: string) => decideCommit({}, commit, await plan(app(tag)));
  expect(await decide('1')).toMatchObject({ state: 'waiting', text: expect.stringContaining('shop/data') });
  expect(await decide('slow')).toMatchObject({ state: 'applying' });
});

test('a snapshot does not cut a slow migration short', async () => {
  const { up, started } = await deploy(true, app('1'));
  expect([(await up(app('slow')))?.outcome, started]).toEqual(['done', ['slow']]);
});

test.each([
  ['it has served clients', 'late-crash', '', []],
  ['another service has data', 'crash', '', [`db: {image: db, restart: always, volumes: ['other:/data']}`]],
  ['the file says so', 'crash', 'deploy: {update_config: {failure_action: pause}}', []],
])('keeps the data and pauses if %s', async (_why, tag, more, others) => {
  const { shop, up, started, rollout } = await deploy(true, app('1', more), ...others);
  const written = shop.volume('shop/data')?.data;
  await up(app(tag, more), ...others);
  await shop.stage.advance(120_000);

  expect([new Set(started), shop.volume('shop/data')?.data]).toEqual([new Set([tag]), written]);
  expect(await rollout()).toMatchObject({
    phase: 'paused',
    data: expect.stringContaining('shop_app 1 --data'),
  });
});

test.each([
  ['failure_action: rollback', 'crash', 'deploy: {update_config: {failure_action: rollback}}'],
  ['a new image that never started', 'broken', ''],
])('still rolls back with %s', async (_what, tag, more) => {
  const { shop, up, rollout } = await deploy(false, app('1', more));
  expect(await up(app(tag, more))).toMatchObject({ outcome: 'failed' });
  expect([(await rollout())?.phase, shop.instance('app')?.definition ?? 1]).toEqual(['ended', 1]);
});

test('after a migration, the old instance keeps serving, but is not started again', async () => {
  const needs = 'depends_on: {migrate: {condition: service_completed_successfully}}';
  const file = (job: number, tag: string) => [
    `migrate: {image: 'job:${job}'}`,
    `app: {image: 'app:${tag}', ${checked}, ${needs}}`,
  ];
  const { shop, up, started, rollout } = await deploy(false, ...file(1, '1'));
  const { instanceGuid } = shop.instance('app') ?? {};

  // Without a new migration, the update rolls back as usual.
  await up(...file(1, 'crash'));
  expect((await rollout())?.phase).toBe('ended');

  await up(...file(2, 'crash'));
  await shop.stage.advance(30_000);
  expect(await rollout()).toMatchObject({ phase: 'paused', data: expect.stringContaining('shop_migrate') });
  expect(shop.instance('app')).toMatchObject({ instanceGuid, routable: true });

  shop.host(shop.instance('app')?.cellId).lose();
  await shop.stage.advance(90_000);
  expect([new Set(started), started.length > 2]).toEqual([new Set(['crash']), true]);
});

test('a service with data that is never healthy is reported, but not killed', async () => {
  const { shop, up } = await deploy(false, 'side: {image: side}');
  await up('side: {image: side}', app('stuck'));
  await shop.stage.advance(120_000);

  expect(shop.instance('app')).toMatchObject({ state: 'CLAIMED', crashCount: 0 });
  expect(JSON.stringify((await shop.ask('status', {})).problems)).toContain('shop_app');
});

test("after a one-shot migration, the way back restores the whole application's data", async () => {
  const file = (job: number, tag: string) => [
    `db: {image: 'job:db', restart: always, volumes: ['other:/data']}`,
    `migrate: {image: 'job:${job}'}`,
    `app: {image: 'app:${tag}', ${checked}, depends_on: {migrate: {condition: service_completed_successfully}}}`,
  ];
  const { shop, up, problems } = await deploy(false, ...file(1, '1'));
  filesOf(shop, 'shop/other').set('schema', 'old');
  await backUpCluster(shop);
  await shop.stage.advance(5_000);
  await up(...file(2, 'crash'));
  filesOf(shop, 'shop/other').set('schema', 'new');

  const [, { command = [] } = {}] = problems().find(({ code }) => code === 'update.failed')?.ways ?? [];
  expect(command.slice(0, 4)).toEqual(['app', 'restore', 'shop', '--at']);
  const request = { params: { name: 'shop' }, body: { at: Date.parse(command[4] ?? '') } };
  const { volumes } = await shop.ask('planAppRestore', request);
  shop.writes.agreeToLeave('db');
  await shop.ask('restoreAppData', {
    ...request,
    body: { ...request.body, volumes: volumes.map(({ id }) => id) },
  });
  await shop.stage.advance(200_000);
  expect([filesOf(shop, 'shop/other').get('schema'), problems()]).toEqual(['old', []]);
  expect(shop.state.desired.get(params.guid)?.value.image).toBe('app:1');
});
