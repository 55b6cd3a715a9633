/** Tests copying images between cells, and which copies are kept on a full disk. */

import { expect, test, vi } from 'vitest';
import { buildDesired } from '../../../test/kit/builders.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { digestOf, imageOf, oldLayout, tarOf } from '../../../test/kit/images/image-files.ts';
import { imageWorld } from '../../../test/kit/images/image-world.ts';
import { listPushes } from '../../server/images/pushed.ts';
import { encode } from '../../store/core/codec.ts';
import { inlineDefinition } from '../../store/core/definitions.ts';
import { definitionKey, desiredKey, leaderKey } from '../../store/core/keys.ts';

vi.setConfig({ testTimeout: 60_000 });

const made = (text: string) => imageOf([Buffer.from(text)]);
const [good, other] = [made('good'), made('other')];
const archive = await tarOf(oldLayout(good, 'web:1'));
const pushed = `web:1@${good.id}`;
const pulled = `hub.example.org/web:1@${digestOf('manifest')}`;

test('copies a pushed image from another cell without a registry, even after its tag has moved', async () => {
  const { c, load, need } = await imageWorld();
  await load(archive);
  await load(await tarOf(oldLayout(other, 'web:1')));
  expect(await need('c', pushed)).toBe(good.id);
  expect(await need('c', 'web:1')).toBe(other.id);
  expect(c.pulls).toEqual([]);
});

test('pull policy "always" gets the latest push without contacting a registry', async () => {
  const { c, load, assign, server } = await imageWorld();
  c.engine.hold(other, { copyOf: 'web:1' });
  await load(archive);
  await assign('c', 'web:1');
  await c.exchange.ensureImage('web:1', { signal: server.signal, pull: 'always' });
  expect([c.engine.find('web:1'), c.pulls]).toEqual([good, []]);
});

test('suggests pushing again, without contacting a registry, if no cell has a pushed image', async () => {
  const { a, c, load, need } = await imageWorld();
  await load(archive, '--host', 'a');
  a.engine.held.clear();
  await expect(need('c', pushed)).rejects.toThrow(
    'no reachable host has the image; push it again: skep image push web:1',
  );
  expect(c.pulls).toEqual([]);
});

test('a cell cannot fetch an image that none of its workloads use', async () => {
  const { c, load, assign, server } = await imageWorld();
  await load(archive);
  await assign('c', 'db:1');
  await expect(c.exchange.ensureImage(pushed, server)).rejects.toThrow(
    'no workload on host c uses this image',
  );
});

test('skips a copy whose content does not match the pushed digest', async () => {
  const { a, load, need } = await imageWorld();
  await load(archive);
  a.engine.hold(other, { copyOf: pushed });
  expect(await need('c', pushed)).toBe(good.id);
});

test('falls back to the next cell if one sends different layers than it offered', async () => {
  const { a, c, load, need } = await imageWorld();
  await load(archive);
  const saved = await a.engine.save(pushed);
  a.engine.save = async () => ({ ...saved, read: async () => Buffer.from('evil') });
  await need('c', pushed);
  expect(c.engine.find(pushed)).toEqual(good);
});

test('when the registry is down and copies differ, trusts only cells that run the image', async () => {
  const { a, b, assign, need } = await imageWorld();
  a.engine.hold(other, { copyOf: pulled });
  b.engine.hold(good, { copyOf: pulled });
  await expect(need('c', pulled)).rejects.toThrow('the registry gave nothing');
  await assign('b', pulled);
  expect(await need('c', pulled)).toBe(good.id);
});

test('copies a tag if its registry is unreachable, but not if the registry lacks it', async () => {
  const { a, c, need } = await imageWorld();
  a.engine.hold(good, { copyOf: 'web:1' });
  c.pullFails = 'image-not-found';
  await expect(need('c', 'web:1')).rejects.toThrow('the registry gave nothing');
  c.pullFails = 'image-unreachable';
  expect(await need('c', 'web:1')).toBe(good.id);
});

/** Cells a and b have web:1 to web:4. Definitions reference the first three. */
async function withHistory() {
  const world = await imageWorld();
  for (const generation of [1, 2, 3, 4]) {
    const image = `web:${generation}`;
    await world.load(await tarOf(oldLayout(made(image), image)));
    const desired = buildDesired({ image, imageDigest: made(image).id, generation });
    const definition = {
      key: definitionKey(desired.guid, generation),
      value: encode('definition', inlineDefinition(desired, 'ann')),
    };
    if (generation < 4)
      await world.server.seed({
        puts: [definition, { key: desiredKey(desired.guid), value: encode('desired', desired) }],
      });
  }
  const on = ({ engine }: typeof world.a) => [1, 2, 3, 4].filter((tag) => engine.find(`web:${tag}`));
  return { ...world, on };
}

test('on a full disk, removes unreferenced images, then those of older definitions, but keeps their last copy', async () => {
  const { a, b, on } = await withHistory();
  await a.exchange.makeRoom();
  expect(on(a)).toEqual([1, 2, 3]);
  await a.exchange.makeRoom();
  expect(on(a)).toEqual([2, 3]);
  expect(await a.exchange.makeRoom()).toBe(false);
  while (await b.exchange.makeRoom());
  expect(on(b)).toEqual([1, 2, 3]);
});

test('one copy of an image survives when two hosts free disk space at the same time', async () => {
  const { a, b, on } = await withHistory();
  await Promise.all([a.exchange.makeRoom(), b.exchange.makeRoom()]);
  // b checks after a is cleared to delete its copy, but before it does.
  a.beforeRemoval = () => b.exchange.makeRoom();
  await a.exchange.makeRoom();
  expect(on(a)).toEqual([2, 3]);
  expect(on(b)).toEqual([1, 2, 3]);
});

test('two cells that share an engine count as one copy', async () => {
  const { a, b, on } = await withHistory();
  b.engine.store = a.engine.store;
  while (await a.exchange.makeRoom());
  expect(on(a)).toEqual([1, 2, 3]);
});

type World = Awaited<ReturnType<typeof withHistory>>;
const pushedTags = async ({ server }: World) =>
  [...new Set((await listPushes(server.bbs, server.signal)).map(({ image }) => image))].sort().join(' ');

test('skep image prune removes unreferenced images and their records, and keeps those needed for rollback', async () => {
  const world = await withHistory();
  const { a, b, on, server } = world;
  const prune = (...flags: string[]) => runCli(['image', 'prune', ...flags], { server: server.socketPath });
  const plan = prune('--plan');
  expect([await plan.code, plan.out.text.match(/web:\d/g), on(a)]).toEqual([
    0,
    ['web:4', 'web:4'],
    [1, 2, 3, 4],
  ]);
  expect([await prune('--yes', '--host', 'a').code, on(a), on(b)]).toEqual([0, [1, 2, 3], [1, 2, 3, 4]]);
  expect(await pushedTags(world)).toContain('web:4');
  expect([await prune('--yes').code, on(b), await pushedTags(world)]).toEqual([
    0,
    [1, 2, 3],
    'web:1 web:2 web:3',
  ]);
});

test('prune does not claim that there are no unused images when cells could not be checked', async () => {
  const { a, b, server } = await withHistory();
  for (const { exchange } of [a, b]) vi.spyOn(exchange, 'prune').mockRejectedValue(new Error('cannot tell'));
  const run = runCli(['image', 'prune', '--yes'], { server: server.socketPath });
  expect([await run.code, run.out.text + run.err.text]).toEqual([
    9,
    expect.stringContaining('No images can be removed right now.'),
  ]);
});

test('prune keeps an image that came into use after the listing', async () => {
  const { a, on, assign } = await withHistory();
  const ids = (await a.exchange.prune()).map(({ id }) => id);
  await assign('c', 'web:4');
  expect([ids.length, await a.exchange.prune(ids), on(a)]).toEqual([1, [], [1, 2, 3, 4]]);
});

test('reports the loss of the last copy until the image is pushed again', async () => {
  const { a, b, census, server, load } = await withHistory();
  const found = async () => {
    await census.findLost(server.signal);
    return census.problems.map(({ code, subject }) => `${code} ${subject.split('@')[0]}`).sort();
  };
  a.engine.held.clear();
  expect(await found()).toEqual([]);
  b.engine.held.clear();
  expect(await found()).toEqual(['image.lost web:3', 'image.lost-earlier web:2']);
  await load(await tarOf(oldLayout(made('web:3'), 'web:3')));
  expect(await found()).toEqual(['image.lost-earlier web:2']);
});

test('the leader forgets a lost push unless it is referenced, is the latest, or a cell does not respond', async () => {
  const world = await withHistory();
  const { a, b, c, census, server, load } = world;
  await load(await tarOf(oldLayout(made('web:5'), 'web:5')));
  const value = encode('leader', { v: 1, server: 'host-a', raftTerm: 1, since: 0 });
  await server.seed({ puts: [{ key: leaderKey, value }] });
  for (const { engine } of [a, b]) engine.held.clear();
  vi.spyOn(c.exchange, 'serve').mockImplementationOnce(async (socket) => socket.close(1000, 'no engine'));
  await census.forgetGone(server.signal);
  expect(await pushedTags(world)).toContain('web:4');
  await census.forgetGone(server.signal);
  expect(await pushedTags(world)).toBe('web:1 web:2 web:3 web:5');
});

test('a copy is retried if the only host with the image does not respond', async () => {
  const { a, load, need } = await imageWorld();
  await load(archive, '--host', 'a');
  vi.spyOn(a.exchange, 'serve').mockImplementationOnce(async (socket) => socket.close());

  expect(await need('c', pushed)).toBe(good.id);
});
