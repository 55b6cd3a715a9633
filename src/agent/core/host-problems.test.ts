import { expect, test } from 'vitest';
import { problemLines } from '../../api/status/problem.ts';
import { hostProblems } from '../../server/hosts/core/host-problems.ts';
import { type DiskLook, findHostProblems, type HostLook } from './host-problems.ts';

const disk: DiskLook = {
  path: '/var/lib/skep',
  space: { freeMb: 50_000, freeFiles: 1_000, files: 2_000 },
  error: '',
  writeMs: 3,
};
const well: HostLook = {
  disks: [disk],
  openFiles: 100,
  openFilesMax: 1_024,
  memory: { availableMb: 8_000, totalMb: 16_000 },
};
const withDisk = (change: Partial<DiskLook>): Partial<HostLook> => ({ disks: [{ ...disk, ...change }] });

test('reports no problems for a healthy host', () => {
  expect(findHostProblems(well)).toEqual([]);
  // btrfs reports no inode counts.
  const btrfs = withDisk({ space: { freeMb: 50_000, freeFiles: 0, files: 0 } });
  expect(findHostProblems({ ...well, ...btrfs })).toEqual([]);
});

test.each<[string, Partial<HostLook>, RegExp]>([
  [
    'full',
    withDisk({ error: 'ENOSPC' }),
    /^a: the disk containing \/var\/lib\/skep is full; find what is using the space: du /,
  ],
  ['disk quota exceeded', withDisk({ error: 'EDQUOT' }), /is full/],
  [
    'disk nearly full',
    withDisk({ space: { freeMb: 200, freeFiles: 9, files: 9 } }),
    /less than 256 MiB free on the disk containing/,
  ],
  [
    'out of inodes',
    withDisk({ error: 'ENOSPC', space: { freeMb: 9_000, freeFiles: 0, files: 9 } }),
    /out of inodes/,
  ],
  ['read-only', withDisk({ error: 'EROFS' }), /is read-only; .*remount,rw/],
  ['broken', withDisk({ error: 'EIO' }), /is failing: EIO/],
  ['slow', withDisk({ writeMs: 9_000 }), /a small write takes 8 s/],
  ['low on file descriptors', { openFiles: 1_000 }, /limit of 1024 open files/],
  ['no file descriptor left to run the check', { openFiles: undefined }, /limit of 1024 open files/],
  ['low on memory', { memory: { availableMb: 300, totalMb: 16_000 } }, /only 256 MiB of memory/],
  [
    'log not writable',
    { log: { path: '/var/log/x', reason: 'ENOSPC' } },
    /cannot write its log to \/var\/log\/x: ENOSPC/,
  ],
])('reports a resource problem with a fix: %s', (_what, change, says) => {
  const troubles = findHostProblems({ ...well, ...change });
  expect(troubles).toHaveLength(1);
  const [problem = ''] = problemLines(hostProblems([{ host: 'a', troubles }]));
  expect(problem).toMatch(says);
  expect(problem).toMatch(/; \w+/);
});

test("distinguishes the engine's disk problems from the agent's", () => {
  const full = { ...disk, error: 'ENOSPC' };
  const ofEngine = { ...disk, path: '/var/lib/docker', ofEngine: true, space: undefined, error: 'EROFS' };
  expect(findHostProblems({ ...well, disks: [full, ofEngine] })).toEqual([
    { code: 'disk.full', path: '/var/lib/skep', figure: 0 },
    { code: 'disk.readonly', path: '/var/lib/docker', ofEngine: true },
  ]);
});

test('small changes in a value produce the same problem', () => {
  const at = (freeMb: number) =>
    findHostProblems({ ...well, ...withDisk({ space: { freeMb, freeFiles: 9, files: 9 } }) });
  expect(at(200)).toEqual(at(190));
});

test('groups hosts with the same problem, and handles codes from newer releases', () => {
  const troubles = [{ code: 'disk.full', path: '/x', figure: 0 }];
  const hosts = ['a', 'b', 'c', 'd', 'e'].map((host) => ({ host, troubles }));
  const [shared, other] = problemLines(
    hostProblems([...hosts, { host: 'f', troubles: [{ code: 'fan.off', path: '/y' }] }]),
  );
  expect(shared).toMatch(/^a, b, c and 2 more: the disk containing \/x is full/);
  expect(other).toMatch(/^f: fan.off \/y; /);
});
