/** Starts an agent's mesh. This precedes etcd and the cell, which use the mesh interface's address. */
import type { MeshList } from '../../api/mesh/mesh-list.ts';
import { SkepError } from '../../base/core/errors.ts';
import { wsDial } from '../../base/node/ws-socket.ts';
import { createClient } from '../../client/client.ts';
import type { AgentContext } from '../context.ts';
import { meshDevice } from './device.ts';
import { inMesh, serversIn } from './enter.ts';
import { MeshFiles } from './files.ts';
import { MeshKeeper } from './keeper.ts';

interface RunningMesh {
  readonly context: AgentContext;
  /** Resolves once the signal aborts. The interface is left up. */
  readonly done: Promise<void>;
}

/** Returns the context with this host's address in the mesh. Without a mesh it changes nothing. */
export async function startMesh(context: AgentContext, signal: AbortSignal): Promise<RunningMesh> {
  const { config, certificates: tls, clock } = context;
  if (config.mesh === undefined) return { context, done: Promise.resolve() };
  const files = new MeshFiles(config.dataDir);
  const place = files.place();
  if (place === undefined || tls === undefined)
    throw new SkepError('Internal', 'this host has no IP address in the mesh network');
  const keeper = new MeshKeeper({
    ...context,
    place,
    port: config.mesh.port,
    join: config.join,
    device: meshDevice(files.folder),
    clientOf: (address) => createClient({ servers: [address], tls, dial: wsDial, clock }),
    signal,
  });
  await keeper.begin();
  const onServers = (listener: (servers: readonly string[]) => void): void =>
    keeper.onList((list: MeshList) => listener(serversIn(list, config.name)));
  return {
    context: { ...context, config: inMesh(config), mesh: { range: place.range, onServers } },
    done: keeper.run(),
  };
}
