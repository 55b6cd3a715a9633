/** A command that removes a server must not depend on that server, and the user's context must not either. */
import type { Status } from '../../api/status/status-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { createClient } from '../../client/client.ts';
import { type Context, contextText } from '../core/context.ts';
import { mayAsk } from '../parsing/flags.ts';
import type { Cli } from '../session/cli.ts';
import { loadContext } from '../session/load-context.ts';
import { tunnelOf } from '../ssh/tunnel.ts';
import { doorOf, doorsOf } from './core/facts.ts';
import { loginsOf } from './logins.ts';

/** Replaces the host's addresses, if present, with those of the other servers. */
function without(addresses: readonly string[], servers: Status['servers'], own: readonly string[]): string[] {
  if (!addresses.some((address) => own.includes(address))) return [...addresses];
  const all = [...addresses, ...doorsOf(servers)];
  return [...new Set(all)].filter((address) => !own.includes(address));
}

/** Returns a context that tunnels through the other servers instead of this host. */
function withoutLogin({ io }: Cli, context: Context, servers: Status['servers'], host: string): Context {
  if (context.ssh === undefined) return context;
  const known = loginsOf(io, context.clusterId);
  const isOther = (login: string): boolean => login !== known.get(host) && login.replace(/.*@/, '') !== host;
  if (context.ssh.every(isOther)) return context;
  const ofServers = servers.flatMap(({ server }) => known.get(server) ?? []);
  const ssh = [...new Set([...context.ssh, ...ofServers])].filter(isOther);
  if (ssh.length > 0) return { ...context, ssh };
  throw new SkepError('InvalidRequest', `this context can only reach the cluster through ${host}`, {
    hint: 'first add another SSH host: skep ctx set --ssh USER@HOST',
  });
}

/** The addresses at which this command reaches the host. */
export function addressesOf({ address }: Cli, status: Status, host: string): string[] {
  const isOnly = 'servers' in address && address.servers.length === 1 && status.server === host;
  const own = status.servers
    .filter(({ server }) => server === host)
    .flatMap((one) => [one.apiAddress, doorOf(one)]);
  return [...new Set(own), ...(isOnly ? address.servers : [])];
}

/** Returns a CLI that connects through the other servers. Throws if that is not possible. */
export async function viaOthers(cli: Cli, status: Status, host: string): Promise<Cli> {
  const { address, io, signal } = cli;
  if (!('servers' in address)) {
    if (status.server !== host) return cli;
    throw new SkepError(
      'InvalidRequest',
      `this command is connected to server ${host}, which would shut down before the command finishes`,
      {
        hint: 'run the command on another server, or use a context',
      },
    );
  }
  const servers = without(address.servers, status.servers, addressesOf(cli, status, host));
  const context = cli.context && withoutLogin(cli, cli.context.context, status.servers, host);
  const isSameWay = context === undefined || context === cli.context?.context;
  if (servers.join() === address.servers.join() && isSameWay) return cli;
  const tunnel = isSameWay ? address.tunnel : tunnelOf(io, context, { mayAsk: () => mayAsk(cli) });
  const client = createClient({ servers, tls: address.tls, tunnel, dial: io.dial, clock: io.clock });
  await client.call('version', {}, { signal });
  return { ...cli, client };
}

export function dropFromContext(cli: Cli, servers: Status['servers'], own: readonly string[]): void {
  const { context, io } = cli;
  if (context === undefined || io.contexts.read(context.name) === undefined) return;
  const kept = loadContext(io.contexts, context.name).context;
  const next = without(kept.servers, servers, own);
  const host = servers.find(({ apiAddress }) => own.includes(apiAddress))?.server ?? '';
  const changed = { ...withoutLogin(cli, kept, servers, host), servers: next };
  if (next.length > 0 && contextText(changed) !== contextText(kept))
    io.contexts.write(context.name, contextText(changed));
}
