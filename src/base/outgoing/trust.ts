/**
 * The CAs that Skep trusts outside the cluster. Internal connections trust only the cluster CA; see certificates.ts.
 */
import { isIP } from 'node:net';
import { type ConnectionOptions, createSecureContext, getCACertificates, type SecureContext } from 'node:tls';

export interface Trust {
  /** From `--ca`. Trusted in addition to the host's CAs. */
  readonly ca?: string | undefined;
  /** Trusts only `ca`, if it is set. */
  readonly isOnlyCa?: boolean;
}

const contextsMax = 16;
/** Cached because creating a context briefly blocks the event loop, which a server may share. */
const contexts = new Map<string, SecureContext>();

/**
 * The host's CA store replaces Node's bundled list, so that a CA removed from the host is no longer trusted. On macOS
 * Node sees only the CAs that were added to the keychain, so it still needs its own.
 */
export function defaultCas(read = getCACertificates, platform = process.platform): string[] {
  const system = read('system');
  const distrusted = new Set(platform === 'linux' && system.length > 0 ? read('bundled') : []);
  return [...system, ...read('default').filter((ca) => !distrusted.has(ca)), ...read('extra')];
}

export function secureContextFor({ ca = '', isOnlyCa = false }: Trust): SecureContext {
  const isAlone = isOnlyCa && ca !== '';
  const key = `${isAlone} ${ca}`;
  const known = contexts.get(key);
  if (known !== undefined) return known;
  const usual = isAlone ? [] : defaultCas();
  // As in curl, trusting an intermediate CA is enough.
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
