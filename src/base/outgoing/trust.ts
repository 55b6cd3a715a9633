/** Whom Skep trusts outside the cluster. Inside, only the cluster's CA counts: see certificates.ts. */
import { isIP } from 'node:net';
import { type ConnectionOptions, createSecureContext, getCACertificates, type SecureContext } from 'node:tls';

export interface Trust {
  /** From `--ca`. It counts beside the public CAs and those of the host. */
  readonly ca?: string | undefined;
  /** With `ca`, no other CA counts. */
  readonly isOnlyCa?: boolean;
}

const contextsMax = 16;
/** To make one stops the thread for a moment, and a server may share that thread. */
const contexts = new Map<string, SecureContext>();

export function secureContextFor({ ca = '', isOnlyCa = false }: Trust): SecureContext {
  const isAlone = isOnlyCa && ca !== '';
  const key = `${isAlone} ${ca}`;
  const known = contexts.get(key);
  if (known !== undefined) return known;
  const usual = isAlone ? [] : [...getCACertificates('default'), ...getCACertificates('system')];
  // As with curl, the CA that signed a certificate is enough, also when it is no root.
  const made = createSecureContext({ ca: [...new Set([ca, ...usual])], allowPartialTrustChain: true });
  if (contexts.size >= contextsMax) contexts.clear();
  contexts.set(key, made);
  return made;
}

/** The options of `tls.connect` that check `host`. An address is not allowed as the server name. */
export const tlsOptionsFor = (host: string, trust: Trust = {}): ConnectionOptions => ({
  host,
  ...(isIP(host) === 0 && { servername: host }),
  secureContext: secureContextFor(trust),
});
