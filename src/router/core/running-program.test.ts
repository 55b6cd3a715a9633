import { expect, test } from 'vitest';
import { replacedFilesIn } from './running-program.ts';

test('only deleted code counts as replaced', () => {
  const maps = [
    ['r--p', '/usr/sbin/haproxy (deleted)'],
    ['r-xp', '/usr/sbin/haproxy (deleted)'],
    ['r-xp', '/opt/my libs/libssl.so.3 (deleted)'],
    ['r-xp', '/usr/lib/libc.so.6'],
    ['r--p', '/usr/lib/locale/locale-archive (deleted)'],
    ['rw-s', '/dev/zero (deleted)'],
    ['r-xp', '/memfd:jit (deleted)'],
  ].map(([mode, path]) => `7f00-7f10 ${mode} 00000000 fe:00 42      ${path}\n`);
  expect(replacedFilesIn(maps.join(''))).toEqual(['/usr/sbin/haproxy', '/opt/my libs/libssl.so.3']);
});
