import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { newActualLrp } from '../../model/actual-lrp.ts';
import { defaultBrainSettings } from '../../model/cell-spec.ts';
import { type DesiredLrpInput, desiredLrpSpecSchema, desireLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { imageToRun } from '../../model/image-name.ts';
import { routeSchema } from '../../model/route.ts';
import { decode, encode, type RecordValue } from './codec.ts';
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

  test('survives a rewrite by a release that does not support the field', () => {
    const { imageDigest: _unknown, ...known } = JSON.parse(encode('desired', lrp)) as Record<string, unknown>;
    const decoded = decode('desired', JSON.stringify({ ...known, instances: 3 }));
    expect(decoded.ok && imageToRun(decoded.value)).toBe(imageToRun(lrp));
  });
});

describe('uses format 2 for fields that an older release would drop', () => {
  const spec = { guid: 'web', image: 'nginx:1.27' };
  const lrpOf = (more: Partial<DesiredLrpInput>) =>
    desireLrp(desiredLrpSpecSchema.parse({ ...spec, ...more }), 5, 'e');
  const settings = (serviceRange: string) => ({ ...defaultBrainSettings, serviceRange });

  test.each<[string, Key['kind'], RecordValue, number]>([
    ['ports', 'desired', lrpOf({ ports: [80] }), 1],
    ['exposed ports', 'desired', lrpOf({ expose: [{ port: 80 }] }), 2],
    ['a name', 'desired', lrpOf({ service: { name: 'db' } }), 2],
    ['the default address range', 'settings', defaultBrainSettings, 1],
    ['a custom address range', 'settings', settings('10.66.0.0/16'), 2],
  ])('%s', (_what, kind, value, format) => {
    const text = encode(kind, value);
    expect(JSON.parse(text)).toMatchObject({ v: format });
    expect(decode(kind, text)).toEqual({ ok: true, value });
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

describe('a route that an older release cannot serve', () => {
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
  ])('keeps its path but denies all traffic in that release: %j', (option) => {
    const route = routeSchema.parse({ ...open, ...option });
    const text = encode('route', route);
    expect(routeSchema.parse(JSON.parse(text))).toEqual(closed);
    expect(decode('route', text)).toEqual({ ok: true, value: route });
  });

  test('denies all traffic in this release too if a later release wrote it', () => {
    const text = JSON.stringify({ ...closed, whole: { ...open, v: 99 } });
    expect(decode('route', text)).toEqual({ ok: true, value: closed });
  });
});
