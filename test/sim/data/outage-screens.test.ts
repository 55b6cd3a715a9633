/** What the status, `skep why` and alerts say while a host or its Docker is down. */

import { describe, expect, test } from 'vitest';
import type { CellId } from '../../../src/model/ids.ts';
import { fixCost } from '../../../src/wording/status/fix-costs.ts';
import { problemGroups } from '../../../src/wording/status/problem-groups.ts';
import { type SimHost } from '../host.ts';
import { blogScene, blogSpec, withVolume } from './blog-scene.ts';
import { runSkep } from './shop-cli.ts';

async function protectedBlog() {
  const blog = await blogScene();
  await blog.deploy(blogSpec({ db: withVolume('db') }));

  const { shop } = blog;
  const home = blog.hostOf('db');
  const standby = shop.host(shop.volume('blog/db')?.failover?.pair?.standby.cellId);
  const headline = async () => (await blog.status()).verdict?.items[0]?.text;
  const incident = () => blog.incidents().find(({ subject }) => subject === home.name);
  return { ...blog, home, standby, headline, incident };
}

test('every screen leads with the failover, and advises nothing destructive', async () => {
  const { shop, stage, home, standby, headline, incident, status, view } = await protectedBlog();
  home.lose();
  await stage.until(() => shop.volume('blog/db')?.failover?.attempt !== undefined, 60_000);
  await stage.advance(22_000);

  const sentence = `${home.name} is down. blog fails over to ${standby.name} in about 40 s; no action is needed`;
  const [group] = problemGroups((await status()).problemList ?? []);
  const why = await shop.ask('why', { params: { guid: 'blog_db' } });
  const volume = await shop.ask('getVolume', { params: { domain: 'blog', name: 'db' } });
  const leads = [
    await headline(),
    group?.title,
    why.outage,
    (await view()).why,
    volume.outage,
    incident()?.title,
  ];
  expect(leads).toEqual(leads.map(() => sentence));
  expect((await status()).failover).toBeUndefined();
  expect((await runSkep(shop, 'apps')).out).toMatch(/ - +c\d is down/);
  expect(group?.ways[0] && fixCost(group.ways[0])).toBe('none');
  expect(group?.cause.outage?.steps.map(({ state }) => state)).toEqual([
    'done',
    'running',
    'waiting',
    'waiting',
  ]);
  expect(
    JSON.stringify([group?.ways, why.instances.map(({ hint }) => hint), volume.problems, incident()?.hint]),
  ).not.toMatch(/ rm |takeover|restore|forget/);

  await stage.advance(50_000);
  expect(await headline()).toBe(`${home.name} is down. blog failed over to ${standby.name}`);
  expect((await view()).outage).toBeUndefined();
});

test('a check that the failing host did not respond to is not reported as blocking the failover', async () => {
  const { shop, stage, home, standby, headline } = await protectedBlog();
  const failover = () => shop.volume('blog/db')?.failover;
  const { network } = stage.cluster;
  network.cut(network.path(home.name, standby.name));
  await stage.until(() => failover()?.obstacle !== undefined, 60_000);

  home.lose();
  await stage.until(() => shop.state.roster?.value.cells[home.name as CellId]?.lostAt !== undefined, 60_000);
  expect(await headline()).toContain('once the failure is confirmed');
});

test('a failover that becomes blocked says why, and is alerted again', async () => {
  const { stage, home, standby, headline, incident } = await protectedBlog();
  home.lose();
  await stage.advance(30_000);
  const alerted = incident()?.outages ?? [];

  standby.engine.fault('down');
  await stage.advance(25_000);
  expect(await headline()).toMatch(/is down\. blog cannot fail over: /);
  expect(incident()?.outages?.filter((key) => !alerted.includes(key))).toContain(
    `cell.lost ${home.name} blocked`,
  );
});

test('no failover is promised while only the agent is down', async () => {
  const { stage, home, headline } = await protectedBlog();
  home.killAgent();

  for (let second = 0; second < 30; second++) {
    await stage.advance(1_000);
    expect(await headline()).not.toContain('no action');
  }
  expect(await headline()).toContain('still responds on the network');
});

test('the headline names a service that the failover will not bring back', async () => {
  const { stage, home, headline, deploy } = await protectedBlog();
  await deploy(
    blogSpec({ db: withVolume('db'), web: { placement: { constraints: [`node.id == ${home.name}`] } } }),
  );

  home.lose();
  await stage.advance(30_000);
  expect(await headline()).toMatch(
    new RegExp(`in about \\d+ s, but blog_web cannot run without ${home.name}$`),
  );
});

describe('while Docker is down', () => {
  function crashDocker({ engine }: SimHost): void {
    engine.fault('down');
    for (const { id } of engine.running()) engine.exit(id, 137);
  }

  test('every screen leads with the handover, and promises it only once the containers have stopped', async () => {
    const { shop, stage, home, standby, headline, incidents, status, view } = await protectedBlog();
    const down = `Docker is down on ${home.name}. blog`;
    crashDocker(home);
    await stage.until(() => shop.state.cells.get(home.name as CellId)?.value.engine.ok === false, 60_000);
    await stage.advance(82_000);

    const sentence = `${down} fails over to ${standby.name} in about 40 s if no containers are left running`;
    const leads = [
      await headline(),
      problemGroups((await status()).problemList ?? [])[0]?.title,
      (await shop.ask('why', { params: { guid: 'blog_db' } })).outage,
      (await view()).why,
      (await shop.ask('getVolume', { params: { domain: 'blog', name: 'db' } })).outage,
    ];
    expect(leads).toEqual(leads.map(() => sentence));
    const alerts = incidents().filter(({ applications }) => applications.includes('blog'));
    expect(alerts).toMatchObject([{ title: sentence, hint: expect.stringContaining('restart docker') }]);
    expect(JSON.stringify(alerts)).not.toContain('full disk');

    await stage.until(() => shop.volume('blog/db')?.job?.kind === 'move', 60_000);
    expect(await headline()).toBe(`${down} is failing over to ${standby.name}; no action is needed`);

    await stage.advance(30_000);
    expect(await headline()).toBe(`${down} failed over to ${standby.name}`);
    expect((await view()).outage).toBeUndefined();
  });

  test('surviving containers block the failover, which is alerted again', async () => {
    const { stage, home, headline, incident } = await protectedBlog();
    home.engine.fault('down');
    await stage.advance(150_000);

    expect(await headline()).toContain('blog cannot fail over: its containers may still be running');
    expect(incident()?.outages).toContain(`engine.down ${home.name} blocked`);
  });

  test.for([
    ['a constraint', {}],
    ['a volume without failover', withVolume('files')],
  ] as const)('the headline names a service that stays behind because of %s', async ([, web]) => {
    const { shop, stage, home, headline, deploy } = await protectedBlog();
    const placement = { constraints: [`node.id == ${home.name}`] };
    await deploy(blogSpec({ db: withVolume('db'), web: { ...web, placement } }));
    if (shop.volume('blog/files'))
      await shop.ask('removeFailover', { params: { domain: 'blog', name: 'files' } });
    await stage.advance(60_000);

    crashDocker(home);
    await stage.advance(180_000);
    expect(await headline()).toContain(`, but blog_web cannot run without ${home.name}`);
  });

  test('an earlier move is not reported as a failover', async () => {
    const { shop, stage, home, standby, headline } = await protectedBlog();
    expect((await runSkep(shop, `volume move blog/db ${standby.name} --yes`)).code).toBe(0);

    crashDocker(home);
    await stage.advance(150_000);
    expect(await headline()).not.toContain('over to');
  });
});
