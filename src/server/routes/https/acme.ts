/** The external operations that certificate management needs. Implemented in ../acme. */

import type { Knock } from '../../../api/routes/acme-text.ts';
import type { Failure } from '../../../api/routes/certificate-step.ts';
import type { DnsProvider } from '../../../api/routes/dns-provider.ts';
import type { KeyPair } from '../../../base/certificates.ts';
import type { HttpsSettings } from '../../../model/route-certificate.ts';

export interface Order {
  readonly host: string;
  readonly settings: Pick<HttpsSettings, 'directory' | 'ca' | 'email'>;
  readonly accountKey: string;
  /** Selects the DNS challenge. If absent, the edge hosts answer an HTTP challenge. */
  readonly dns?: { readonly command: string } | DnsProvider | undefined;
  /** The `renewalId` of the certificate being replaced. */
  readonly replaces?: string | undefined;
}

/** The CA's suggested renewal window. For a revoked certificate, it is in the past. */
export interface RenewalWindow {
  readonly start: number;
  readonly end: number;
  /** URL of a page that explains the window. */
  readonly explanation?: string | undefined;
  /** How long to wait before checking again. */
  readonly waitMs?: number | undefined;
}

export interface Acme {
  /** The A and AAAA records. Throws when the name server gives no answer. */
  addresses(host: string): Promise<string[]>;
  /** Probes an address as the CA would for an HTTP challenge. */
  knock(address: string, host: string, thumbprint: string, signal: AbortSignal): Promise<Knock>;
  /** Returns undefined if the CA does not support ARI. Throws on an invalid response. */
  renewalWindow(
    settings: Order['settings'],
    id: string,
    signal: AbortSignal,
  ): Promise<RenewalWindow | undefined>;
  /** Throws if lego cannot use the provider. Does not test the token. */
  readonly checkProvider: (provider: DnsProvider, signal: AbortSignal) => Promise<void>;
  /** Returns the chain and its new key, or the failure. */
  order(order: Order, signal: AbortSignal): Promise<KeyPair | Failure>;
}
