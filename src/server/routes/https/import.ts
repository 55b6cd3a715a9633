/**
 * Imports a certificate from another ACME client. Skep stores one certificate per hostname, so each hostname gets a
 * copy.
 */

import { yieldsTo } from '../../../api/routes/certificate-step.ts';
import { refusePastLimit } from '../../../api/status/cluster-limits.ts';
import type { KeyPair } from '../../../base/certificates.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { routeCertificateKey, sealedKey } from '../../../store/core/keys.ts';
import type { ApiContext, Call } from '../../context.ts';
import { choiceOfCertificates, sealedPut } from '../../records/sealed.ts';
import { decodeRecord, put, putEvent, write } from '../../write.ts';
import { readChain } from './chain.ts';

/** Let's Encrypt's limit on names per certificate. */
const hostsMax = 100;

export async function importCertificate(context: ApiContext, call: Call, pair: KeyPair) {
  const { held, pem, lacksIssuer } = readChain(pair, 'imported', context.clock.now());
  const { hosts, issuer, notAfter } = held;
  // Check the issuer rather than the account, because staging certificates remain in a file after a switch to
  // production.
  if (/\(STAGING\)|^Fake LE /.test(issuer))
    throw new SkepError(
      'InvalidRequest',
      `it is a staging certificate from ${issuer}, which no browser trusts`,
    );
  if (hosts.length > hostsMax)
    throw new SkepError(
      'InvalidRequest',
      `the certificate covers ${hosts.length} hostnames, but Skep can import at most ${hostsMax}`,
    );
  const { certificates } = context.replica.state.edge;
  refusePastLimit('certificate', certificates.size, hosts.filter((name) => !certificates.has(name)).length);
  const kept: string[] = [];
  let revision = 0;
  for (const name of hosts) {
    const key = routeCertificateKey(name);
    const message = `imported a certificate from ${issuer}`;
    const puts = [
      put(key, { v: 1, name, held }),
      await sealedPut(context, sealedKey('certificate', name), pem, call.signal),
      putEvent(context, call, { type: 'certificate.changed', subject: name, message }),
    ];
    const written = await write(context, call, [key, choiceOfCertificates], ([record]) => {
      const isTaken = yieldsTo(decodeRecord('routeCertificate', record) ?? { v: 1, name }, held);
      return { puts: isTaken ? puts : [], result: isTaken };
    });
    if (!written.result) kept.push(name);
    revision = written.revision;
  }
  return { revision, name: hosts[0] ?? '', hosts, notAfter, lacksIssuer, kept };
}
