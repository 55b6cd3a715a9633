/** Assigns this host its mesh address when it creates, joins or restores a cluster. */
import { checkRange, type MeshJoinRequest, wayToMove } from '../../api/mesh/mesh-joining.ts';
import type { MeshList } from '../../api/mesh/mesh-list.ts';
import { SkepError } from '../../base/core/errors.ts';
import { splitPort, withPort } from '../../model/address.ts';
import type { MeshHost } from '../../model/mesh.ts';
import { endpointOf, nextAddress } from '../../model/mesh-range.ts';
import type { AgentConfig } from '../core/agent-config.ts';
import { PkiDirectory } from '../pki-files.ts';
import { otherServers, readServers, writeServers } from '../serving-file.ts';
import { interfaceText, type MeshPlace, peersText, rulesText } from './core/texts.ts';
import { hostRoutes, meshDevice } from './device.ts';
import { MeshFiles } from './files.ts';

export const ownEndpoint = ({ mesh }: AgentConfig): string | undefined =>
  mesh?.endpoint === undefined ? undefined : endpointOf(mesh.endpoint, mesh.port);

/** Assigns the first host its mesh address. Throws if the settings and the data directory disagree about the mesh. */
export async function prepareMesh(config: AgentConfig): Promise<void> {
  const { mesh, name, dataDir } = config;
  const files = new MeshFiles(dataDir);
  if (new PkiDirectory(dataDir).readHost() !== undefined) {
    if ((mesh === undefined) === (files.place() === undefined)) return;
    throw mesh === undefined ? meshStays(name) : noMeshLater(name);
  }
  if (mesh === undefined || config.join.length > 0) return;
  if (mesh.endpoint === undefined) {
    throw new SkepError(
      'InvalidConfig',
      'the first host in a mesh network requires a reachable address (endpoint)',
      {
        field: 'mesh.endpoint',
        hint: 'specify an address that other hosts can reach: install.sh --mesh --endpoint ADDRESS',
      },
    );
  }
  checkRange(name, mesh.range, await hostRoutes());
  const place = { address: nextAddress(mesh.range, []) ?? '', range: mesh.range };
  files.enter(place, { epoch: 0, revision: 0, hosts: [], servers: [] });
}

const noMeshLater = (name: string): SkepError =>
  new SkepError(
    'InvalidConfig',
    `${name} belongs to a cluster without a mesh network, and a mesh cannot be added later`,
    {
      field: 'mesh',
      hint: `remove "mesh" from the configuration, or ${wayToMove}`,
    },
  );

const meshStays = (name: string): SkepError =>
  new SkepError(
    'InvalidConfig',
    `${name} belongs to a cluster with a mesh network, but "mesh" is missing from its configuration`,
    {
      field: 'mesh',
      hint: 'add "mesh: {}" to the configuration, and set "endpoint" if other hosts can reach this one',
    },
  );

/** Builds the mesh part of a join request. Returns undefined if no mesh is configured. */
export async function meshJoinRequest(config: AgentConfig): Promise<MeshJoinRequest | undefined> {
  if (config.mesh === undefined) return undefined;
  const publicKey = new MeshFiles(config.dataDir).publicKey();
  return { publicKey, endpoint: ownEndpoint(config), routes: await hostRoutes() };
}

/** Saves the mesh details from a join response. */
export function joinedMesh({ name, dataDir }: AgentConfig, list: MeshList | undefined): void {
  const own = list?.hosts.find((host) => host.name === name);
  if (list === undefined || own === undefined)
    throw new SkepError('Unavailable', `${name} is missing from the server's list of mesh peers`);
  new MeshFiles(dataDir).enter(own, list);
  // A rejoining host has saved an external server address. Replace it, or the host would open two links to that server.
  if (readServers(dataDir).length > 0) writeServers(dataDir, serversIn(list, name));
}

/** Returns the settings with mesh addresses applied. Servers are reached through the tunnel, regardless of `join`. */
export function inMesh(config: AgentConfig): AgentConfig {
  const files = new MeshFiles(config.dataDir);
  const address = config.mesh && files.place()?.address;
  if (address === undefined) return config;
  const placed = { ...config, address };
  const listed = serversIn(files.memory().list, config.name);
  const servers = [...new Set([...listed, ...otherServers(placed)])];
  return config.join.length === 0 || servers.length === 0 ? placed : { ...placed, join: servers };
}

/** The API addresses of the other servers, inside the tunnel. */
export const serversIn = ({ hosts, servers }: MeshList, own: string): string[] =>
  servers.flatMap(({ name, port }) => {
    const host = hosts.find((one) => one.name === name);
    return host === undefined || name === own ? [] : [withPort(host.address, port)];
  });

/**
 * Returns candidate API addresses outside the tunnel, since any host with an endpoint may now be a server. Empty
 * without a mesh.
 */
export function outerApis({ dataDir, name, ports }: AgentConfig): string[] {
  const { hosts, servers } = new MeshFiles(dataDir).memory().list;
  return hosts.flatMap((host) => {
    const outer = host.name === name ? undefined : splitPort(host.endpoint ?? '')?.host;
    const port = servers.find((one) => one.name === host.name)?.port ?? ports.api;
    return outer === undefined ? [] : [withPort(outer, port)];
  });
}

/** Writes the interface settings for the mesh script, except the peers. Returns whether they changed. */
export async function describeInterface(config: AgentConfig, place: MeshPlace): Promise<boolean> {
  const files = new MeshFiles(config.dataDir);
  const hasRules = await files.put('rules.nft', rulesText(place.range));
  return (await files.put('interface', interfaceText(place, Object.values(config.ports)))) || hasRules;
}

/** Throws when a backup and the settings of this host disagree about the mesh. */
export function checkRestoredMesh({ mesh }: AgentConfig, hosts: readonly MeshHost[]): void {
  if ((mesh === undefined) === (hosts.length === 0)) return;
  const [has, hint] =
    mesh === undefined
      ? ['a mesh, but this host is not configured for one', 'with --mesh --endpoint ADDRESS']
      : ['no mesh, but this host is configured for one', 'without --mesh'];
  throw new SkepError('InvalidRequest', `the cluster in the backup has ${has}`, {
    field: 'mesh',
    hint: `restore the backup on a host that was installed ${hint}`,
  });
}

interface RestoredPlace {
  readonly address: string;
  /** Saves the address and brings up the interface. */
  enter(): Promise<void>;
}

/**
 * Chooses this host's address in a backup's mesh without changing anything. Returns undefined without a mesh. Backups
 * contain no WireGuard private keys, so a new machine registers its own at startup.
 * @param clusterId the backup's cluster ID
 */
export async function restoredPlace(
  config: AgentConfig,
  hosts: readonly MeshHost[],
  clusterId: string,
): Promise<RestoredPlace | undefined> {
  const { mesh, name, dataDir } = config;
  const range = hosts[0]?.range;
  if (mesh === undefined || range === undefined) return undefined;
  const files = new MeshFiles(dataDir);
  const own = new PkiDirectory(dataDir).readHost()?.clusterId === clusterId ? files.place() : undefined;
  if (own === undefined) checkRange(name, range, await hostRoutes());
  const taken = hosts.map((host) => host.address);
  const address = (own ?? hosts.find((host) => host.name === name))?.address ?? nextAddress(range, taken);
  if (address === undefined)
    throw new SkepError('InvalidRequest', `no free addresses left in the mesh range ${range}`);
  const place = own ?? { address, range };
  return {
    address,
    async enter() {
      if (own === undefined) {
        files.enter(place, { epoch: 0, revision: 0, hosts: [...hosts], servers: [] });
        await files.put('peers.conf', peersText(mesh.port, []));
      }
      files.publicKey();
      await describeInterface(config, place);
      await meshDevice(files.folder).raise();
    },
  };
}

/**
 * Returns the API's listen address. With a mesh it also listens outside the tunnel, for hosts that are joining or cut
 * off.
 */
export function apiHostOf(config: AgentConfig): string {
  if (config.mesh === undefined) return config.address;
  return ownEndpoint(config)?.startsWith('[') ? '::' : '0.0.0.0';
}
