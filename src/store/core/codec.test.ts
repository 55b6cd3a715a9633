import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { newActualLrp } from '../../model/actual-lrp.ts';
import { desiredLrpSpecSchema, desireLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { routeSchema } from '../../model/route.ts';
import { decode, encode } from './codec.ts';
import type { Key } from './keys.ts';

const kinds: readonly Key['kind'][] = [
  'desired',
  'actual',
  'task',
  'presence',
  'domain',
  'leader',
  'server',
  'event',
];

test('round-trips records', () => {
  const lrp = desireLrp(
    desiredLrpSpecSchema.parse({ guid: 'web', image: 'nginx:1.27', ports: [80] }),
    5,
    'e',
  );
  expect(decode('desired', encode('desired', lrp))).toEqual({ ok: true, value: lrp });
  const actual = newActualLrp({ guid: 'web' as ProcessGuid, index: 3, domain: 'default' }, 5, 'e');
  expect(decode('actual', encode('actual', actual))).toEqual({ ok: true, value: actual });
});

describe('image digest', () => {
  const imageDigest = `sha256:${'a'.repeat(64)}`;
  const spec = desiredLrpSpecSchema.parse({ guid: 'web', image: 'registry.local:5000/web:1' });
  const lrp = { ...desireLrp(spec, 5, 'e'), imageDigest };

  test('round-trips', () => {
    expect(decode('desired', encode('desired', lrp))).toEqual({ ok: true, value: lrp });
  });
});

test('drops unknown fields instead of rejecting the record', () => {
  const text = JSON.stringify({ v: 1, name: 'd', ttlSeconds: 0, updatedAt: 1, invented: true });
  expect(decode('domain', text)).toEqual({
    ok: true,
    value: { v: 1, name: 'd', ttlSeconds: 0, updatedAt: 1 },
  });
});

test('reports the invalid field', () => {
  expect(decode('leader', '{"v":1,"server":"a","raftTerm":"two","since":1}')).toEqual({
    ok: false,
    reason: expect.stringMatching(/^raftTerm: /),
  });
  expect(decode('leader', 'null')).toEqual({ ok: false, reason: expect.stringMatching(/^record: /) });
  expect(decode('leader', '{')).toEqual({ ok: false, reason: 'is not JSON' });
});

test('never throws on arbitrary input', () => {
  const text = fc.oneof(fc.string(), fc.json());
  fc.assert(
    fc.property(fc.constantFrom(...kinds), text, (kind, any) => {
      const decoded = decode(kind, any);
      if (!decoded.ok) expect(decoded.reason).not.toBe('');
    }),
  );
});

describe('a route that an earlier release stored inside a closed one', () => {
  const place = { v: 1, host: 'a.test', path: '/admin', at: 1, by: 'ann' };
  const open = { ...place, targets: [{ guid: 'web', port: 80 }], redirect: { to: 'https://b.test' } };
  const closed = routeSchema.parse({
    ...place,
    targets: [{ guid: 'web', port: 80, weight: 0 }],
    allowFrom: ['0.0.0.0/32'],
  });

  test.each([
    { forwardAuth: { guid: 'auth', port: 1 } },
    { http2: true },
    { trustedProxies: ['10.0.0.0/8'] },
    { rewrite: [{ from: '^/a', to: '/b' }] },
  ])('is read whole: %j', (option) => {
    const route = routeSchema.parse({ ...open, ...option });
    const text = JSON.stringify({ ...closed, whole: { ...route, v: 3 } });
    expect(decode('route', text)).toEqual({ ok: true, value: route });
  });

  test('denies all traffic if a later release wrote it', () => {
    const text = JSON.stringify({ ...closed, whole: { ...open, v: 99 } });
    expect(decode('route', text)).toEqual({ ok: true, value: closed });
  });
});
