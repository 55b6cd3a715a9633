/** What the keeper of certificates needs from the world outside. The adapter is in api/acme. */
import type { KeyPair } from '../../base/certificates.ts';
import type { HttpsSettings } from '../../model/route-certificate.ts';
import type { Knock } from '../core/acme-text.ts';
import type { Failure } from '../core/certificate-step.ts';

export interface Order {
  readonly host: string;
  readonly settings: Pick<HttpsSettings, 'directory' | 'ca' | 'email'>;
  readonly accountKey: string;
  /** Proves the name over DNS. Absent: the edge hosts prove it over HTTP. */
  readonly dnsCommand?: string | undefined;
}

export interface Acme {
  /** The A and AAAA records. Throws when the name server gives no answer. */
  addresses(host: string): Promise<string[]>;
  /** Asks an address as the authority would. */
  knock(address: string, host: string, thumbprint: string, signal: AbortSignal): Promise<Knock>;
  /** The chain with its new key, or why there is none. */
  order(order: Order, signal: AbortSignal): Promise<KeyPair | Failure>;
}
