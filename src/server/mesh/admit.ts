/** Adds a joining host to the mesh. */

import type { JoinRequest } from '../../api/auth/auth-shapes.ts';
import { admitToMesh, noMesh } from '../../api/mesh/mesh-joining.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import type { MeshHost } from '../../model/mesh.ts';
import type { ApiContext } from '../context.ts';
import type { Unique } from '../write.ts';
import { meshHostsOf } from './reports.ts';

/** Serializes all writes that claim a key, address or endpoint. */
export const meshTurn: Unique = { unique: 'mesh' };

/**
 * Builds the host's mesh record from the replica. Returns undefined if the cluster has no mesh, and throws if the host
 * is rejected.
 */
export function placeInMesh(
  { mesh, replica, server }: ApiContext,
  { name, mesh: wish }: Pick<JoinRequest, 'name' | 'mesh'>,
): MeshHost | undefined {
  if (mesh === undefined) {
    if (wish === undefined) return undefined;
    throw noMesh();
  }
  if (wish === undefined) {
    throw new SkepError(
      'InvalidRequest',
      `this cluster uses a WireGuard mesh network, but ${name} is not configured for it`,
      {
        field: 'mesh',
        hint: 'run install.sh with --mesh, and add --endpoint ADDRESS if other hosts can reach this one',
      },
    );
  }
  // The first server writes its record shortly after it starts. Until then, its address looks free.
  if (!replica.state.meshHosts.has(server as CellId))
    throw new SkepError('Unavailable', `server ${server} has not registered in the mesh yet`);
  return admitToMesh(name, wish, mesh.range, meshHostsOf(replica.state));
}
