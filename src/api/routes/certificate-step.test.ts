import { expect, test } from 'vitest';
import {
  dayMs,
  letsEncrypt,
  defaultHttpsSettings as settings,
  sourceFor,
} from '../../model/route-certificate.ts';
import { attemptOf, certificateStep, failed } from './certificate-step.ts';
import { certificateView } from './certificate-view.ts';

const name = 'shop.skep.org';
const held = {
  source: letsEncrypt,
  hosts: [name],
  fingerprint: 'f',
  issuer: 'E1',
  notBefore: 0,
  notAfter: 90 * dayMs,
};
const certificate = { v: 1, name, held } as const;
const fresh = attemptOf(certificate, settings);

test('the longest matching domain determines the issuer', () => {
  const own = { ...settings, directory: 'acme', acmeFor: ['a.lan'], internalFor: ['x.a.lan', 'skep.org'] };
  for (const host of ['wiki', '10.0.0.1', '*.b.lan', 'w.x.a.lan', name])
    expect(sourceFor(host, own)).toBe('internal');
  for (const host of ['a.lan', '*.a.lan', 'myskep.org', 'lan.org']) expect(sourceFor(host, own)).toBe('acme');
});

test('renews a certificate after two thirds of its lifetime, or immediately if the ACME directory changes', () => {
  expect(certificateStep(certificate, true, settings)).toEqual({ deed: 'obtain', at: 60 * dayMs });
  expect(certificateStep(certificate, true, { ...settings, directory: 'other' })).toEqual({
    deed: 'obtain',
    at: 0,
  });
});

test('keeps an unused managed certificate until it expires, and a custom one indefinitely', () => {
  expect(certificateStep(certificate, false, settings)).toEqual({ deed: 'delete', at: 90 * dayMs });
  expect(
    certificateStep({ ...certificate, held: { ...held, source: 'own' } }, false, settings),
  ).toBeUndefined();
});

test('a long backoff does not delay the expiry warning, and new settings reset it', () => {
  const waiting = { ...certificate, attempt: { ...fresh, retryAt: 75 * dayMs } };
  expect(certificateStep(waiting, true, settings)).toEqual({ deed: 'warn', at: 69 * dayMs });
  expect(certificateStep(waiting, true, { ...settings, changedAt: 1 })).toEqual({
    deed: 'obtain',
    at: 60 * dayMs,
  });
});

test('backoff allows four failed orders in the first hour', () => {
  let attempt = fresh;
  while (attempt.retryAt <= 3_600_000)
    attempt = failed(attempt, { stage: 'order', reason: 'no' }, attempt.retryAt);
  expect(attempt.orders).toBe(4);
});

test('a failure is shown only while a new certificate is needed', () => {
  const tried = { ...certificate, attempt: { ...fresh, retryAt: 5, reason: 'no' } };
  expect(certificateView(tried, [name], settings, dayMs)).toMatchObject({
    renewsAt: 60 * dayMs,
    reason: undefined,
  });
  expect(certificateView(tried, [name], settings, 61 * dayMs).reason).toBe('no');
  expect(certificateView(tried, [name], { ...settings, changedAt: 1 }, 61 * dayMs).reason).toBeUndefined();
});
