/** What the keeper of certificates needs from the world outside. The adapter is in api/acme. */

import type { Knock } from '../../../api/routes/acme-text.ts';
import type { Failure } from '../../../api/routes/certificate-step.ts';
import type { DnsProvider } from '../../../api/routes/dns-provider.ts';
import type { KeyPair } from '../../../base/certificates.ts';
import type { HttpsSettings } from '../../../model/route-certificate.ts';

export interface Order {
  readonly host: string;
  readonly settings: Pick<HttpsSettings, 'directory' | 'ca' | 'email'>;
  readonly accountKey: string;
  /** Proves the name over DNS. Absent: the edge hosts prove it over HTTP. */
  readonly dns?: { readonly command: string } | DnsProvider | undefined;
  /** The `renewalId` of the certificate that this one follows. */
  readonly replaces?: string | undefined;
}

/** When the CA wants a certificate to be renewed. For a revoked one that is in the past. */
export interface RenewalWindow {
  readonly start: number;
  readonly end: number;
  /** The address of a page that says why. */
  readonly explanation?: string | undefined;
  /** When to ask again. */
  readonly waitMs?: number | undefined;
}

export interface Acme {
  /** The A and AAAA records. Throws when the name server gives no answer. */
  addresses(host: string): Promise<string[]>;
  /** Asks an address as the CA would. */
  knock(address: string, host: string, thumbprint: string, signal: AbortSignal): Promise<Knock>;
  /** Undefined: the CA gives no such advice. Throws when it gives no valid answer. */
  renewalWindow(
    settings: Order['settings'],
    id: string,
    signal: AbortSignal,
  ): Promise<RenewalWindow | undefined>;
  /** Throws why lego cannot use the provider. It does not try the token. */
  readonly checkProvider: (provider: DnsProvider, signal: AbortSignal) => Promise<void>;
  /** The chain with its new key, or why there is none. */
  order(order: Order, signal: AbortSignal): Promise<KeyPair | Failure>;
}
