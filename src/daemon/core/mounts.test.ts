import { expect, test } from 'vitest';
import { mountOf } from './mounts.ts';

const table = [
  '22 1 8:1 / / ro,relatime shared:1 - ext4 /dev/sda1 rw,errors=remount-ro',
  '30 22 8:2 / /var/lib rw,relatime shared:2 - ext4 /dev/sdb1 ro',
  '31 30 8:3 / /var/lib/my\\040data ro - ext4 /dev/sdc1 ro',
  '32 30 8:4 / /var/lib/my\\040data rw - ext4 /dev/sdd1 rw',
  '',
].join('\n');

test.each([
  ['/etc', true, false],
  ['/var/lib/skep', false, true],
  ['/var/library', true, false],
  ['/var/lib/my data/x', false, false],
])(
  '%s: uses the deepest mount, and the last of those at the same path',
  (path, isReadOnly, isDiskReadOnly) => {
    expect(mountOf(table, path)).toEqual({ isReadOnly, isDiskReadOnly });
  },
);

test('returns undefined for text that is not mountinfo', () =>
  expect(mountOf('no such file', '/etc')).toBeUndefined());
