import { expect, test } from 'vitest';
import type { CaSet } from '../../model/auth.ts';
import { restoredTrust } from './restored-trust.ts';

const pair = (name: string) => ({
  cluster: { certificate: `<${name}>\n`, key: name },
  store: { certificate: `store ${name}`, key: name },
});
const before: CaSet = { v: 1, clusterId: 'c', at: 0, ...pair('old') };
const spread = { ...before, trust: 1, other: pair('new'), otherIsOlder: false };
const reissue = { ...before, ...pair('new'), trust: 2, other: pair('old'), otherIsOlder: true };
const host = (epoch: number, ca: string, clusterId = 'c') => ({ clusterId, epoch, ca });

test.each([
  ['has finished', spread, 'new'],
  ['has finished', reissue, 'new'],
  ['was aborted', spread, 'old'],
  ['was aborted', reissue, 'old'],
])('keeps the outcome of a rotation that %s since the backup: case %#', (_how, backup, kept) => {
  const { authorities, trust, note } = restoredTrust(backup, host(4, `<${kept}>\n`), 9);
  expect(authorities).toEqual({ ...before, ...pair(kept), trust: 4 });
  expect([trust?.phase, trust?.epoch, note]).toEqual(['steady', 4, undefined]);
});

test.each([
  ['no rotation', before, host(0, '<old>'), undefined],
  ['a rotation started since the backup', before, host(1, '<old><new>'), undefined],
  ['a complete rotation since the backup', before, host(3, '<new>'), 'replaced'],
  ['a rotation still in progress', spread, host(2, '<new><old>'), 'open'],
  ['a host that missed the rotation', spread, host(0, '<old>'), 'open'],
  ['a new host', reissue, undefined, 'open'],
  ['a host in another cluster', reissue, host(7, '<far>', 'd'), 'open'],
])("with %s, uses the backup's CAs", (_name, backup, known, note) => {
  expect(restoredTrust(backup, known, 9)).toEqual({ authorities: backup, note });
});
