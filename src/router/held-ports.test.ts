import { expect, test } from 'vitest';
import { recordingLog } from '../../test/kit/recording-log.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { type HeldPort, HeldPorts, isInTheWay, type PortHolder } from './held-ports.ts';
import type { Listener } from './kernel-port.ts';

const web: HeldPort = {
  port: 8080,
  protocol: 'tcp',
  hostOnly: false,
  service: { address: '198.19.1.1', port: 80 },
};

function world(before: readonly HeldPort[] = []) {
  const clock = virtualClock();
  const listeners: Listener[] = [];
  const held = new Set(before);
  const done: string[] = [];
  const holder: PortHolder = {
    held: async () => before,
    async hold(port) {
      done.push(`hold ${port.port}`);
      held.add(port);
    },
    async release(port) {
      done.push(`release ${port.port}`);
      held.delete(port);
    },
  };
  const signal = new AbortController().signal;
  const ports = new HeldPorts({
    holder,
    listeners: async () => listeners,
    clock,
    log: recordingLog().log,
    signal,
  });
  return { ports, listeners, clock, done };
}

test('holds a free port, and releases it once it is no longer published', async () => {
  const { ports, done } = world();
  expect((await ports.hold([web])).size).toBe(0);
  await ports.hold([web]);
  await ports.hold([]);
  expect(done).toEqual(['hold 8080', 'release 8080']);
});

test("keeps a previous agent's ports unless their target changed", async () => {
  const other = { ...web, port: 9090 };
  const { ports, done } = world([web, other]);
  await ports.hold([web, { ...other, service: { address: '198.19.1.2', port: 80 } }]);
  expect(done).toEqual(['release 9090', 'hold 9090']);
});

test("leaves another program's port alone and retries later", async () => {
  const { ports, listeners, clock, done } = world();
  listeners.push({ protocol: 'tcp', address: '0.0.0.0', port: 8080, program: 'nginx' });
  let retries = 0;
  ports.onRetry(() => {
    retries += 1;
  });
  expect([...(await ports.hold([web]))]).toEqual([['tcp . 8080', 'nginx']]);
  listeners.length = 0;
  expect((await ports.hold([web])).size).toBe(1);
  expect(done).toEqual([]);
  await clock.advance(10_000);
  expect(retries).toBe(1);
  expect((await ports.hold([web])).size).toBe(0);
  expect(done).toEqual(['hold 8080']);
});

test.each([
  ['another port', { port: 80 }, false, false],
  ['the other protocol', { protocol: 'udp' as const }, false, false],
  ['one address of the host', { address: '10.0.0.1' }, false, true],
  ['one address of the host, but the port is wanted on 127.0.0.1 only', { address: '10.0.0.1' }, true, false],
  ['all addresses', { address: '*' }, true, true],
])('checks for a conflict with a program on %s', (_where, change, hostOnly, expected) => {
  const listener = { protocol: 'tcp', address: '0.0.0.0', port: 8080, ...change } as const;
  expect(isInTheWay(listener, { ...web, hostOnly })).toBe(expected);
});
