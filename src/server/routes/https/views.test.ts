import { expect, test } from 'vitest';
import { stateReplica } from '../../../../test/kit/store/state-replica.ts';
import type { CellId } from '../../../model/ids.ts';
import { routeSchema } from '../../../model/route.ts';
import { dayMs, routeCertificateSchema } from '../../../model/route-certificate.ts';
import { routeCertificateKey, routeKey } from '../../../store/core/keys.ts';
import type { EdgeReport } from '../feed.ts';
import { certificateViews } from './views.ts';

test('a failed order notes that the wildcard certificate is served instead, while that is valid', () => {
  const replica = stateReplica({});
  const attempt = { settingsAt: 0, failures: 1, orders: 1, retryAt: 0, reason: 'no answer' };
  const facts = {
    source: 'internal',
    serial: '1',
    fingerprint: 'f',
    issuer: 'CA',
    notBefore: 0,
    notAfter: 90 * dayMs,
  };
  for (const [name, more] of [
    ['*.a.test', { held: { ...facts, hosts: ['*.a.test'] } }],
    ['y.a.test', { attempt }],
  ] as const)
    replica.write({
      [routeKey(name)]: routeSchema.parse({
        v: 1,
        host: name,
        targets: [{ guid: 'web', port: 80 }],
        at: 0,
        by: '',
      }),
      [routeCertificateKey(name)]: routeCertificateSchema.parse({ v: 1, name, ...more }),
    });
  const reasonAt = (now: number) =>
    certificateViews(replica.state, now).find(({ name }) => name === 'y.a.test')?.reason;
  expect(reasonAt(dayMs)).toBe('serving the certificate for *.a.test in the meantime; no answer');
  expect(reasonAt(91 * dayMs)).toBe('no answer');
});

test('a certificate is valid only once the edge hosts serve it', () => {
  const replica = stateReplica({});
  const [name, host] = ['*.a.test', 'x.a.test'];
  const held = {
    source: 'own',
    hosts: [name],
    fingerprint: 'f',
    issuer: 'CA',
    notBefore: 0,
    notAfter: 90 * dayMs,
  };
  replica.write({
    [routeKey(host)]: routeSchema.parse({ v: 1, host, targets: [{ guid: 'web', port: 80 }], at: 0, by: '' }),
    [routeCertificateKey(name)]: routeCertificateSchema.parse({ v: 1, name, held }),
  });
  const { revision } = replica.state;
  const told = (report: Partial<EdgeReport>): string => {
    const reports = new Map([['h1' as CellId, { rows: [], isCurrent: false, revision, ...report }]]);
    const [view] = certificateViews(replica.state, dayMs, reports);
    return `${view?.state}: ${view?.reason}`;
  };
  expect(told({ gaps: [{ certificate: 'other.test', reason: 'no' }] })).toBe('valid: undefined');
  expect(told({ gaps: [{ certificate: host, reason: 'it refuses' }] })).toBe(
    'pending: edge host h1: it refuses',
  );
  expect(told({ revision: revision - 1 })).toMatch(/^pending: edge host h1: HAProxy has not loaded/);
});
