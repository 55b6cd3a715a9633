/** An interactive task and its one client. */
import { expect, test } from 'vitest';
import { type CellWorld, cellWorld } from '../../../test/kit/cells/cell-world.ts';
import { packFrame, unpackFrame } from '../../api/cells/stream-frames.ts';

async function waiting(image = 'job'): Promise<CellWorld> {
  const world = await cellWorld({ images: { job: {} }, onlyKnownImages: true });
  world.servers.task({ guid: 'job', image, interactive: true });
  await world.until(() => world.servers.taskOf('job').state !== 'PENDING');
  return world;
}

async function attach(world: CellWorld) {
  const instanceGuid = world.servers.taskOf('job').attempt ?? '';
  const dialled = world.servers.open({ kind: 'attach', instanceGuid, stdin: true });
  await world.clock.settle();
  const socket = await dialled;
  const seen: string[] = [];
  void (async () => {
    for await (const data of socket.messages)
      if (typeof data !== 'string') seen.push(new TextDecoder().decode(unpackFrame(data)?.payload));
  })();
  await world.until(() => seen.length > 0);
  return { socket, seen };
}

async function end(world: CellWorld): Promise<string | undefined> {
  await world.until(() => world.servers.taskOf('job').state === 'COMPLETED');
  expect(world.runtime.running()).toEqual([]);
  await world.stopAgent();
  return world.servers.taskOf('job').failureReason;
}

test('starts when its client attaches, rejects a second client and stops on disconnect', async () => {
  const world = await waiting();
  await world.clock.advance(10_000);
  expect(world.runtime.containers.size).toBe(0);
  const { socket, seen } = await attach(world);
  expect(world.runtime.running()).toMatchObject([{ spec: { isInteractive: true } }]);
  await socket.send(packFrame('stdin', new TextEncoder().encode('hello')));
  await world.until(() => seen.includes('hello'));
  expect((await attach(world)).seen[0]).toMatch(/already attached/);
  expect(world.runtime.running()).toHaveLength(1);
  socket.close();
  expect(await end(world)).toBe('its client disconnected');
});

test('never runs without a client', async () => {
  const world = await waiting();
  expect(await end(world)).toMatch(/no client attached/);
  expect(world.runtime.containers.size).toBe(0);
});

test('stops when an agent restart disconnects its client', async () => {
  const world = await waiting();
  await attach(world);
  await world.restartAgent();
  expect(await end(world)).toBe('its client disconnected');
});

test('does not retry a failed start', async () => {
  const world = await waiting('missing');
  expect(await end(world)).toMatch(/missing/);
  expect(world.servers.taskOf('job').rejectionCount).toBe(0);
});
