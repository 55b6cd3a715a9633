import { expect, test } from 'vitest';
import { MutableState } from './fold.ts';
import { desiredKey, keyOf, parseKey, root, strayPrefix } from './keys.ts';
import { fieldsInKey, type KindWith, kindRows } from './kinds.ts';
import { misplaced } from './misplaced.ts';

/** Clusters have stored these keys, so they never change. */
const released: [KindWith<'path'>, object, string][] = [
  ['desired', { guid: 'web' }, 'desired/web'],
  ['definition', { guid: 'web', number: 12 }, 'definition/web/12'],
  ['rollout', { guid: 'web' }, 'rollout/web'],
  ['service', { guid: 'web' }, 'service/web'],
  ['publicAddresses', {}, 'edge/addresses'],
  ['edgeSettings', {}, 'edge/settings'],
  ['task', { guid: 'job' }, 'task/job'],
  ['volume', { domain: 'shop', name: 'data' }, 'volume/shop/data'],
  ['discard', { cellId: 'a', id: 's1' }, 'discard/a/s1'],
  ['routeCertificate', { name: '*.example.com' }, 'https/certificate/*.example.com'],
  ['httpsSettings', {}, 'https/settings'],
  ['presence', { cellId: 'a' }, 'cell/a/presence'],
  ['cellSpec', { cellId: 'a' }, 'cell/a/spec'],
  ['settings', {}, 'brain/settings'],
  ['roster', {}, 'brain/roster'],
  ['rebalance', {}, 'brain/rebalance'],
  ['restored', {}, 'brain/restored'],
  ['quorum', {}, 'brain/quorum'],
  ['strays', { cellId: 'a' }, 'stray/cell/a'],
  ['strayEnd', { guid: 'web' }, 'stray/end/web'],
  ['domain', { name: 'shop' }, 'domain/shop'],
  ['application', { name: 'shop' }, 'application/shop'],
  ['leader', {}, 'brain/leader'],
  ['server', { server: 'a' }, 'server/a'],
  ['revoked', { serial: '0f' }, 'auth/revoked/0f'],
  ['trust', {}, 'auth/trust'],
];

test.each(released)('the key format of kind %s is unchanged', (kind, fields, path) => {
  expect(keyOf(kind, fields as never)).toBe(`/skep/v1/${path}`);
  expect(parseKey(root + path)).toEqual({ kind, ...fields });
  expect(parseKey(`${root}${path}/more`)).toBeUndefined();
});

test.each(released)('a record of kind %s is misplaced when a field contradicts its key', (kind, fields) => {
  const key = { kind, ...fields } as never;
  expect(misplaced(key, fields as never)).toBeUndefined();
  for (const field of Object.keys(fields))
    expect(misplaced(key, { ...fields, [field]: 'other' } as never)).toContain(`${field}: is "other", but`);
});

test.each(['definition/web/0', 'definition/web/01', 'definition/web/#number', 'task/', 'volume//data'])(
  'rejects the malformed key %s',
  (path) => expect(parseKey(root + path)).toBeUndefined(),
);

test('key paths do not overlap, and none has a field named kind', () => {
  for (const [kind, { path }] of Object.entries(kindRows)) {
    if (path === undefined) continue;
    expect(parseKey(root + path.replace(/[:#]\w+/g, '1'))?.kind).toBe(kind);
    expect(fieldsInKey.get(kind)).not.toContain('kind');
  }
});

test('hand-built keys match the kinds table', () => {
  const guid = 'web' as never;
  expect(desiredKey(guid)).toBe(keyOf('desired', { guid }));
  expect(keyOf('strayEnd', { guid }).startsWith(strayPrefix)).toBe(true);
  expect(keyOf('strays', { cellId: 'a' as never }).startsWith(strayPrefix)).toBe(true);
});

test("stores a record in its row's state property and sets the touched flag", () => {
  const state = new MutableState();
  const key = keyOf('revoked', { serial: '0f' });
  const value = { v: 1, serial: '0f', name: 'ann', at: 1, by: 'root' };
  const touched = state.apply([{ key, record: { key, value: JSON.stringify(value), revision: 2 } }], 2);
  expect(state.corrupt).toEqual(new Map());
  expect(state.revoked.get('0f')).toMatchObject({ key, revision: 2, value: { serial: '0f' } });
  expect([touched.revoked, touched.trust]).toEqual([true, false]);
  expect(state.apply([{ key, record: undefined }], 3).revoked).toBe(true);
  expect(state.revoked.size).toBe(0);
});
