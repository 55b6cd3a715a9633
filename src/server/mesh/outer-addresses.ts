/** Addresses for reaching hosts and servers from outside the mesh. */
import { outerOf, splitPort, withPort } from '../../model/address.ts';
import type { ServerRecord } from '../../model/cell.ts';
import type { CellId } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';

/** The API address at the host's endpoint. Undefined if the host is behind NAT or there is no mesh. */
export function outerApiOf(
  { meshHosts }: ClusterState,
  { server, apiAddress }: Pick<ServerRecord, 'server' | 'apiAddress'>,
): string | undefined {
  const host = splitPort(meshHosts.get(server as CellId)?.value.endpoint ?? '')?.host;
  const port = splitPort(apiAddress)?.port;
  return host === undefined || port === undefined ? undefined : withPort(host, port);
}

/** Server addresses for contexts and joins. Servers behind NAT come last, with their local addresses. */
export function outerServers(state: ClusterState): string[] {
  const servers = [...state.servers.values()].map(({ value }) => value);
  if (state.meshHosts.size === 0) return servers.map(({ apiAddress }) => apiAddress).sort();
  const local = servers.flatMap((one) => {
    const cell = state.cells.get(one.server as CellId)?.value;
    const port = splitPort(one.apiAddress)?.port;
    if (outerApiOf(state, one) !== undefined) return [];
    return cell && port !== undefined ? withPort(outerOf(cell), port) : one.apiAddress;
  });
  return [...servers.flatMap((one) => outerApiOf(state, one) ?? []).sort(), ...local.sort()];
}
