import { expect, test, vi } from 'vitest';
import { buildDesired } from '../../../test/kit/builders.ts';
import { imageOf, type MadeImage, oldLayout, tarOf } from '../../../test/kit/images/image-files.ts';
import { imageWorld } from '../../../test/kit/images/image-world.ts';
import type { CellId } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { desiredKey, leaderKey } from '../../store/core/keys.ts';
import { survivesText } from '../../wording/status/status-text.ts';
import { copyTargets, withImageRisks } from './core/image-spread.ts';

vi.setConfig({ testTimeout: 60_000 });

const proxy = imageOf([Buffer.from('proxy')]);
const exact = `proxy:1@${proxy.id}`;
const roomEnough = {
  revision: 1,
  cellCount: 3,
  zoneCount: 1,
  cell: true,
  worstCells: [],
  zone: false,
  worstZones: [],
};

/** The image was pushed when host a was the only one. */
async function imageOnOneHost() {
  const world = await imageWorld();
  const { a, b, c, server, secondCopies } = world;
  await world.load(await tarOf(oldLayout(proxy, 'proxy:1')), '--host', 'a');
  for (const { engine } of [b, c]) engine.held.clear();
  const desired = buildDesired({ image: 'proxy:1', imageDigest: proxy.id, instances: 1 });
  await server.seed({ puts: [{ key: desiredKey(desired.guid), value: encode('desired', desired) }] });

  const leader = encode('leader', { v: 1, server: 'host-a', raftTerm: 1, since: 0 });
  return {
    ...world,
    becomeLeader: () => server.seed({ puts: [{ key: leaderKey, value: leader }] }),
    holders: () => [a, b, c].filter(({ engine }) => engine.find(exact)).length,
    async tolerance() {
      world.skipTime(300_000);
      await secondCopies.pass(server.signal);
      return survivesText(secondCopies.correct(roomEnough));
    },
  };
}

test('an image on one host is a single point of failure until the leader has copied it', async () => {
  const { secondCopies, tolerance, becomeLeader, holders } = await imageOnOneHost();
  expect(survivesText(secondCopies.correct(roomEnough))).toContain('unknown: images have not been checked');
  expect(await tolerance()).toContain(
    'single point of failure: host a, where 1 instance could not be rescheduled (no other host has image proxy:1)',
  );

  await becomeLeader();
  expect([await tolerance(), holders()]).toEqual(['can lose any one host; only one zone', 2]);
});

test('a pruned copy is replaced', async () => {
  const { a, tolerance, becomeLeader, holders } = await imageOnOneHost();
  await becomeLeader();
  await tolerance();

  a.engine.held.clear();
  expect([await tolerance(), holders()]).toEqual(['can lose any one host; only one zone', 2]);
});

test('a failed copy is reported, and the next attempt uses another host', async () => {
  const { b, c, tolerance, becomeLeader } = await imageOnOneHost();
  await becomeLeader();
  const serve = b.exchange.serve.bind(b.exchange);
  vi.spyOn(b.exchange, 'serve').mockImplementation(async (socket, request, signal) =>
    request.action === 'receive' ? socket.close() : await serve(socket, request, signal),
  );

  expect(await tolerance()).toContain('no other host has image proxy:1; copying it to b failed');
  expect(await tolerance()).toContain('can lose any one host');
  expect(c.engine.find(exact)).toBeDefined();
});

test('nothing is promised while the hosts that could have a copy do not respond', async () => {
  const { b, c, tolerance } = await imageOnOneHost();
  for (const { exchange } of [b, c])
    vi.spyOn(exchange, 'serve').mockImplementation(async (socket) => socket.close());

  expect(await tolerance()).toContain('unknown: copies of image proxy:1 have not been checked');
});

const [a, b, c] = ['a', 'b', 'c'] as [CellId, CellId, CellId];
const zones = new Map([
  [a, 'east'],
  [b, 'east'],
  [c, 'west'],
]);
const hosts = [...zones].map(([cellId, zone]) => ({
  cellId,
  zone,
  os: 'linux',
  arch: 'x64',
  runsIt: false,
  isWell: true,
}));
const users = { outdated: [], services: ['web'], instances: 2 };

test('two copies in one zone get a third in another', () => {
  const spread = { ...users, image: exact, holders: [a, b], lacking: [c] };
  expect(copyTargets(spread, hosts)).toEqual([c]);
  expect(
    survivesText(withImageRisks({ ...roomEnough, zoneCount: 2, zone: true }, [spread], zones)),
  ).toContain('can lose any one host; single point of failure: zone east');
});

const rebuilt = imageOf([Buffer.from('proxy, rebuilt')]);

/** Host a has built `proxy:1`, which the registry does not know. */
async function imageBuiltOnHost() {
  const world = await imageOnOneHost();
  const build = (image: MadeImage) => world.a.engine.hold(image, { copyOf: 'local:1' });
  const desired = buildDesired({ image: 'local:1', instances: 1 });
  await world.server.seed({ puts: [{ key: desiredKey(desired.guid), value: encode('desired', desired) }] });
  for (const cell of [world.b, world.c]) cell.pullFails = 'image-not-found';
  build(proxy);
  await world.becomeLeader();
  return {
    ...world,
    build,
    builds: () => [world.b, world.c].map(({ engine }) => engine.find('local:1')?.id),
  };
}

test('an image that was built on a host gets a second copy, which follows a rebuild', async () => {
  const { tolerance, build, builds } = await imageBuiltOnHost();
  expect([await tolerance(), builds()]).toEqual([
    'can lose any one host; only one zone',
    [proxy.id, undefined],
  ]);

  build(rebuilt);
  expect([await tolerance(), builds()]).toEqual([
    'can lose any one host; only one zone',
    [rebuilt.id, undefined],
  ]);
});

test('a host starts the current build, even if its copy has not been renewed yet', async () => {
  const { tolerance, build, builds, need } = await imageBuiltOnHost();
  await tolerance();
  build(rebuilt);

  await need('c', 'local:1');
  await need('b', 'local:1');
  expect(builds()).toEqual([rebuilt.id, rebuilt.id]);
});

test('the copy of a build outlives its original, and is passed on', async () => {
  const { a: builder, tolerance, builds, need } = await imageBuiltOnHost();
  await tolerance();
  builder.engine.held.clear();

  await need('b', 'local:1');
  await need('c', 'local:1');
  expect(builds()).toEqual([proxy.id, proxy.id]);
});

test('a tag that no service uses is not copied when the registry lacks it', async () => {
  const { a: builder, tolerance, need } = await imageBuiltOnHost();
  builder.engine.hold(proxy, { copyOf: 'typo:1' });
  await tolerance();
  await expect(need('b', 'typo:1')).rejects.toThrow('the registry gave nothing');
});
