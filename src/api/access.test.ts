import { describe, expect, test } from 'vitest';
import type { SkepError } from '../base/core/errors.ts';
import { type Right, type Role, roles } from '../model/identity.ts';
import { authorize, authorizeCell, authorizeHostShell, type Caller, streamRights } from './access.ts';
import { routes } from './endpoints.ts';
import { paths } from './paths.ts';

const caller = (...held: Role[]): Caller => ({
  name: 'alice',
  roles: held,
  how: 'certificate',
  address: '10.0.0.5',
  actor: 'alice',
});

function refusal(who: Caller, right: Right): SkepError | undefined {
  try {
    authorize(who, right);
    return undefined;
  } catch (error) {
    return error as SkepError;
  }
}

test('the routes and the permission table have the same entries', () => {
  expect(Object.keys(routes).sort()).toEqual(Object.keys(paths).sort());
  // Catches a route that spreads another route's entry and inherits its permission.
  expect(routes).toMatchObject(paths);
});

test('non-GET routes require more than read access, with known exceptions', () => {
  const onlyRead = Object.entries(paths).filter(([, { method }]) => method !== 'GET');
  const loose = onlyRead.filter(([, { right }]) => ['read', 'none'].includes(right));
  // Plans change nothing, and the other routes authenticate the caller themselves.
  expect(loose.map(([name]) => name).sort()).toEqual([
    'challenge',
    'enter',
    'join',
    'plan',
    'planStandby',
    'renewUser',
    'returnHost',
  ]);
});

test.each<[Role, readonly Right[]]>([
  ['viewer', ['none', 'read']],
  ['operator', ['none', 'read', 'change']],
  ['admin', ['none', 'read', 'change', 'admin']],
  ['console', ['none', 'console']],
  ['server', ['none', 'read', 'server', 'host']],
  ['cell', ['none', 'cell', 'host']],
])('%s has the permissions %s', (role, allowed) => {
  const all: readonly Right[] = ['none', 'read', 'change', 'admin', 'console', 'server', 'cell', 'host'];
  expect(all.filter((right) => refusal(caller(role), right) === undefined)).toEqual(allowed);
  expect(roles).toContain(role);
});

test('an authorization error includes the caller, their roles and the required role', () => {
  expect(refusal(caller('viewer'), 'change')).toMatchObject({
    code: 'Unauthorized',
    message: 'alice (viewer) is not allowed to change workloads, hosts or settings',
    hint: expect.stringContaining('required role: operator or admin'),
  });
  const nobody: Caller = { ...caller(), how: 'nothing', refusal: 'the certificate expired at noon' };
  expect(refusal(nobody, 'read')).toMatchObject({
    code: 'Unauthenticated',
    message: 'the certificate expired at noon',
  });
});

test('allows everything without TLS', () => {
  expect(refusal({ ...caller(), how: 'open' }, 'admin')).toBeUndefined();
});

test('container access requires console, read-only streams require read, and upgrades require admin', () => {
  expect(streamRights).toEqual({
    logs: 'read',
    stats: 'read',
    consoles: 'read',
    doctor: 'read',
    exec: 'console',
    attach: 'console',
    console: 'console',
    copyIn: 'console',
    copyOut: 'console',
    forward: 'console',
    upgrade: 'admin',
  });
});

test("[diego 358] a cell's ID must match its certificate", () => {
  expect(() => authorizeCell({ ...caller('cell'), name: 'c-1' }, 'c-1')).not.toThrow();
  expect(() => authorizeCell({ ...caller('cell'), name: 'c-1' }, 'c-2')).toThrow(/not c-2/);
});

describe('host shell access', () => {
  const refused = (who: Caller): SkepError | undefined => {
    try {
      authorizeHostShell(who);
      return undefined;
    } catch (error) {
      return error as SkepError;
    }
  };
  test.each<[Role[], boolean]>([
    [['admin', 'console'], true],
    [['admin'], false],
    [['console'], false],
    [['operator', 'console'], false],
    [['viewer'], false],
    [['cell'], false],
    [['server', 'cell'], false],
  ])('roles %j, allowed: %s', (held, may) => {
    const error = refused(caller(...held));
    expect(error === undefined).toBe(may);
    if (!may) expect(error).toMatchObject({ code: 'Unauthorized', hint: expect.stringContaining('console') });
  });
  test('allows only local callers when authentication is disabled', () => {
    const open = (address: string | undefined): Caller => ({ ...caller(), how: 'open', address });
    expect([undefined, '127.0.0.2', '::1', '::ffff:127.0.0.1'].map((from) => refused(open(from)))).toEqual(
      Array(4).fill(undefined),
    );
    expect(refused(open('10.0.0.5'))).toMatchObject({ code: 'Unauthorized' });
    expect(refused(open('1270.evil'))).toMatchObject({ code: 'Unauthorized' });
    expect(refused({ ...caller(), how: 'nothing' })).toMatchObject({ code: 'Unauthenticated' });
  });
});
