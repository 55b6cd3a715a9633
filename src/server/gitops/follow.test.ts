/** Tests Git deployments with the real handlers, loop, applier and brain on a virtual clock. */

import { expect, test } from 'vitest';
import { buildService, buildShop } from '../../../test/kit/applications/application-world.ts';
import { begin, params, shop, url } from '../../../test/kit/applications/follow-fixture.ts';
import { buildVolume } from '../../../test/kit/volumes/volume-play.ts';
import type { Caller } from '../../api/access.ts';
import type { FollowView } from '../../api/gitops/follow-shapes.ts';
import { untilAborted } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { keyOf, volumeKey } from '../../store/core/keys.ts';
import { commitCell, followLines } from '../../wording/gitops/follow-text.ts';
import { rehearsalsOf } from '../rehearsals/records.ts';
import { isBusy } from './core/view.ts';

test('deploys each commit, records it in the history and writes nothing while idle', async () => {
  const { world, push, history, view } = await begin();
  const head = await push(shop(2), 'Update the web');
  expect(world.lrp('web')?.image).toBe('web:2');
  expect(history()[0]).toMatchObject({
    by: 'git',
    commit: head?.commit,
    message: `${head?.commit.slice(0, 7)} Update the web`,
  });
  expect(await view()).toMatchObject({ current: { commit: head?.commit, revision: 2 }, byHand: [] });
  const [before, reads] = [world.state.follows.get('shop')?.revision, world.git.requests.length];
  await world.pass(30_000);
  expect([world.state.follows.get('shop')?.revision, world.git.requests.length]).toEqual([before, reads]);
});

test('an unrelated commit keeps manual changes, which are listed until a sync reverts them', async () => {
  const { world, push, history, view, steer } = await begin();
  await world.call('startUpdate', {
    params: { guid: 'shop_web' },
    body: { change: { image: 'web:3' }, instances: 2, steadyMs: 0, watchMs: 0 },
  });
  const head = await push(shop(1));
  expect(history()).toHaveLength(1);
  const shown = await view();
  expect(shown?.byHand).toEqual(['web: image (ann)', 'web: instances']);
  expect(shown && commitCell(shown)).toBe(`${head?.commit.slice(0, 7)} (edited)`);
  expect((await world.plan(shop(2))).warnings.join()).toContain('revert any changes that are not in Git');
  await steer('sync');
  expect(world.lrp('web')).toMatchObject({ image: 'web:1', instances: 1 });
  expect((await view())?.byHand).toEqual([]);
});

test('a removal needs approval, which applies only to the reviewed plan', async () => {
  const { world, push, problems, approve, settled, history } = await begin(shop(1, 'cron'));
  const head = await push(shop(2));
  expect(head).toMatchObject({ state: 'waiting', text: 'it removes service cron' });
  expect([world.lrp('web')?.image, problems()]).toEqual(['web:1', ['follow.waiting']]);
  await world.call('approveFollow', {
    params,
    body: { commit: head?.commit ?? '', basis: 'of another plan' },
  });
  expect(await settled()).toMatchObject({ state: 'waiting' });
  await approve();
  expect(await settled()).toMatchObject({ state: 'applied' });
  expect([world.lrp('cron'), problems()]).toEqual([undefined, []]);
  expect(history()[0]?.message).toContain('(approved by ann)');
});

test('a commit needs approval if it unmounts a volume or was force-pushed', async () => {
  const mounts = [{ kind: 'volume' as const, volume: 'data', path: '/data' }];
  const withData = (image: string) => buildShop([buildService('web', { image, mounts })]);
  const { world, push } = await begin(withData('web:1'));
  expect(await push(shop(1))).toMatchObject({
    state: 'waiting',
    text: expect.stringContaining('no longer mounts volume shop/data'),
  });
  world.git.commits.length = 0;
  expect(await push(withData('web:2'))).toMatchObject({
    state: 'waiting',
    text: expect.stringContaining('force push'),
  });
  expect(await push(withData('web:1'))).toMatchObject({ state: 'applied' });
});

test('does not retry a failed commit after a leader change or a commit with the same files', async () => {
  const { world, push, history, problems, settled, steer } = await begin();
  world.badImages.add('web:2');
  world.git.push(shop(2));
  await world.until(() => history().length === 2);
  await world.elect();
  expect(await settled()).toMatchObject({ state: 'failed' });
  await world.elect();
  await push(shop(2));
  await world.pass(20_000);
  expect([history().length, problems()]).toEqual([2, ['follow.failed']]);
  world.badImages.clear();
  expect(await steer('sync')).toMatchObject({ state: 'applied' });
});

test('a new leader deploys a commit that the old leader died before applying', async () => {
  const { world, settled, history } = await begin();
  const stop = world.server.replica.subscribe((_touched, state) => {
    if (state.follows.get('shop')?.value.head?.state !== 'applying') return;
    stop();
    void world.elect();
  });
  const reads = world.git.requests.length;
  world.git.push(shop(2));
  expect(await settled()).toMatchObject({ state: 'applied' });
  expect([history().length, world.git.requests.length - reads]).toEqual([2, 2]);
});

test.each(['application', 'service'])(
  'rolling back the %s pauses Git deployments and explains how to resume',
  async (what) => {
    const { world, push, problems, steer } = await begin();
    await push(shop(2));
    const said =
      what === 'service'
        ? (
            await world.call('startUpdate', {
              params: { guid: 'shop_web' },
              body: { to: 1, steadyMs: 0, watchMs: 0 },
            })
          ).notes
        : (await world.plan({ to: 1 })).warnings;
    if (what === 'application') await world.up({ to: 1 });
    expect(said?.join()).toContain('skep app resume shop');
    world.git.push(shop(3));
    await world.pass(30_000);
    expect([world.lrp('web')?.image, problems()]).toEqual(['web:1', ['follow.paused']]);
    await expect(steer('sync')).rejects.toThrow('are paused');
    await steer('resume');
    expect([world.lrp('web')?.image, problems()]).toEqual(['web:3', []]);
  },
);

test('pausing stops a commit mid-fetch, and skep down and a cluster restore also pause', async () => {
  const { world, view, steer } = await begin();
  world.git.delay = (signal) => world.server.clock.sleep(3_000, signal);
  world.git.push(shop(2));
  await world.until(() => world.git.requests.length === 2);
  await world.call('steerFollow', { params, body: { order: 'pause' } });
  await world.pass(20_000);
  expect(world.lrp('web')?.image).toBe('web:1');
  await steer('resume');
  await world.call('removeApplication', { params, query: {} });
  expect(await view()).toMatchObject({ paused: { cause: 'down' }, byHand: ['taken down (ann)'] });
  await steer('resume');
  const at = world.server.clock.now();
  await world.server.put(
    keyOf('restored', {}),
    encode('restored', { v: 1, at, asOf: 0, revision: 1, keepUntil: at, from: 'backup' }),
  );
  await world.elect();
  world.git.push(shop(3));
  await world.pass(20_000);
  expect([(await view())?.paused?.cause, world.lrp('web')?.image]).toEqual(['restore', 'web:2']);
  expect(await steer('resume')).toMatchObject({ state: 'applied' });
});

test('a commit does not wait for a restart that was restored with the cluster state', async () => {
  const { world, steer } = await begin();
  await world.call('restart', { body: { lrps: [{ guid: 'shop_web' }] } });
  expect(isBusy(world.state, 'shop')).toBe(true);

  const at = world.server.clock.now();
  await world.server.put(
    keyOf('restored', {}),
    encode('restored', { v: 1, at, asOf: 0, revision: 1, keepUntil: at, from: 'backup' }),
  );
  expect(isBusy(world.state, 'shop')).toBe(false);

  world.git.push(shop(2));
  expect(await steer('resume')).toMatchObject({ state: 'applied' });
  expect(world.lrp('web')?.image).toBe('web:2');
});

test("a commit has only its application's user permissions, and viewers see no file contents", async () => {
  const { world, push, view } = await begin();
  const head = await push(
    buildShop([buildService('web', { mounts: [{ kind: 'host', source: '/srv', path: '/a' }] })]),
  );
  expect(head).toMatchObject({ state: 'refused', details: [expect.stringContaining('/srv')] });
  await push([{ severity: 'refused', file: 'compose.yaml', line: 3, key: '', text: 'a value' }]);
  const viewer: Caller = { name: 'v', roles: ['viewer'], how: 'certificate', address: undefined, actor: 'v' };
  expect((await view(viewer))?.head).toMatchObject({ text: 'error in compose.yaml:3', details: [] });
  expect((await view())?.head?.details).toEqual(['compose.yaml:3: refused: a value']);
  const dumped = JSON.stringify(await world.call('debugState', { query: {} }, viewer));
  expect([dumped.includes('error in compose.yaml:3'), dumped.includes('a value')]).toEqual([true, false]);
  expect(JSON.stringify([await view(), world.server.bbs.store.list('/')])).not.toContain('hunter2');
});

test('errors refer to the top-level directory as the repository root', async () => {
  const { push } = await begin();
  const head = await push([{ severity: 'refused', file: '.', line: 0, key: '', text: 'no file' }]);
  expect(head).toMatchObject({
    text: 'error in the repository root',
    details: ['the repository root: refused: no file'],
  });
});

test('reports a missing repository, is not blocked by a slow one and fetches an oversized one only once', async () => {
  const { world, push, problems } = await begin();
  world.git.delay = () => Promise.reject(new SkepError('Unavailable', 'it is gone'));
  await world.until(() => problems().includes('follow.failing'));
  expect(world.lrp('web')?.image).toBe('web:1');
  world.git.delay = async (signal, source) => (source.url === url ? undefined : await untilAborted(signal));
  await world.call('setFollow', { params: { name: 'blog' }, body: { url: 'https://git.test/slow' } });
  expect(await push(shop(2))).toMatchObject({ state: 'applied' });
  expect(problems()).toEqual([]);
  expect(await push(new SkepError('TooLarge', 'it is huge'))).toMatchObject({
    state: 'refused',
    text: 'it is huge',
  });
  const reads = world.git.requests.length;
  await world.pass(20_000);
  expect(world.git.requests).toHaveLength(reads);
});

test('keeps credentials only for the same Git server and deletes them on unfollow', async () => {
  const { world, settled } = await begin();
  const tokenFor = async (next: string) => {
    await world.call('setFollow', { params, body: { url: next } });
    await settled();
    return world.git.asked.at(-1)?.token?.value;
  };
  expect([await tokenFor(`${url}2`), await tokenFor('https://other.test/shop')]).toEqual([
    'hunter2',
    undefined,
  ]);
  await expect(tokenFor('--upload-pack=x')).rejects.toThrow('must not start with a dash');
  await expect(tokenFor('git@git.test:shop')).rejects.toThrow('host keys are required');
  await world.call('removeFollow', { params });
  expect(world.server.bbs.store.list('/').filter(({ key }) => /\/(git|follow)\//.test(key))).toEqual([]);
  expect(world.lrp('web')).toBeDefined();
});

test('a commit that fails its rehearsal touches nothing, and is rehearsed again only on request', async () => {
  const { world, push, problems, history, steer } = await begin(shop(1), true);
  world.badImages.add('web:2');
  const head = await push(shop(2));
  expect(head).toMatchObject({ state: 'failed', text: expect.stringContaining(`show ${head?.rehearsal}`) });
  await world.elect();
  await push(shop(2));
  await world.pass(20_000);
  expect([history().length, rehearsalsOf(world.state).length, problems()]).toEqual([1, 2, ['follow.failed']]);
  world.badImages.clear();
  expect(await steer('sync')).toMatchObject({ state: 'applied' });
  expect([world.lrp('web')?.image, rehearsalsOf(world.state).length]).toEqual(['web:2', 3]);
});

test("reuses a commit's rehearsal across an approval, a sync and a leader change", async () => {
  const { world, push, approve, steer, view } = await begin(shop(1, 'cron'), true);
  await push(shop(2));
  await approve();
  await world.until(() => world.state.follows.get('shop')?.value.head?.state === 'rehearsing');
  const reads = world.git.requests.length;
  await world.pass(6_000);
  await world.elect();
  expect([world.lrp('web')?.image, (await view())?.head?.state]).toEqual(['web:1', 'rehearsing']);
  expect(await steer('sync')).toMatchObject({ state: 'applied' });
  expect([rehearsalsOf(world.state).length, world.git.requests.length - reads]).toEqual([2, 1]);
  expect([world.lrp('web')?.image, world.lrp('cron')]).toEqual(['web:2', undefined]);
});

test('a rehearsal does not carry over to a newer commit or trigger a deployment after a pause', async () => {
  const { world, push, view } = await begin(shop(1), true);
  const isRehearsing = () => world.state.follows.get('shop')?.value.head?.state === 'rehearsing';
  world.badImages.add('web:3');
  world.git.push(shop(2));
  await world.until(isRehearsing);
  expect(await push(shop(3))).toMatchObject({ state: 'failed' });
  world.git.push(shop(4));
  await world.until(isRehearsing);
  await world.call('steerFollow', { params, body: { order: 'pause' } });
  await world.pass(60_000);
  expect([world.lrp('web')?.image, (await view())?.head]).toEqual(['web:1', undefined]);
});

test('rerunning a failed migration needs approval', async () => {
  const withMigration = (run: string, image: string) =>
    buildShop([
      buildService('migrate', { run, completes: 'must', noRestart: true }),
      buildService('web', { image }, { migrate: 'completed' }),
    ]);
  const { push } = await begin();
  expect(await push(withMigration('exit 3', 'web:2'))).toMatchObject({ state: 'failed' });
  expect(await push(withMigration('exit 3', 'web:3'))).toMatchObject({
    state: 'waiting',
    text: 'it reruns migrate, whose last run did not complete',
  });
  expect(await push(withMigration('exit 0', 'web:3'))).toMatchObject({ state: 'applied' });
});

test('a rollback with data pauses Git deployments, and its plan warns about it', async () => {
  const mounts = [{ kind: 'volume' as const, volume: 'data', path: '/data' }];
  const withData = (image: string) => buildShop([buildService('web', { image, mounts })]);
  const { world, push, view } = await begin(withData('web:1'));
  await push(withData('web:2'));
  const cellId = [...world.state.cells.values()][0]?.value.cellId ?? ('a' as CellId);
  const before = { lrp: 'shop_web', lrpEpoch: world.lrp('web')?.epoch ?? '', from: 1, to: 2 };
  const sets = [{ id: 'old', kind: 'snapshot' as const, cellId, epoch: 1, at: 1, before }];
  const volume = buildVolume('shop/data', cellId, { sets });
  await world.server.put(volumeKey(volume), encode('volume', volume));
  const web = { guid: 'shop_web' };
  const { from, to, warnings } = await world.call('planUndo', { params: web, query: {} });
  expect(warnings.join()).toContain('skep app resume shop');
  await world.call('startUndo', { params: web, body: { from, to, snapshots: ['old'] } });
  expect((await view())?.paused?.cause).toBe('rollback');
});

test('rejects a commit that uses a host-local image without a grant', async () => {
  const { world, push } = await begin();
  await world.call('changeGrants', { params, body: { remove: { images: ['*'] } } });
  expect(await push(shop(2))).toMatchObject({
    state: 'refused',
    details: [expect.stringContaining('not been granted image web:2')],
  });
});

test("reports a problem when a commit's rehearsal cannot start, and continues once another is removed", async () => {
  const { world, problems, view } = await begin(shop(1), true);
  const keep = () => world.call('startRehearsal', { params, body: { spec: shop(1), keepMs: 3_600_000 } });
  const [{ name: id }] = [await keep(), await keep(), await keep()];
  world.git.push(shop(2));
  await world.until(() => world.state.follows.get('shop')?.value.head?.state === 'rehearsing');
  expect(followLines((await view()) as FollowView)[1]?.text).toMatch(
    /^commit \w+ is waiting to be rehearsed: shop already has 3 rehearsals; skep rehearsal ls$/,
  );
  expect(problems()).toEqual([]);
  await world.pass(5 * 60_000);
  expect(problems()).toEqual(['follow.failing']);
  await world.call('endRehearsal', { params: { ...params, id } });
  await world.until(() => world.lrp('web')?.image === 'web:2');
  expect(problems()).toEqual([]);
});

test('a new token keeps the previous username, but only on the same Git server', async () => {
  const { world, settled } = await begin();
  const loginFor = async (next: string, token: { user?: string; value: string }) => {
    await world.call('setFollow', { params, body: { url: next, token } });
    await settled();
    return world.git.asked.at(-1)?.token;
  };
  await loginFor(url, { user: 'bob', value: 'one' });
  expect(await loginFor(url, { value: 'two' })).toEqual({ user: 'bob', value: 'two' });
  expect(await loginFor('https://other.test/shop', { value: 'three' })).toEqual({
    user: 'git',
    value: 'three',
  });
});

test('an automatic update is not listed as a manual change', async () => {
  const { world, push, view } = await begin();
  const [old, newer] = ['a', 'b'].map((letter) => `sha256:${letter.repeat(64)}`) as [string, string];
  const watchImage = { autoUpdate: '00:00-24:00', everyMs: 60_000 };
  world.registry.set('web:17.2', { digest: old, major: '17' });
  await push(buildShop([buildService('web', { image: 'web:17.2', watchImage })]));
  world.registry.set('web:17.4', { digest: newer });
  world.registry.set('web:17.2', { digest: old, later: { tag: '17.4', digest: newer } });
  await world.until(() => world.lrp('web')?.image === 'web:17.4');
  expect((await view())?.byHand).toEqual([]);
});

test("a commit's backup setting applies to new volumes immediately and to existing ones after approval", async () => {
  const mounts = [{ kind: 'volume', volume: 'cache', path: '/cache', each: true }] as const;
  const withBackup = (backup: 'off' | 'on') =>
    buildShop([buildService('web', { mounts: [...mounts], instances: 2 })], {
      volumes: [{ name: 'cache', backup }],
    });
  const { world, push, approve, settled } = await begin();
  const off = () => [...world.state.volumes.all.values()].map(({ value }) => value.noBackup === true);
  expect([(await push(withBackup('off')))?.state, off()]).toEqual(['applied', [true, true]]);
  expect([(await push(withBackup('on')))?.state, off()]).toEqual(['waiting', [true, true]]);
  await approve();
  expect([(await settled())?.state, off()]).toEqual(['applied', [false, false]]);
});
