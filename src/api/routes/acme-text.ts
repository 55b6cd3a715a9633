/** Explains hostname validation failures and CA errors in plain language. */

/** The result of probing port 80 at one of a hostname's addresses. */
export interface Knock {
  readonly address: string;
  readonly answer: 'edge' | 'other' | 'none';
  /** Such as `status 404`. */
  readonly detail: string;
}

/**
 * Returns why the CA would not reach an edge host. An unresponsive address is fine if another works: this server may
 * lack IPv6, and CAs fall back to IPv4. A wrong response does fail validation.
 */
export function nameProblem(
  host: string,
  knocks: readonly Knock[],
  edges: readonly string[],
): string | undefined {
  const other = knocks.find(({ answer }) => answer === 'other');
  const isReached = knocks.some(({ answer }) => answer === 'edge');
  if (isReached && other === undefined) return undefined;
  const wrong = other ?? knocks[0];
  if (wrong === undefined)
    return `no DNS record found for ${host}. Add an A record that points to an edge host`;
  const { address, detail } = wrong;
  const record = `the ${address.includes(':') ? 'AAAA' : 'A'} record`;
  if (edges.includes(address))
    return `${host} points to the edge host at ${address}, but Skep is not responding on port 80 (${detail}). Run 'skep doctor' on that host`;
  const found = `${record} for ${host} points to ${address}, where ${other ? 'another web server' : 'nothing'} is responding on port 80 (${detail})`;
  if (isReached) return `${found}. Fix or delete this record`;
  return `${found}. Point the record to an edge host. If it already does, but the address is only reachable from outside your network: skep https set --nat-address ${address}`;
}

export const connectionWords = (code: string): string =>
  ({
    ECONNREFUSED: 'connection refused',
    ECONNRESET: 'connection reset',
    EHOSTUNREACH: 'no route to host',
    ENETUNREACH: 'network unreachable',
    ENOTFOUND: 'hostname not found',
    EAI_AGAIN: 'DNS server not responding',
  })[code] ?? code;

const unreachable =
  'could not connect to this hostname on port 80. Open the port in your firewall and check the A and AAAA records';
const wrongAnswer = 'received an invalid challenge response for this hostname. Check its public DNS records';
const wrongEmail = 'rejected the email address. To change it: skep https set --email ADDRESS';
const wrongName =
  'does not issue certificates for this hostname. Add your own certificate, or run: skep https set --internal-for DOMAIN';

/** Keyed by RFC 8555 error type. */
const refusals = new Map([
  ['connection', unreachable],
  ['incorrectResponse', wrongAnswer],
  ['dns', 'could not resolve this hostname. Check its public DNS records'],
  ['caa', 'is not allowed to issue certificates for this hostname. Update its CAA record'],
  ['rateLimited', 'is rate limiting requests. Skep will retry when the limit resets'],
  ['rejectedIdentifier', wrongName],
  ['unsupportedIdentifier', wrongName],
  ['invalidContact', wrongEmail],
  ['unsupportedContact', wrongEmail],
  [
    'externalAccountRequired',
    'requires external account binding, which Skep does not support. Use another CA: skep https set --directory URL',
  ],
  ['serverInternal', 'reported an internal error. Skep will retry'],
]);

export interface Refusal {
  readonly type: string;
  readonly detail?: string | undefined;
}

/** @param isOfProof whether the error is from a challenge. Otherwise `unauthorized` refers to the account */
export function refusalText({ type, detail }: Refusal, isOfProof: boolean): string {
  const code = type.slice(type.lastIndexOf(':') + 1);
  const text =
    refusals.get(code) ??
    (isOfProof && code === 'unauthorized' ? wrongAnswer : `rejected the request (${code})`);
  return `the CA ${text}${detail ? `. Details: ${detail.replace(/\s+/g, ' ').trim()}` : ''}`;
}
