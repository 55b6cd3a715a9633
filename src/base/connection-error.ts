/** Explains a failed connection to an operator: the address, the reason, and what to do. */
import { messageOf, SkepError } from './core/errors.ts';

const startHint =
  'start the agent there: sudo systemctl start skep (without systemd: sudo skep agent). Or ask another server: --server HOST:PORT';
const firstHint = 'to make a cluster, or to get a context for yours: skep host add USER@HOST';

/**
 * Translates the error of a socket that could not be opened, or that broke.
 * @param address the address as a person would write it: a path or `host:port`
 */
export function connectionError(error: unknown, address: string): SkepError {
  if (error instanceof SkepError) return error;
  const code = (error as { code?: unknown } | undefined)?.code;
  const details = { cause: error };
  switch (code) {
    case 'EACCES':
    case 'EPERM':
      return new SkepError('Unauthorized', `no permission to open ${address}`, {
        ...details,
        hint: 'run the command as root (sudo), or join the group skep: `sudo usermod -aG skep $USER`, then log in again',
      });
    case 'ENOENT':
      return new SkepError('Unavailable', `no agent answers: there is no socket at ${address}`, {
        ...details,
        hint: startHint,
      });
    case 'ECONNREFUSED':
      return new SkepError('Unavailable', `nobody answers at ${address}: no server runs there`, {
        ...details,
        // A machine without an agent and without a context ends up at this address.
        hint: address === '127.0.0.1:7400' ? `${firstHint}. On a host, ${startHint}` : startHint,
      });
    case 'ERR_TLS_CERT_ALTNAME_INVALID':
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'CERT_HAS_EXPIRED':
    case 'CERT_NOT_YET_VALID':
      return new SkepError(
        'Unauthenticated',
        `cannot trust the certificate of ${address}: ${messageOf(error)}`,
        {
          ...details,
          hint: 'another program may answer there, or your context belongs to another cluster: `skep ctx show`',
        },
      );
    case 'ECONNRESET':
    case 'EPROTO':
      return new SkepError('Unavailable', `the connection to ${address} failed: ${messageOf(error)}`, {
        ...details,
        hint: 'a cluster with TLS answers only with a context (`skep ctx ls`) or on its local socket; for details, type `journalctl -u skep` on that host',
      });
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return new SkepError('Unavailable', `cannot find the host of ${address}`, {
        ...details,
        hint: 'check the spelling of the address, or give an IP address',
      });
    default:
      return new SkepError('Unavailable', `the connection to ${address} failed: ${messageOf(error)}`, {
        ...details,
        hint: 'check on that host that the agent runs: `systemctl status skep`; its log: `journalctl -u skep`',
      });
  }
}
