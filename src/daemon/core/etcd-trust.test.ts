import { describe, expect, it, test } from 'vitest';
import type { Revocation } from '../../model/auth.ts';
import type { QuorumChange } from '../../model/quorum.ts';
import { leavesFirstMs, mayRestart, type RefusalInput, refusalsDue } from './etcd-trust.ts';

const now = 1_000_000;
const revocation = (name: string, storeSerial?: string): Revocation => ({
  v: 1,
  serial: `cluster-${name}`,
  name,
  at: 0,
  by: 'alice',
  ...(storeSerial === undefined ? {} : { storeSerial }),
});
const change = (kind: 'add' | 'remove', server: string): QuorumChange => ({
  kind,
  server,
  at: now,
  by: 'alice',
  reason: 'asked for',
});
const due = (more: Partial<RefusalInput>) =>
  refusalsDue({
    revoked: [revocation('b', 'B')],
    change: undefined,
    own: 'A',
    known: [],
    waitsSince: undefined,
    now,
    ...more,
  });

test.each([
  [1, 1, true],
  [2, 2, true],
  [2, 1, false],
  [3, 3, true],
  [3, 2, false],
  [5, 4, true],
  [5, 3, false],
  [7, 5, true],
  [7, 4, false],
])('with %i voters and %i responding, a restart is allowed: %s', (all, answering, may) => {
  expect(mayRestart(all, answering)).toBe(may);
});

describe('etcd revocation list', () => {
  it("adds each revoked server certificate once, except this server's own", () => {
    expect(due({})).toEqual({ more: ['B'], isWaiting: false });
    expect(due({ known: ['B'] })).toEqual({ more: [], isWaiting: false });
    expect(due({ own: 'B' })).toEqual({ more: [], isWaiting: false });
    expect(due({ revoked: [revocation('c')] })).toEqual({ more: [], isWaiting: false });
  });

  it('waits up to ten seconds for a departing server to leave', () => {
    const leaving = { change: change('remove', 'b'), waitsSince: now };
    expect(due(leaving)).toEqual({ more: [], isWaiting: true });
    expect(due({ change: change('remove', 'b') })).toEqual({ more: [], isWaiting: true });
    expect(due({ ...leaving, now: now + leavesFirstMs })).toEqual({ more: ['B'], isWaiting: false });
    expect(due({ ...leaving, change: undefined })).toEqual({ more: ['B'], isWaiting: false });
  });

  it('waits just as long for a removed server to learn of its removal from etcd', () => {
    const revoked = [{ ...revocation('b', 'B'), cellUntil: now + 99 }];
    expect(due({ revoked })).toEqual({ more: [], isWaiting: true });
    expect(due({ revoked, waitsSince: now - leavesFirstMs })).toEqual({ more: ['B'], isWaiting: false });
  });

  it('does not delay other revocations', () => {
    expect(due({ change: change('add', 'b') })).toEqual({ more: ['B'], isWaiting: false });
    const revoked = [revocation('b', 'B'), revocation('c', 'C')];
    expect(due({ revoked, change: change('remove', 'c') })).toEqual({ more: ['B'], isWaiting: true });
  });
});
