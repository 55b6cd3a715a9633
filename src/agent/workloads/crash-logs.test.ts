/** Tests how long a cell retains crash logs, using a virtual clock and an in-memory engine and servers. */
import { describe, expect, test } from 'vitest';
import { type CellWorld, type CellWorldOptions, cellWorld } from '../../../test/kit/cells/cell-world.ts';
import type { HostProblem } from '../../model/host-problem.ts';

describe('crash log', () => {
  const crashed = async (options: CellWorldOptions = {}) => {
    const world = await cellWorld({ images: { app: { exits: { afterMs: 1_000, code: 1 } } }, ...options });
    world.servers.desire({ guid: 'web', image: 'app' });
    for (const count of [1, 2]) {
      world.servers.claim('web');
      await world.until(() => world.servers.actual('web').crashCount === count);
    }
    await world.clock.advance(1_000);
    return world;
  };
  const idsOf = ({ runtime }: CellWorld): string[] => [...runtime.containers.keys()];

  test('is kept until its LRP is removed, however long the restart delay', async () => {
    const world = await crashed();
    expect(idsOf(world)).toEqual(['c2']);
    await world.clock.advance(16 * 60_000);
    expect(idsOf(world)).toEqual(['c2']);
    await world.restartAgent();
    await world.clock.advance(60_000);
    expect(idsOf(world)).toEqual(['c2']);
    world.servers.remove('web');
    await world.clock.advance(31_000);
    expect(idsOf(world)).toEqual([]);
    await world.stopAgent();
  });

  test('is no longer advertised after the container is removed externally', async () => {
    const world = await crashed();
    const instance = { guid: 'web', index: 0 };
    const says = async () => {
      const socket = await world.servers.open({ kind: 'consoles', instanceGuid: '', doing: true, instance });
      const { value } = await socket.messages[Symbol.asyncIterator]().next();
      return JSON.parse(Buffer.from(value as Uint8Array).toString('utf8', 1)) as unknown;
    };
    expect(await says()).toMatchObject({ phase: 'crashed', hasPrevious: true });
    world.runtime.vanish('c2');
    await world.clock.advance(31_000);
    expect(await says()).toMatchObject({ phase: 'crashed', hasPrevious: false });
    await world.stopAgent();
  });

  test('outlasts the restart delay even if the servers cannot confirm that the LRP exists', async () => {
    const world = await crashed();
    world.servers.knowsKept = false;
    await world.clock.advance(16 * 60_000);
    expect(idsOf(world)).toEqual(['c2']);
    await world.stopAgent();
  });

  test('is removed early when the container disk is full', async () => {
    const troubles: HostProblem[] = [{ code: 'disk.full', path: '/data', figure: 0 }];
    const lacks = { troubles, onChange: () => undefined, containersAreIn: () => undefined };
    const world = await crashed({ lacks });
    await world.clock.advance(60_000);
    expect(idsOf(world)).toEqual(['c2']);
    troubles.push({ code: 'disk.full', path: '/var/lib/docker', figure: 0, ofEngine: true });
    await world.clock.advance(6_000);
    expect(idsOf(world)).toEqual([]);
    await world.stopAgent();
  });
});
