import { expect, test } from 'vitest';
import type { CellId } from '../../model/ids.ts';
import { chooseHost } from './take-over-source.ts';

function choose(runsOn: Record<string, boolean>, silent: string[] = [], from?: string) {
  const containers = Object.entries(runsOn).map(([host, isRunning]) => ({
    name: 'web',
    service: 'web',
    directories: [],
    host,
    hostname: host,
    isRunning,
  }));
  return chooseHost('shop', { containers, silent: silent as CellId[] }, from);
}

test('prefers the host on which the project is running', () => {
  expect([choose({ a: false, b: true }, ['c']), choose({ a: false }), choose({})]).toEqual([
    'b',
    'a',
    undefined,
  ]);
});

test('requires --from if the project could be on another host', () => {
  expect(() => choose({ a: true, b: true })).toThrow('each of a');
  expect(() => choose({ a: false }, ['b'])).toThrow('could not check');
  expect(choose({ a: false, b: true }, ['c'], 'a')).toBe('a');
  expect(() => choose({ a: true }, [], 'b')).toThrow('no Compose project');
});
