/** What a standby host prepares in advance, and what users notice of a sync. */
import { describe, expect, test } from 'vitest';
import { SkepError } from '../../../src/base/core/errors.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { volumeIdOf } from '../../../src/model/volume-use.ts';
import { standbyCopyOf } from '../../../src/rules/standby.ts';
import type { SimHost } from '../host.ts';
import { openGroupedShop } from './grouped-shop.ts';
import { Shop } from './shop.ts';

const standbyOf = (shop: Shop, text: string) => standbyCopyOf(shop.volume(text) ?? { sets: [] })?.cellId;

/** Starts an LRP and returns its host. */
async function run(shop: Shop, guid: string, memoryMb: number, more: object = {}) {
  await shop.ask('desireLrp', { body: { guid, image: 'web', instances: 1, memoryMb, diskMb: 1, ...more } });
  await shop.stage.advance(5_000);
  return shop.state.actual.get(guid as ProcessGuid)?.get(0)?.ordinary?.value.cellId;
}

async function runWithStandby(shop: Shop, name: string, memoryMb: number): Promise<void> {
  const params = volumeIdOf(name);
  await shop.ask('createVolume', { params, body: { home: 'c1' } });
  await run(shop, name, memoryMb, { mounts: [{ kind: 'volume', volume: name, path: '/data' }] });
  await shop.ask('setStandby', { params });
  await shop.stage.until(() => standbyOf(shop, name) === 'c2', 60_000);
}

const onHost = (host: string) => ({ placement: { constraints: [`node.id == ${host}`] } });

test('a manual standby reserves capacity until a service fits nowhere else, and then warns', async () => {
  const shop = await Shop.open();
  await runWithStandby(shop, 'big', 2_000);
  await run(shop, 'filler', 1_500, onHost('c2'));

  // Without the reservation, it would go to c2, the emptier host.
  expect(await run(shop, 'first', 1_000)).toBe('c1');
  expect(await shop.problemsOf('big')).toEqual([]);

  expect(await run(shop, 'second', 1_500)).toBe('c2');
  await shop.stage.advance(35_000);
  expect(await shop.problemsOf('big')).toEqual([
    expect.stringMatching(/its standby host c2 cannot run big\/0: it lacks .*memory/),
  ]);

  await shop.ask('removeLrp', { params: { guid: 'second' } });
  await shop.stage.advance(45_000);
  expect(await shop.problemsOf('big')).toEqual([]);
});

test('two manual standbys cannot count on the same capacity', async () => {
  const shop = await Shop.open();
  await run(shop, 'filler', 1_500, onHost('c2'));
  for (const name of ['one', 'two']) await runWithStandby(shop, name, 1_500);
  await shop.stage.advance(65_000);

  expect([...(await shop.problemsOf('one')), ...(await shop.problemsOf('two'))]).toEqual([
    expect.stringContaining('its standby host c2 cannot run'),
  ]);
});

/** Makes pulls of `db:6` fail. Returns a function that undoes this. */
function breakPulls({ engine }: SimHost): () => void {
  const ensureImage = engine.ensureImage.bind(engine);
  engine.ensureImage = (image, options) =>
    image.startsWith('db:6')
      ? Promise.reject(new SkepError('ResourceNotFound', 'manifest unknown'))
      : ensureImage(image, options);
  return () => void Object.assign(engine, { ensureImage });
}

test('a standby copy leaves a host that cannot pull the image, but only for one that can', async () => {
  const shop = await Shop.open(1, { hasFailover: true });
  const { stage } = shop;
  const text = 'shop/data';
  await shop.untilProtected(text);
  const first = standbyOf(shop, text);
  const others = stage.cluster.hosts.filter(({ name }) => name !== shop.volume(text)?.home);
  const spare = others.find(({ name }) => name !== first) ?? expect.unreachable();
  const fixes = new Map(others.map((host) => [host, breakPulls(host)]));
  const expectToStay = async (host: string | undefined) => {
    for (let look = 0; look < 20; look++) {
      await stage.advance(5_000);
      expect(standbyOf(shop, text)).toBe(host);
    }
  };

  shop.file.versions.db = 6;
  await shop.up();
  await expectToStay(first);
  expect(await shop.problemsOf(text)).toContainEqual(expect.stringContaining('manifest unknown'));

  fixes.get(spare)?.();
  await shop.untilProtected(text);
  await expectToStay(spare.name);
});

describe("while the standby host's agent starts", () => {
  const text = 'shop/data';

  /** An agent registers without waiting for its first look at the disk, which takes `diskMs` here. */
  async function withSlowDisk(diskMs: number) {
    const shop = await openGroupedShop();
    await shop.stage.advance(20_000);
    const host = shop.host(standbyOf(shop, text));
    const { folders } = host.disk ?? expect.unreachable();
    const { signal } = new AbortController();
    const disk = folders.disk.bind(folders);
    folders.disk = () => shop.stage.cluster.world.clock.sleep(diskMs, signal).then(disk);
    return { shop, host, stage: shop.stage };
  }

  test.each([0, 100_000])('its copies stay, after a stop of %d ms', async (downMs) => {
    const { shop, host, stage } = await withSlowDisk(3_000);
    host.killAgent();
    await stage.advance(downMs);
    host.startAgent();

    await stage.advance(60_000);
    await shop.untilProtected(text);
    expect(standbyOf(shop, text)).toBe(host.name);
  });

  test.each([
    ['its disk hangs', 1, 45_000],
    ['it keeps restarting', 15, 20_000],
  ])('its copies move if %s', async (_name, restarts, upMs) => {
    const { shop, host, stage } = await withSlowDisk(3_600_000);
    for (let restart = 0; restart < restarts; restart++) {
      host.killAgent();
      host.startAgent();
      await stage.advance(upMs);
    }

    expect(standbyOf(shop, text)).not.toBe(host.name);
  });
});

test.each(['exec', 'console'] as const)(
  '%s waits for a sync pause to end, unless its client disconnects',
  async (kind) => {
    const shop = await Shop.open();
    const { stage } = shop;
    const { cellId, instanceGuid = '' } = shop.instance('db') ?? expect.unreachable();
    const host = shop.host(cellId);
    const { engine } = host;
    const { signal } = new AbortController();
    const unpause = engine.unpause.bind(engine);
    engine.unpause = (...args) => stage.cluster.world.clock.sleep(3_000, signal).then(() => unpause(...args));
    const commands = () => engine.calls.flatMap((call) => /^exec \S+ (\w+)$/.exec(call)?.[1] ?? []);
    const open = (command: string) => {
      const how = { tty: false, stdin: false, watch: false, by: 'ann', via: 's1' };
      return shop.api.dispatcher.openStream(
        host.cellId,
        { kind, instanceGuid, args: [command], ...how },
        { signal },
      );
    };

    await shop.ask('setStandby', { params: volumeIdOf('shop/data') });
    await stage.until(() => engine.running().some(({ isPaused }) => isPaused), 60_000);
    const [, leaving] = [open('stays'), open('leaves')];
    await stage.advance(1_000);
    (await leaving).close();
    expect(commands()).toEqual([]);

    await stage.advance(10_000);
    expect(commands()).toEqual(['stays']);
  },
);
