/**
 * The doctor's checks of host and user certificates. Each is checked, because each breaks something different when it
 * expires.
 */

import { type Check, check } from '../../api/status/doctor-shapes.ts';
import { spanOf } from '../../base/core/words.ts';
import { certificateLateMs, type Trust } from '../../model/auth.ts';

const dayMs = 24 * 60 * 60 * 1_000;
/** A CA rotation that takes longer than this was probably forgotten. */
const rotationLateMs = 7 * dayMs;

export interface CertificateFact {
  /** Which certificate this is: `api`, `etcd`, `authority`, `etcd-authority` or `shown`. */
  readonly what: string;
  readonly isAuthority: boolean;
  /** The start of the validity period, in Unix milliseconds. */
  readonly notBefore: number;
  readonly notAfter: number;
}

export interface HostCertificateFacts {
  readonly certificates: readonly CertificateFact[];
  /** The name of the host in its settings, and in its certificate. */
  readonly name: string;
  readonly certifiedName: string | undefined;
  /** The address of this host in its settings, if no certificate contains it. */
  readonly missingAddress: string | undefined;
  /** Key files that are readable by users other than their owner. */
  readonly looseFiles: readonly { readonly file: string; readonly mode: string }[];
}

/** @param facts undefined for a host without TLS */
export function certificateChecks(facts: HostCertificateFacts | undefined, now: number): Check[] {
  if (facts === undefined) return [];
  return [
    ...facts.certificates.map((fact) => endCheck(fact, now)),
    ...clockChecks(facts, now),
    ...nameChecks(facts),
    ...addressChecks(facts),
    fileCheck(facts),
  ];
}

function endCheck({ what, isAuthority, notAfter }: CertificateFact, now: number): Check {
  const id = `certificate.${what}`;
  const leftMs = notAfter - now;
  const rotate = 'skep cert rotate-ca start   # containers keep running during the rotation';
  if (leftMs <= 0) {
    const remedy = isAuthority
      ? "every host must rejoin with a token; see 'skep cert rotate-ca --help'"
      : "the agent requests a new certificate automatically. To check for errors, run 'journalctl -u skep | grep certificate_not_renewed'. If the request was denied, add the host again: skep host add root@HOST";
    return check(id, 'bad', `expired ${spanOf(-leftMs)} ago`, remedy);
  }
  const value = `valid for ${spanOf(leftMs)}`;
  const late = certificateLateMs[isAuthority ? 'authority' : 'host'];
  const why = 'journalctl -u skep | grep certificate_not_renewed   # and check that a server is reachable';
  return leftMs < late ? check(id, 'warn', value, isAuthority ? rotate : why) : check(id, 'ok', value);
}

/** Certificates are backdated by five minutes, so one that is not yet valid indicates a wrong clock. */
function clockChecks({ certificates }: HostCertificateFacts, now: number): Check[] {
  const early = certificates.filter(({ notBefore }) => notBefore > now);
  const [first] = early;
  if (first === undefined) return [];
  const value = `the certificate for ${first.what} is not valid for another ${spanOf(first.notBefore - now)}: this host's clock is behind, or the issuer's was ahead`;
  return [check('certificate.clock', 'bad', value, 'timedatectl set-ntp true; then: chronyc makestep')];
}

function nameChecks({ name, certifiedName }: HostCertificateFacts): Check[] {
  if (name === certifiedName) return [];
  const value = `this host is configured as ${name}, but its certificate was issued to ${certifiedName ?? 'an unknown name'}`;
  const remedy = `set "name: ${certifiedName ?? 'NAME'}" in the agent configuration, or rename the pki directory and rejoin with a token`;
  return [check('certificate.name', 'bad', value, remedy)];
}

function addressChecks({ missingAddress }: HostCertificateFacts): Check[] {
  if (missingAddress === undefined) return [];
  const value = `the etcd certificate does not include address ${missingAddress}, so other members reject it`;
  const remedy =
    'systemctl restart skep   # revert the "address" setting before restarting; the renewed certificate will cover all of this host\'s addresses';
  return [check('certificate.address', 'bad', value, remedy)];
}

function fileCheck({ looseFiles }: HostCertificateFacts): Check {
  const [first] = looseFiles;
  if (first === undefined)
    return check('certificate.files', 'ok', 'private keys are readable only by their owner');
  const value = looseFiles.map(({ file, mode }) => `${file} has mode ${mode}`).join(', ');
  const remedy = `chmod go= ${looseFiles.map(({ file }) => file).join(' ')}   # if the keys may have leaked, also run 'skep cert revoke' for this host and rejoin the cluster`;
  return check('certificate.files', 'bad', value, remedy);
}

/** Reports a CA rotation in progress. */
export function trustChecks(trust: Trust | undefined, now: number): Check[] {
  if (trust === undefined || trust.phase === 'steady') return [];
  const value = `CA rotation has been in phase ${trust.phase} for ${spanOf(now - trust.at)}`;
  const verdict = now - trust.startedAt > rotationLateMs ? 'warn' : 'ok';
  return [
    check(
      'authorities',
      verdict,
      value,
      "run 'skep cert rotate-ca status', then finish or cancel the rotation",
    ),
  ];
}

/** Checks the caller's certificate, if it comes from a context. */
export function contextChecks(
  context: { readonly endsAt: number; readonly notBefore: number; readonly renews: boolean } | undefined,
  now: number,
): Check[] {
  if (context === undefined) return [];
  const { endsAt, notBefore, renews } = context;
  const again =
    "ask an admin for a new certificate (skep user add NAME …), then run 'skep ctx add FILE'. If your certificate has already expired, you can also restore access over SSH: skep host add root@SERVER";
  if (notBefore > now) {
    const value = `your certificate is not valid for another ${spanOf(notBefore - now)}: this machine's clock is behind`;
    return [check('context', 'bad', value, 'timedatectl set-ntp true')];
  }
  if (endsAt <= now)
    return [check('context', 'bad', `your certificate expired ${spanOf(now - endsAt)} ago`, again)];
  const value = `your certificate is valid for ${spanOf(endsAt - now)}${renews ? ' and renews automatically' : ''}`;
  return [check('context', !renews && endsAt - now < certificateLateMs.host ? 'warn' : 'ok', value, again)];
}
