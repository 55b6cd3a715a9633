/** Mesh admission rules and errors, used by both sides of a join. */
import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';
import { splitPort } from '../../model/address.ts';
import type { CellId } from '../../model/ids.ts';
import { type MeshHost, meshEndpointSchema, meshKeySchema } from '../../model/mesh.ts';
import { isHostAddress, nextAddress, routeInto } from '../../model/mesh-range.ts';
import { meshHostsMax } from './mesh-report.ts';

export const routesMax = 2_000;

export const meshJoinRequestSchema = z.strictObject({
  publicKey: meshKeySchema,
  endpoint: meshEndpointSchema.optional(),
  /** The ranges that the host routes already. */
  routes: z.array(z.string().max(18)).max(routesMax),
});
export type MeshJoinRequest = z.infer<typeof meshJoinRequestSchema>;

export const wayToMove =
  "create a new cluster with 'install.sh --mesh' and migrate your applications to it: docs/guides/firewalls.md";

export const noMesh = (): SkepError =>
  new SkepError('InvalidRequest', 'the mesh network cannot be enabled on an existing cluster', {
    field: 'mesh',
    hint: `remove --mesh, or ${wayToMove}`,
  });

/** Throws if the mesh range conflicts with one of the host's routes. */
export function checkRange(name: string, range: string, routes: readonly string[]): void {
  const route = routeInto(range, routes);
  if (route === undefined) return;
  throw new SkepError('InvalidConfig', `route ${route} on ${name} conflicts with the mesh range ${range}`, {
    field: 'mesh.range',
    hint: "remove that route ('ip route show table all'), or create the cluster with a different --mesh-range",
  });
}

/** Throws when another host has the key, the address or the endpoint. WireGuard would mix up the two. */
export function checkClaim(host: MeshHost, all: readonly MeshHost[]): void {
  const others = all.filter(({ name }) => name !== host.name);
  const refuse = (field: 'publicKey' | 'address' | 'endpoint', what: string, hint: string): void => {
    const other = others.find((one) => one[field] !== undefined && one[field] === host[field]);
    if (other === undefined) return;
    throw new SkepError('ResourceExists', `${host.name} has the same ${what} as ${other.name}`, {
      field: 'mesh',
      hint: `${hint}. If ${other.name} is permanently gone: skep cert revoke ${other.name}`,
    });
  };
  refuse(
    'publicKey',
    'WireGuard key',
    `one host was probably cloned from the other. On ${host.name}, delete pki/mesh.key from the data directory and restart the agent`,
  );
  refuse('endpoint', `endpoint ${host.endpoint}`, 'give each host its own address or port with --endpoint');
  refuse('address', `address ${host.address}`, `join ${host.name} to the cluster again`);
  const outer = splitPort(host.endpoint ?? '')?.host ?? '';
  if (routeInto(host.range, [outer]) !== undefined) {
    throw new SkepError('InvalidRequest', `endpoint ${outer} of ${host.name} is inside the mesh range`, {
      field: 'mesh.endpoint',
      hint: 'set --endpoint to an address that other hosts can reach without the mesh',
    });
  }
  if (isHostAddress(host.range, host.address)) return;
  throw new SkepError('InvalidRequest', `${host.address} is not a valid host address in ${host.range}`, {
    field: 'address',
    hint: `join ${host.name} to the cluster again`,
  });
}

/** Returns the record for a joining host, or throws if it is rejected. A host that retries keeps its address. */
export function admitToMesh(
  name: CellId,
  request: MeshJoinRequest,
  range: string,
  all: readonly MeshHost[],
): MeshHost {
  checkRange(name, range, request.routes);
  const taken = all.map(({ address }) => address);
  const free = all.length < meshHostsMax ? nextAddress(range, taken) : undefined;
  const address = all.find((one) => one.name === name)?.address ?? free;
  if (address === undefined) {
    throw new SkepError('InvalidRequest', `no free addresses left in the mesh range ${range}`, {
      hint: 'revoke the certificates of hosts that no longer exist: skep cert revoke NAME',
    });
  }
  const { publicKey, endpoint } = request;
  const host: MeshHost = { v: 1, name, publicKey, address, range, ...(endpoint && { endpoint }) };
  checkClaim(host, all);
  return host;
}
