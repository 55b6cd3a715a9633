import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { silentLog } from '../../base/log.ts';
import { viewOf } from '../core/name-views.ts';
import { ViewServers } from './view-servers.ts';

const range = '198.19.0.0/16';
const shop = viewOf({ instanceGuid: 'i', application: 'shop' }, range);

function setUp() {
  const folder = mkdtempSync(join(tmpdir(), 'skep-views-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const world = { folder, clock: virtualClock(), running: new Set<number>(), isBroken: false, changes: 0 };
  const serverAt = (port: number) => {
    const start = async (): Promise<void> => {
      if (world.isBroken) throw new Error('no memory');
      world.running.add(port);
    };
    return {
      start,
      restart: start,
      pid: async () => undefined,
      reread: async () => undefined,
      stop: async () => void world.running.delete(port),
    };
  };
  const views = new ViewServers({
    ...world,
    serverAt,
    answersAt: async (port) => world.running.has(port),
    releasePort: async () => true,
    hasWildcards: async () => true,
    changed: () => void world.changes++,
    log: silentLog,
    signal: new AbortController().signal,
  });
  views.serve(range, [shop], new Map());
  return { world, views };
}

test('withdraws and reports a server that cannot restart, and recovers it later', async () => {
  const { world, views } = setUp();
  await views.settled(shop);
  world.running.clear();
  world.isBroken = true;
  await world.clock.advance(30_000);
  await views.look();
  expect([views.portOf(shop), views.failure]).toEqual([
    undefined,
    'the DNS server for shop failed: no memory',
  ]);
  world.isBroken = false;
  await world.clock.advance(20_000);
  await views.look();
  expect([[views.portOf(shop)], views.failure, world.changes]).toEqual([[...world.running], undefined, 3]);
});

test('stops a server ten minutes after its last container, and removes its files', async () => {
  const { world, views } = setUp();
  await views.settled(shop);
  views.serve(range, [], new Map());
  await world.clock.advance(599_000);
  await views.look();
  expect(world.running.size).toBe(1);
  await world.clock.advance(1_000);
  await views.look();
  expect([world.running.size, readdirSync(world.folder), views.portOf(shop)]).toEqual([0, [], undefined]);
});
