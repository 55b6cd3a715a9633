import { expect, test } from 'vitest';
import { newestFormat } from '../../model/capabilities.ts';
import { decode } from './codec.ts';
import { formatsOf } from './formats.ts';

const formatOf = formatsOf([
  { what: 'sidecars', format: 3, fields: { volume: ['sidecars', 'sets.why=vpn', 'cells.*.mark'] } },
  { what: 'notes', format: 1, fields: { volume: ['note'] } },
]);

test.each<[object, number]>([
  [{}, 1],
  [{ sidecars: undefined }, 1],
  [{ sidecars: [] }, 3],
  [{ sets: [{ why: 'move' }] }, 1],
  [{ sets: [{ why: 'move' }, { why: 'vpn' }] }, 3],
  [{ cells: { a: {} } }, 1],
  [{ cells: { a: {}, b: { mark: false } } }, 3],
  [{ note: 'x' }, 1],
  // Fields that decide the format of other kinds.
  [{ env: [], number: 1, definition: 2, entrypoint: [] }, 1],
])('a volume with %j has format %i', (record, format) => {
  expect(formatOf('volume', record)).toBe(format);
});

test('a field only affects the format of its own record kind', () => {
  expect(formatOf('route', { sidecars: [] })).toBe(1);
});

test('[diego 362] reads the newest supported format and rejects a later one', () => {
  const domain = { name: 'd', ttlSeconds: 0, updatedAt: 1 };
  const read = (v: number) => decode('domain', JSON.stringify({ ...domain, v }));
  expect(read(newestFormat)).toEqual({ ok: true, value: { ...domain, v: 1 } });
  expect(read(newestFormat + 1)).toEqual({
    ok: false,
    reason: expect.stringContaining('a newer Skep version'),
  });
});
