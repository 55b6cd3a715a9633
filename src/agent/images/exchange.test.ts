/** Copies between cells, and which copies stay on a full disk. */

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

test('a pushed image comes from a cell and no registry is asked, also after its tag has moved', async () => {
  const { c, load, need } = await imageWorld();
  await load(archive);
  await load(await tarOf(oldLayout(other, 'web:1')));
  expect(await need('c', pushed)).toBe(good.id);
  expect(await need('c', 'web:1')).toBe(other.id);
  expect(c.pulls).toEqual([]);
});

test('the pull policy "always" gets what was pushed last, and asks no registry', async () => {
  const { c, load, assign, server } = await imageWorld();
  c.engine.hold(other, { copyOf: 'web:1' });
  await load(archive);
  await assign('c', 'web:1');
  await c.exchange.ensureImage('web:1', { signal: server.signal, pull: 'always' });
  expect([c.engine.find('web:1'), c.pulls]).toEqual([good, []]);
});

test('when no cell has a pushed image, the error says what to do and no registry is asked', async () => {
  const { a, c, load, need } = await imageWorld();
  await load(archive, '--cell', 'a');
  a.engine.held.clear();
  await expect(need('c', pushed)).rejects.toThrow(
    'no reachable host has the image; push it again: skep image push web:1',
  );
  expect(c.pulls).toEqual([]);
});

test('a cell gets no image that its work does not name', async () => {
  const { c, load, assign, server } = await imageWorld();
  await load(archive);
  await assign('c', 'db:1');
  await expect(c.exchange.ensureImage(pushed, server)).rejects.toThrow(
    'no workload on host c uses this image',
  );
});

test('other content under a pushed name is passed over', async () => {
  const { a, load, need } = await imageWorld();
  await load(archive);
  a.engine.hold(other, { copyOf: pushed });
  expect(await need('c', pushed)).toBe(good.id);
});

test('when one cell sends other layers than it has offered, the image comes from the next', async () => {
  const { a, c, load, need } = await imageWorld();
  await load(archive);
  const saved = await a.engine.save(pushed);
  a.engine.save = async () => ({ ...saved, read: async () => Buffer.from('evil') });
  await need('c', pushed);
  expect(c.engine.find(pushed)).toEqual(good);
});

test('without its registry, an image is what the cells that run it have; in doubt it is not copied', async () => {
  const { a, b, assign, need } = await imageWorld();
  a.engine.hold(other, { copyOf: pulled });
  b.engine.hold(good, { copyOf: pulled });
  await expect(need('c', pulled)).rejects.toThrow('the registry gave nothing');
  await assign('b', pulled);
  expect(await need('c', pulled)).toBe(good.id);
});

test('a tag is copied when its registry is away, but not when the registry does not know it', async () => {
  const { a, c, need } = await imageWorld();
  a.engine.hold(good, { copyOf: 'web:1' });
  c.pullFails = 'image-not-found';
  await expect(need('c', 'web:1')).rejects.toThrow('the registry gave nothing');
  c.pullFails = 'image-unreachable';
  expect(await need('c', 'web:1')).toBe(good.id);
});

/** Cells a and b have web:1 to web:4. Definitions name the first three. */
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

test('on a full disk, what nothing names goes first, then what older definitions name, but never its last copy', async () => {
  const { a, b, on } = await withHistory();
  await a.exchange.makeRoom();
  expect(on(a)).toEqual([1, 2, 3]);
  await a.exchange.makeRoom();
  expect(on(a)).toEqual([2, 3]);
  expect(await a.exchange.makeRoom()).toBe(false);
  while (await b.exchange.makeRoom());
  expect(on(b)).toEqual([1, 2, 3]);
});

test('two disks that fill at once keep a copy between them', async () => {
  const { a, b, on } = await withHistory();
  await Promise.all([a.exchange.makeRoom(), b.exchange.makeRoom()]);
  // b asks when a may delete its copy, but still has it.
  a.beforeRemoval = () => b.exchange.makeRoom();
  await a.exchange.makeRoom();
  expect(on(a)).toEqual([2, 3]);
  expect(on(b)).toEqual([1, 2, 3]);
});

test('two cells on one engine have one copy', async () => {
  const { a, b, on } = await withHistory();
  b.engine.store = a.engine.store;
  while (await a.exchange.makeRoom());
  expect(on(a)).toEqual([1, 2, 3]);
});

type World = Awaited<ReturnType<typeof withHistory>>;
const pushedTags = async ({ server }: World) =>
  [...new Set((await listPushes(server.bbs, server.signal)).map(({ image }) => image))].sort().join(' ');

test('skep image prune removes what nothing names, with its records, and keeps every rollback', async () => {
  const world = await withHistory();
  const { a, b, on, server } = world;
  const prune = (...flags: string[]) => runCli(['image', 'prune', ...flags], { server: server.socketPath });
  const plan = prune('--plan');
  expect([await plan.code, plan.out.text.match(/web:\d/g), on(a)]).toEqual([
    0,
    ['web:4', 'web:4'],
    [1, 2, 3, 4],
  ]);
  expect([await prune('--yes', '--cell', 'a').code, on(a), on(b)]).toEqual([0, [1, 2, 3], [1, 2, 3, 4]]);
  expect(await pushedTags(world)).toContain('web:4');
  expect([await prune('--yes').code, on(b), await pushedTags(world)]).toEqual([
    0,
    [1, 2, 3],
    'web:1 web:2 web:3',
  ]);
});

test('a prune that leaves cells out does not say that they have no unused images', async () => {
  const { a, b, server } = await withHistory();
  for (const { exchange } of [a, b]) vi.spyOn(exchange, 'prune').mockRejectedValue(new Error('cannot tell'));
  const run = runCli(['image', 'prune', '--yes'], { server: server.socketPath });
  expect([await run.code, run.out.text + run.err.text]).toEqual([
    9,
    expect.stringContaining('No images can be removed right now.'),
  ]);
});

test('a prune keeps an image that has got a user since the list', async () => {
  const { a, on, assign } = await withHistory();
  const ids = (await a.exchange.prune()).map(({ id }) => id);
  await assign('c', 'web:4');
  expect([ids.length, await a.exchange.prune(ids), on(a)]).toEqual([1, [], [1, 2, 3, 4]]);
});

test('the loss of the last copy is a problem, until the image is pushed again', async () => {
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

test('the leader forgets a push that is gone, unless it is named, the last one, or a cell is silent', async () => {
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
  await load(archive, '--cell', 'a');
  vi.spyOn(a.exchange, 'serve').mockImplementationOnce(async (socket) => socket.close());

  expect(await need('c', pushed)).toBe(good.id);
});
