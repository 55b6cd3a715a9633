import { expect, test } from 'vitest';
import { currentFormat, previousFormat } from '../../model/release.ts';
import { decode } from './codec.ts';
import { formatOf } from './formats.ts';

test.each<[object, number]>([
  [{}, previousFormat],
  [{ localPorts: undefined }, previousFormat],
  [{ localPorts: [] }, currentFormat],
  [{ services: [{ lrp: {} }] }, previousFormat],
  [{ services: [{ lrp: {} }, { lrp: { sharedMounts: ['/data'] } }] }, currentFormat],
  [{ failover: { mirror: false } }, previousFormat],
  [{ failover: { mirror: true } }, currentFormat],
])('a revision with %j has format %i', (record, format) => {
  expect(formatOf('revision', record)).toBe(format);
});

test('a field only affects the format of its own record kind', () => {
  expect(formatOf('route', { localPorts: [] })).toBe(previousFormat);
});

test('a field that the previous release may drop does not block a rollback', () => {
  expect(formatOf('desired', { sharedMounts: ['/data'] })).toBe(previousFormat);
});

test('the trust record stays in format 1, because 0.5.0 parses it without the codec', () => {
  expect(formatOf('trust', {})).toBe(1);
});

test('[diego 362] reads the current format and rejects a later one', () => {
  const domain = { name: 'd', ttlSeconds: 0, updatedAt: 1 };
  const read = (v: number) => decode('domain', JSON.stringify({ ...domain, v }));
  expect(read(currentFormat)).toEqual({ ok: true, value: { ...domain, v: 1 } });
  expect(read(currentFormat + 1)).toEqual({
    ok: false,
    reason: expect.stringContaining('a newer Skep version'),
  });
});
