/** What the status, `skep why` and alerts say while a host is down. */

import { expect, test } from 'vitest';
import { fixCost } from '../../../src/api/status/fix-costs.ts';
import { problemGroups } from '../../../src/api/status/problem-groups.ts';
import type { CellId } from '../../../src/model/ids.ts';
import { blogScene, blogSpec, withVolume } from './blog-scene.ts';
import { runSkep } from './shop-cli.ts';

async function protectedBlog() {
  const blog = await blogScene();
  await blog.deploy(blogSpec({ db: withVolume('db') }));

  const { shop } = blog;
  const home = blog.hostOf('db');
  const standby = shop.host(shop.volume('blog/db')?.failover?.pair?.standby.cellId);
  const headline = async () => (await blog.status()).verdict?.items[0]?.text;
  const incident = () => blog.incidents().find(({ key }) => key === `cell.lost ${home.name}`);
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
