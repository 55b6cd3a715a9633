/** A command that removes a server must not depend on that server, and the user's context must not either. */
import type { Status } from '../../api/status/status-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { createClient } from '../../client/client.ts';
import type { Cli } from '../cli.ts';
import { loadContext } from '../load-context.ts';
import { doorOf, doorsOf } from './core/facts.ts';

/** The addresses without those of the host. If it was among them, those of the other servers take its place. */
function without(addresses: readonly string[], servers: Status['servers'], own: readonly string[]): string[] {
  if (!addresses.some((address) => own.includes(address))) return [...addresses];
  const all = [...addresses, ...doorsOf(servers)];
  return [...new Set(all)].filter((address) => !own.includes(address));
}

/** The addresses at which this command reaches the host. */
export function addressesOf({ address }: Cli, status: Status, host: string): string[] {
  const isOnly = 'servers' in address && address.servers.length === 1 && status.server === host;
  const own = status.servers
    .filter(({ server }) => server === host)
    .flatMap((one) => [one.apiAddress, doorOf(one)]);
  return [...new Set(own), ...(isOnly ? address.servers : [])];
}

/** Throws when no other server can be asked. */
export async function viaOthers(cli: Cli, status: Status, host: string): Promise<Cli> {
  const { address, io, signal } = cli;
  if (!('servers' in address)) {
    if (status.server !== host) return cli;
    throw new SkepError(
      'InvalidRequest',
      `this command asks the server on ${host}, which would end halfway`,
      {
        hint: 'type it on another server, or use a context',
      },
    );
  }
  const servers = without(address.servers, status.servers, addressesOf(cli, status, host));
  if (servers.join() === address.servers.join()) return cli;
  const client = createClient({ servers, tls: address.tls, dial: io.dial, clock: io.clock });
  await client.call('version', {}, { signal });
  return { ...cli, client };
}

export function dropFromContext(
  { context, io }: Cli,
  servers: Status['servers'],
  own: readonly string[],
): void {
  if (context === undefined || io.contexts.read(context.name) === undefined) return;
  const kept = loadContext(io.contexts, context.name).context;
  const next = without(kept.servers, servers, own);
  if (next.length === 0 || next.join() === kept.servers.join()) return;
  io.contexts.write(context.name, `${JSON.stringify({ ...kept, servers: next }, null, 2)}\n`);
}
