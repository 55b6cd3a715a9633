import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { seededRng } from '../../base/core/rng.ts';
import type { CertificateRecord, JoinToken, Revocation, TokenRole } from '../../model/auth.ts';
import type { CellId } from '../../model/ids.ts';
import {
  admit,
  checkRenewal,
  FailedJoins,
  formatToken,
  joinedHost,
  joinRequest,
  newTokenId,
  newTokenSecret,
  parseToken,
  renewalOf,
} from './joining.ts';

const now = Date.UTC(2026, 10, 21);
const token: JoinToken = {
  v: 1,
  id: 'abc',
  secretHash: 'hash',
  role: 'cell',
  createdAt: now - 1,
  createdBy: 'root',
  expiresAt: now + 60_000,
  usesLeft: 2,
};
const certificate = (more: Partial<CertificateRecord> = {}): CertificateRecord => ({
  v: 1,
  serial: '01',
  name: 'h1' as CellId,
  roles: ['cell'],
  issuedAt: now - 1,
  notAfter: now + 60_000,
  issuedBy: 'token abc',
  keyHash: 'key of h1',
  ...more,
});

test('formatToken and parseToken round-trip', () => {
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 32, maxLength: 32 }), fc.integer(), (pin, seed) => {
      const rng = seededRng(seed);
      const token = { pin, id: newTokenId(rng), secret: newTokenSecret(rng) };
      expect(parseToken(`${formatToken(token)}\n`)).toEqual({ ...token, pin: Uint8Array.from(pin) });
    }),
  );
});

test.each(['', 'SKEP1', 'SKEP2-a-b-c', `SKEP1-${'a'.repeat(51)}-abcdefgh-${'x'.repeat(26)}`])(
  'rejects %j without echoing it',
  (text) => {
    expect(() => parseToken(text)).toThrow(/^invalid join token$/);
  },
);

test('a host sends what its role needs, and keeps each certificate with its key', () => {
  const role: TokenRole = 'cell';
  const host = { role, name: 'h1' as CellId, addresses: ['10.0.0.1'], request: 'csr' };
  const text = { pin: new Uint8Array(32), id: 'abc', secret: 'xyz' };
  const asked = { tokenId: 'abc', secret: 'xyz', ...host };
  expect(joinRequest(text, host, undefined)).toEqual(asked);
  expect(joinRequest(text, { ...host, role: 'server' }, 'store csr')).toEqual({
    ...asked,
    role: 'server',
    storeRequest: 'store csr',
  });
  const keys = { key: 'k1', storeKey: 'k2' };
  const cell = { v: 1, clusterId: 'c', cluster: { ca: 'CA', certificate: 'CRT', key: 'k1' } };
  expect(joinedHost({ clusterId: 'c', ca: 'CA', certificate: 'CRT' }, keys)).toEqual(cell);
  const store = { ca: 'SCA', certificate: 'SCRT' };
  expect(joinedHost({ clusterId: 'c', ca: 'CA', certificate: 'CRT', store, trust: 3 }, keys)).toEqual({
    ...cell,
    trust: 3,
    store: { ...store, key: 'k2' },
  });
});

describe('admit', () => {
  const applicant = { name: 'h1' as CellId, role: 'cell', keyHash: 'key of h1', hasSecret: true } as const;
  const other = { ...applicant, keyHash: 'another key' };

  test('a new host consumes one token use, but a retry after a lost response does not', () => {
    expect(admit(applicant, { token, host: undefined }, now)).toEqual({ ...token, usesLeft: 1 });
    const empty = { ...token, usesLeft: 0 };
    expect(admit(applicant, { token: empty, host: certificate() }, now)).toBeUndefined();
  });

  test('a name can be reused once its certificate has expired', () => {
    const host = certificate({ notAfter: now });
    expect(admit(other, { token, host }, now)).toEqual({ ...token, usesLeft: 1 });
  });

  test.each([
    ['an unknown token', applicant, { token: undefined, host: undefined }, /^unknown join token/],
    ['a wrong secret', { ...applicant, hasSecret: false }, { token, host: undefined }, /unknown join token/],
    [
      'the wrong role',
      { ...applicant, role: 'server' as const },
      { token, host: undefined },
      'token abc has the role cell, but this host requested the role server',
    ],
    [
      'an expired token',
      applicant,
      { token: { ...token, expiresAt: now }, host: undefined },
      'token abc expired at 2026-11-21T00:00:00.000Z',
    ],
    [
      'a name already in use',
      other,
      { token, host: certificate() },
      /^host h1 already exists in the cluster: .* 01 /,
    ],
    [
      'a used token',
      applicant,
      { token: { ...token, usesLeft: 0 }, host: undefined },
      'token abc has reached its usage limit',
    ],
  ])('rejects a join request: %s', (_, asks, known, why) => {
    expect(() => admit(asks, known, now)).toThrow(why);
  });

  test('rate-limits joins after ten failures from one address or sixty overall', () => {
    const failed = new FailedJoins();
    for (let tries = 0; tries < 10; tries++) failed.add('10.0.0.1', now);
    expect(() => failed.check('10.0.0.1', now)).toThrow(/too many failed join attempts/);
    expect(() => failed.check('10.0.0.2', now)).not.toThrow();
    for (let tries = 0; tries < 50; tries++) failed.add(`10.0.1.${tries}`, now);
    expect(() => failed.check('10.0.0.2', now)).toThrow(/too many failed join attempts/);
    expect(() => failed.check('10.0.0.1', now + 60_000)).not.toThrow();
  });
});

describe('renewal', () => {
  const server = certificate({ serial: '02', roles: ['server', 'cell'] });
  const older = certificate({ serial: '03', roles: ['server', 'cell'] });
  const expired = certificate({ serial: '04', roles: ['server', 'cell'], notAfter: now });
  const all = [certificate(), server, older, expired, { ...server, serial: '05', name: 'h2' as CellId }];
  const caller = { name: 'h1', roles: ['server', 'cell'], serial: '02' } as const;

  test('keeps the server role if the host requests an etcd certificate', () => {
    expect(renewalOf(caller, true, all, now)).toEqual({ roles: ['server', 'cell'], left: [] });
  });

  test('invalidates all server certificates of a host that renews as a cell', () => {
    expect(renewalOf(caller, false, all, now)).toEqual({ roles: ['cell'], left: [server, older] });
  });

  test('invalidates no certificates for a regular cell', () => {
    const cell = { ...caller, roles: ['cell'], serial: '01' } as const;
    expect(renewalOf(cell, false, all, now)).toEqual({ roles: ['cell'], left: [] });
  });

  test('rejects renewal after a revocation, but lets a removed server become a cell', () => {
    const revoked: Revocation = { v: 1, serial: '02', name: 'h1', at: now, by: 'root' };
    const removed = { ...revoked, cellUntil: now + 1 };
    expect(() => checkRenewal('h1', undefined, true, now)).not.toThrow();
    expect(() => checkRenewal('h1', removed, false, now)).not.toThrow();
    expect(() => checkRenewal('h1', removed, true, now)).toThrow('h1 is no longer a server');
    expect(() => checkRenewal('h1', revoked, false, now)).toThrow('the certificates for h1 were revoked');
  });
});
