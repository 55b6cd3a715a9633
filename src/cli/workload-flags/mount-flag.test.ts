import { expect, test } from 'vitest';
import { mountSchema } from '../../model/mount.ts';
import { mergeMounts, parseMount } from './mount-flag.ts';

test.each([
  ['data:/data', { kind: 'volume', volume: 'data', path: '/data' }],
  ['data:/var//lib/db/:rw,cached', { kind: 'volume', volume: 'data', path: '/var/lib/db' }],
  ['data:/data:ro,nocopy', { kind: 'volume', volume: 'data', path: '/data', readOnly: true, noCopy: true }],
  ['/srv/www/:/www:create', { kind: 'host', source: '/srv/www', path: '/www', create: true }],
  ['/:/host:ro', { kind: 'host', source: '/', path: '/host', readOnly: true }],
])('parses -v %s', (text, mount) => {
  expect(mountSchema.parse(parseMount('--volume', text))).toEqual(mount);
});

test.each([
  ['/data', 'name is required'],
  ['/data:ro', 'name is required'],
  ['data', 'expected NAME:/PATH'],
  [':/data', 'expected NAME:/PATH'],
  ['data:relative', 'expected NAME:/PATH'],
  ['data:/a:ro:more', 'expected NAME:/PATH'],
  ['./data:/data', 'local directories cannot be mounted'],
  ['~/data:/data', 'local directories cannot be mounted'],
  ['shop/data:/data', 'in its own application'],
  ['data:/data:Z', 'SELinux relabelling is not supported'],
  ['data:/data:create', 'unknown option "create"'],
  ['data:/data:ro,rw', 'the ro and rw mount options cannot be used together'],
])('rejects -v %s', (text, said) => {
  expect(() => parseMount('--volume', text)).toThrow(said);
});

test('--volume-each accepts only named volumes', () => {
  expect(parseMount('--volume-each', 'data:/data')).toMatchObject({ each: true });
  expect(() => parseMount('--volume-each', '/srv:/data')).toThrow('expected a volume name');
});

test('a new mount replaces an existing one at the same path', () => {
  const [a, b, c, d] = ['a:/1', 'b:/2', 'c:/1', 'd:/3'].map((text) => parseMount('--volume', text));
  expect(
    mergeMounts(
      [a, b].flatMap((one) => one ?? []),
      [d, c].flatMap((one) => one ?? []),
    ),
  ).toEqual([c, b, d]);
});
