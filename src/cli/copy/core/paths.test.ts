import { expect, test } from 'vitest';
import { parseOwner, parseRemote, placeCopy, type Side } from './paths.ts';

test.each([
  ['web:/srv', 'web', '/srv'],
  ['web/2:srv/a', 'web/2', 'srv/a'],
  ['web:proxy:/etc', 'web:proxy', '/etc'],
  ['web/0:proxy:/etc/a:b', 'web/0:proxy', '/etc/a:b'],
  ['web:dump-12:00.sql', 'web', 'dump-12:00.sql'],
  ['task:night:/out', 'task:night', '/out'],
  ['task:/out', 'task', '/out'],
])('parses %s as a container path', (text, name, path) => {
  expect(parseRemote(text)).toEqual({ name, path });
});

test.each(['a.txt', './a:b', '/tmp/a:b', 'dumps/at12:00', '-', 'a.b:c'])(
  'parses %s as a local path',
  (text) => {
    expect(parseRemote(text)).toBeUndefined();
  },
);

const side = (typed: string, kind: Side['kind']): Side => ({
  typed,
  kind,
  path: `/at/${typed.replace(/\/\.?$/, '')}`,
});

test.each([
  ['a', 'file', 'b', 'missing', '/at', 'b'],
  ['a', 'file', 'b', 'file', '/at', 'b'],
  ['x/a', 'file', 'b', 'directory', '/at/b', 'a'],
  ['a', 'directory', 'b', 'missing', '/at', 'b'],
  ['a/.', 'directory', 'b/', 'missing', '/at', 'b'],
  ['a', 'directory', 'b', 'directory', '/at/b', 'a'],
  ['a/', 'directory', 'b', 'directory', '/at/b', 'a'],
  ['a/.', 'directory', 'b', 'directory', '/at/b', ''],
  ['.', 'directory', 'b', 'directory', '/at/b', ''],
  ['a/..', 'directory', 'b', 'directory', '/at/b', ''],
  ['/', 'directory', 'b', 'directory', '/at/b', ''],
] as const)('%s (%s) to %s (%s) goes into %s as "%s"', (from, fromKind, to, toKind, directory, name) => {
  expect(placeCopy(side(from, fromKind), side(to, toKind))).toEqual({ directory, name });
});

test.each([
  ['a', 'file', 'b/', 'missing', 'directory b/ does not exist'],
  ['a', 'file', 'b/', 'file', 'directory b/ does not exist'],
  ['a/', 'file', 'b', 'directory', 'a/ is not a directory'],
  ['a', 'directory', 'b', 'file', 'cannot copy a directory to the file b'],
] as const)('rejects copying %s (%s) to %s (%s)', (from, fromKind, to, toKind, message) => {
  expect(() => placeCopy(side(from, fromKind), side(to, toKind))).toThrow(message);
});

test('parses an owner as UID or UID:GID', () => {
  expect(['33', '999:70', 'www', '1:', '-1'].map(parseOwner)).toEqual([
    { uid: 33, gid: 33 },
    { uid: 999, gid: 70 },
    undefined,
    undefined,
    undefined,
  ]);
});
