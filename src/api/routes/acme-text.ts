/** Says in plain words why a name cannot be proved, and why a CA refuses. */

/** What came back from port 80 of an address of the name. */
export interface Knock {
  readonly address: string;
  readonly answer: 'edge' | 'other' | 'none';
  /** Such as `status 404`. */
  readonly detail: string;
}

/**
 * Why the CA would not reach an edge host. A silent address beside a good one is no reason: this server may lack
 * IPv6, and CAs then try IPv4 too. But they believe a wrong answer.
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
    return `${host} has no address in the DNS. Add an A record that points to an edge host`;
  const { address, detail } = wrong;
  const record = `the ${address.includes(':') ? 'AAAA' : 'A'} record`;
  if (edges.includes(address))
    return `${host} points to the edge host at ${address}, but Skep does not answer on its port 80 (${detail}). Look at that host: skep doctor`;
  const found = `${record} of ${host} points to ${address}, where ${other ? 'another web server' : 'nobody'} answers on port 80 (${detail})`;
  if (isReached) return `${found}. Correct or delete this record`;
  return `${found}. Point it to an edge host. If it works from outside only: skep https set --nat-address ${address}`;
}

export const connectionWords = (code: string): string =>
  ({
    ECONNREFUSED: 'connection refused',
    ECONNRESET: 'connection reset',
    EHOSTUNREACH: 'no route to the host',
    ENETUNREACH: 'no route to the network',
    ENOTFOUND: 'unknown name',
    EAI_AGAIN: 'the name server does not answer',
  })[code] ?? code;

const unreachable =
  'could not reach port 80 of this name. Open it in the firewall, and check the A and AAAA records';
const wrongAnswer = 'got a wrong answer for this name. Check its records in the public DNS';
const wrongEmail = 'does not accept the e-mail address. Change it: skep https set --email ADDRESS';
const wrongName =
  'does not sign this name. Bring your own certificate, or type: skep https set --internal-for DOMAIN';

/** By the error types of RFC 8555. */
const refusals = new Map([
  ['connection', unreachable],
  ['incorrectResponse', wrongAnswer],
  ['dns', 'could not look up this name. Check its records in the public DNS'],
  ['caa', 'may not sign this name, because a CAA record forbids it. Change that record'],
  ['rateLimited', 'was asked too often. Skep waits as long as it demands'],
  ['rejectedIdentifier', wrongName],
  ['unsupportedIdentifier', wrongName],
  ['invalidContact', wrongEmail],
  ['unsupportedContact', wrongEmail],
  [
    'externalAccountRequired',
    'needs an external account, which Skep does not support. Choose another one: skep https set --directory URL',
  ],
  ['serverInternal', 'has a fault of its own. Skep tries again'],
]);

export interface Refusal {
  readonly type: string;
  readonly detail?: string | undefined;
}

/** @param isOfProof `unauthorized` is about the proof there, and about the account elsewhere */
export function refusalText({ type, detail }: Refusal, isOfProof: boolean): string {
  const code = type.slice(type.lastIndexOf(':') + 1);
  const text =
    refusals.get(code) ?? (isOfProof && code === 'unauthorized' ? wrongAnswer : `refuses (${code})`);
  return `the CA ${text}${detail ? `. It says: ${detail.replace(/\s+/g, ' ').trim()}` : ''}`;
}
