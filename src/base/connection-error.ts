/** Explains a failed connection to an operator: the address, the reason, and what to do. */
import { messageOf, SkepError } from './core/errors.ts';

const startHint =
  'start the agent: sudo systemctl start skep (without systemd: sudo skep agent). Or use another server: --server HOST:PORT';
const firstHint = 'to create a cluster or connect to an existing one: skep host add USER@HOST';

/**
 * Converts a connection error to a `SkepError`.
 * @param address the address to display: a path or `host:port`
 */
export function connectionError(error: unknown, address: string): SkepError {
  if (error instanceof SkepError) return error;
  const code = (error as { code?: unknown } | undefined)?.code;
  const details = { cause: error };
  switch (code) {
    case 'EACCES':
    case 'EPERM':
      return new SkepError('Unauthorized', `permission denied while connecting to ${address}`, {
        ...details,
        hint: "run the command with sudo, or join the skep group: 'sudo usermod -aG skep $USER', then log in again",
      });
    case 'ENOENT':
      return new SkepError('Unavailable', `cannot connect to the agent: there is no socket at ${address}`, {
        ...details,
        hint: startHint,
      });
    case 'ECONNREFUSED':
      return new SkepError('Unavailable', `cannot connect to ${address}: no server is running there`, {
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
        `cannot verify the certificate of ${address}: ${messageOf(error)}`,
        {
          ...details,
          hint: "another process may be listening there, or your context is for a different cluster. To check it, run 'skep ctx show'",
        },
      );
    case 'ECONNRESET':
    case 'EPROTO':
      return new SkepError('Unavailable', `the connection to ${address} failed: ${messageOf(error)}`, {
        ...details,
        hint: "to connect to a cluster that uses TLS, use a context ('skep ctx ls') or a server's local socket. For details, run 'journalctl -u skep' on that host",
      });
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return new SkepError('Unavailable', `cannot resolve ${address}`, {
        ...details,
        hint: 'check the hostname, or use an IP address',
      });
    default:
      return new SkepError('Unavailable', `the connection to ${address} failed: ${messageOf(error)}`, {
        ...details,
        hint: "check that the agent is running on that host with 'systemctl status skep', and view its logs with 'journalctl -u skep'",
      });
  }
}
