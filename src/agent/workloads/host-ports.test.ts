/** Tests fixed host ports alongside automatically assigned ones. */
import { expect, test } from 'vitest';
import { seededRng } from '../../base/core/rng.ts';
import { hostPorts } from './host-ports.ts';

const range = { from: 20_000, to: 20_002 };

test('never assigns a reserved fixed port automatically', () => {
  const ports = hostPorts(range, seededRng(1));
  expect(ports.reserve('a', 1, [20_001])).not.toContain(20_001);
  expect(ports.reserve('b', 1)).not.toContain(20_001);
  expect(() => ports.reserve('c', 1)).toThrow('cannot find 1 free host ports');
});

test('a fixed port is exclusive to one instance until it is released', () => {
  const ports = hostPorts(range, seededRng(1));
  ports.reserve('a', 0, [80]);
  expect(ports.reserve('a', 0, [80])).toEqual([]);
  expect(() => ports.reserve('b', 0, [80])).toThrow(
    'host port 80 is in use by another instance on this host',
  );
  ports.release('a');
  expect(ports.reserve('b', 0, [80])).toEqual([]);
});
