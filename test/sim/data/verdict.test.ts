/** The failover verdict of an application, with the real servers and agents. */

import { expect, test } from 'vitest';
import { SkepError } from '../../../src/base/core/errors.ts';
import { emptyQuorum } from '../../../src/model/quorum.ts';
import { currentParts } from '../../../src/server/applications/verdict/parts.ts';
import { judge } from '../../../src/server/applications/verdict/verdict.ts';
import { imagesOfCell } from '../../../src/store/core/needed-images.ts';
import type { MemberStatus } from '../../../src/store/members.ts';
import { blogScene, blogSpec, withVolume } from './blog-scene.ts';

const db = withVolume('db');

test('an application is protected once its volumes and images are on a second host', async () => {
  const blog = await blogScene();
  const { planned, current } = await blog.deploy(blogSpec({ db, web: { image: 'feed:1.2' } }));

  const summary = 'blog survives the loss of any one host, losing at most 5m of writes';
  expect(planned).toMatchObject({ state: 'pending', maxLossMs: 300_000 });
  expect(current).toMatchObject({ state: 'protected', summary, obstacles: [] });
  expect((await blog.status()).failover).toEqual([summary]);

  const [spare] = blog.shop.state.applications.get('blog')?.value.spareHosts ?? [];
  expect(spare?.host).not.toBe(blog.hostOf('web').name);
  expect(spare && imagesOfCell(blog.shop.state, spare.host).join()).toContain('feed:1.2');

  const lose = async (...cells: unknown[]) =>
    (await blog.shop.ask('plan', { body: { kind: 'loseCells', cells } })).applications;
  const { home, failover } = blog.shop.volume('blog/db') ?? {};
  expect(await lose(home)).toMatchObject([{ name: 'blog', state: 'protected' }]);
  expect(await lose(home, failover?.pair?.standby.cellId)).toMatchObject([{ state: 'unprotected' }]);
});

test('the status does not claim protection once its own check finds a server down', async () => {
  const { deploy, shop, status } = await blogScene();
  await deploy(blogSpec({ db }));

  async function failoverWith(responding: number) {
    const ids = [...shop.state.servers.values()].map(({ value }) => value.memberId).slice(0, responding);
    const statuses = new Map(ids.map((id) => [id, { memberId: id, leaderId: ids[0] } as MemberStatus]));
    Object.assign(shop.api, { memberStatuses: async () => statuses });
    return (await status()).failover;
  }

  const noQuorum = ['blog would not survive the loss of a host: the cluster would lose quorum'];
  expect(await failoverWith(3)).toEqual([expect.stringContaining('blog survives')]);
  expect(await failoverWith(2)).toEqual(noQuorum);
  expect(await failoverWith(0)).toEqual(noQuorum);
  expect(await failoverWith(3)).toEqual([expect.stringContaining('blog survives')]);
});

test('the verdict covers servers that run no part of the application', async () => {
  const { deploy, shop, view } = await blogScene();
  await deploy(blogSpec({ db }));
  expect((await view()).failover?.state).toBe('protected');

  const { state } = shop;
  const [silent = ''] = state.servers.keys();
  const quorum = { value: { ...emptyQuorum, silentSince: { [silent]: 0 } } };
  const degraded = Object.create(state, { quorum: { value: quorum } }) as typeof state;
  const parts = currentParts(state, state.applications.get('blog')!.value);

  expect(judge({ state: degraded }, parts)?.verdict).toMatchObject({
    state: 'unprotected',
    obstacles: [{ text: 'the cluster would lose quorum' }],
  });
});

test('the status counts the reasons that it leaves out', async () => {
  const { deploy, status } = await blogScene();
  const sticky = { placement: { sticky: true } };
  await deploy(blogSpec({ a: sticky, b: sticky, c: sticky }));

  const { failover, problems } = await status();
  expect(failover).toEqual([expect.stringMatching(/; and 2 more reasons$/)]);
  expect(problems.join()).toMatch(/; and 1 more reason\b/);
});

test('a plan for two lost hosts names the host that has the volume', async () => {
  const { deploy, shop } = await blogScene();
  await deploy(blogSpec({ db }));
  const { home, failover } = shop.volume('blog/db') ?? {};

  const cells = [failover?.pair?.standby.cellId, home];
  const { unplaced } = await shop.ask('plan', { body: { kind: 'loseCells', cells } });
  expect(unplaced).toMatchObject([{ guid: 'blog_db', refusal: { cause: { cellId: home } } }]);
});

test('losing the spare host too is not reported as a check that is still running', async () => {
  const { deploy, shop, hostOf } = await blogScene();
  await deploy(blogSpec({ web: {} }));

  const cells = [hostOf('web').name, shop.state.applications.get('blog')?.value.spareHosts?.[0]?.host];
  const { applications } = await shop.ask('plan', { body: { kind: 'loseCells', cells } });
  expect(applications).toMatchObject([{ state: 'unchecked' }]);
});

test('a healthy deployment is pending until its first common sync, and unprotected once a pair loses contact', async () => {
  const { deploy, view, stage, shop, hostOf } = await blogScene();
  async function watchStates() {
    const states: unknown[] = [];
    for (let step = 0; step < 90; step++) {
      await stage.advance(500);
      const { state, notes } = (await view()).failover ?? {};
      if (state === 'protected') expect(notes).toEqual([]);
      if (state === 'pending') expect((await shop.problemsOf('blog/db')).join()).not.toContain('heartbeats');
      if (state !== states.at(-1)) states.push(state);
    }
    return states;
  }

  await deploy(blogSpec({ db, web: withVolume('files') }), 0);
  expect(await watchStates()).toEqual(['pending', 'protected']);

  const { network } = stage.cluster;
  const standby = shop.host(shop.volume('blog/db')?.failover?.pair?.standby.cellId);
  network.cut(network.path(hostOf('db').name, standby.name));
  expect(await watchStates()).toEqual(['protected', 'unprotected']);
});

test.for([
  ['a constraint', { placement: { constraints: ['node.id == c2'] } }, 'no other host can run blog_web'],
  [
    'a constraint and a volume',
    { ...withVolume('files'), placement: { constraints: ['node.id == c2'] } },
    'no other host can run blog_web',
  ],
  ['a sticky service', { placement: { sticky: true } }, 'blog_web is sticky'],
  [
    "a sidecar's bind mount",
    {
      sidecars: [
        {
          name: 'log',
          image: 'tunnel',
          memoryMb: 16,
          diskMb: 10,
          mounts: [{ kind: 'host', source: '/srv/log', path: '/log' }],
        },
      ],
    },
    'writes to the bind mount /srv/log',
  ],
] satisfies [string, typeof db, string][])(
  'the plan, the status and an alert name %s',
  async ([, web, text]) => {
    const blog = await blogScene();
    const { planned, current } = await blog.deploy(blogSpec({ db, web }));

    const obstacles = expect.arrayContaining([
      { text: expect.stringContaining(text), hint: expect.any(String) },
    ]);
    expect(planned).toMatchObject({ state: 'unprotected', obstacles });
    expect(current).toMatchObject({ state: 'unprotected', obstacles });
    expect((await blog.status()).problems.join()).toContain(text);
    expect(blog.incidents()).toContainEqual(
      expect.objectContaining({ code: 'app.unprotected', applications: ['blog'] }),
    );
  },
);

test('a mounted file that another host lacks is an obstacle', async () => {
  const blog = await blogScene();
  const mounts = [{ kind: 'host', source: '/srv/missing', path: '/app.conf', readOnly: true } as const];
  const { current } = await blog.deploy(blogSpec({ web: { mounts } }));

  expect(current?.obstacles).toMatchObject([
    { text: expect.stringContaining('/srv/missing does not exist') },
  ]);
});

test('an image that no other host can pull is an obstacle, until one can', async () => {
  const blog = await blogScene();
  const { images } = blog.stage.cluster.world;
  images['local:1'] = {};
  const services = { web: { image: 'local:1' } };
  expect((await blog.deploy(blogSpec(services, { failover: undefined }))).current?.state).toBe('unchecked');

  images['local:1'] = { pullError: new SkepError('ResourceNotFound', 'pull access denied') };
  const { current } = await blog.deploy(blogSpec(services));
  expect(current?.obstacles).toMatchObject([{ text: expect.stringContaining('cannot start blog_web') }]);

  images['local:1'] = {};
  await blog.stage.advance(120_000);
  expect((await blog.view()).failover?.state).toBe('protected');
});

test('an application without failover has a verdict, but no problem', async () => {
  const blog = await blogScene();
  const { current } = await blog.deploy(blogSpec({ db }, { failover: undefined }));

  expect(current).toMatchObject({
    state: 'unprotected',
    isRequested: false,
    obstacles: [{ hint: expect.stringContaining('failover: 15m') }],
  });
  expect((await blog.status()).problems.join()).not.toContain('blog');
});

test('the verdict says when volumes are on different hosts', async () => {
  const blog = await blogScene();
  await blog.deploy(blogSpec({ db, web: withVolume('files') }));
  const cell = blog.hostOf('db').name === 'c1' ? 'c2' : 'c1';
  if (blog.hostOf('web').name !== cell)
    await blog.shop.ask('moveVolume', {
      params: { domain: 'blog', name: 'files' },
      body: { cell, alone: true },
    });
  await blog.stage.advance(90_000);

  expect((await blog.view()).failover).toMatchObject({
    state: 'protected',
    notes: [expect.stringContaining('skep app move blog')],
  });
});

test('a service that is pinned by its bind mount has one obstacle, with the fix', async () => {
  const blog = await blogScene();
  const mounts = [{ kind: 'host', source: '/srv/log', path: '/log' } as const];
  const placement = { sticky: true, constraints: ['node.id == c1'] };
  const { failover } = await blog.plan(blogSpec({ web: { mounts, placement } }));

  expect(failover?.obstacles).toMatchObject([
    { hint: expect.stringContaining('bindsAsVolumes: [/srv/log]') },
  ]);
});
