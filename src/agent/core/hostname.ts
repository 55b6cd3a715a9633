/** An instance with data keeps its hostname. Other containers get their ID as the hostname, as usual in Docker. */

import type { AssignedLrp } from '../../api/cells/cell-protocol.ts';
import { dataPlaces } from '../../model/data-places.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { engineSockets, isWithin } from '../../model/host-mounts.ts';
import { hostnameSchema } from '../../model/hostname.ts';
import { allMounts } from '../../model/volume-use.ts';
import type { Container } from './container.ts';
import { textHash } from './text-hash.ts';

/** Tools that use the Docker socket find their own container by its hostname, so that must remain its ID. */
const mountsEngineSocket = (lrp: DesiredLrp): boolean =>
  allMounts(lrp).some(
    (mount) => mount.kind === 'host' && engineSockets.some((socket) => isWithin(socket, mount.source)),
  );

const isManaged = (lrp: DesiredLrp): boolean =>
  lrp.hostname === undefined && lrp.networkMode !== 'host' && !mountsEngineSocket(lrp);

/** Looks like a container ID. It needs no record, so it also survives a crash during the first start. */
export const defaultHostname = (guid: string, index: number): string =>
  textHash(`${guid}/${index}`).toString(16).padStart(12, '0').slice(-12);

/**
 * The hostname for the next container, or undefined to leave the choice to the definition or the engine.
 * @param local the name that this host has saved for data outside volumes
 */
export function stableHostname({ desired, actual, hostname }: AssignedLrp, local: string | undefined) {
  if (!isManaged(desired) || !dataPlaces(desired, actual).some(({ isWritten }) => isWritten))
    return undefined;
  return hostname?.name ?? local ?? defaultHostname(actual.guid, actual.index);
}

export const runningHostname = ({ desired }: AssignedLrp, { hostname }: Container): string | undefined =>
  isManaged(desired) ? hostnameSchema.safeParse(hostname).data : undefined;

/** The container's hostname, if the servers have yet to record it with the volumes. */
export function unrecordedHostname(
  assigned: AssignedLrp | undefined,
  container: Container,
): string | undefined {
  if (assigned?.hostname === undefined) return undefined;
  const running = runningHostname(assigned, container);
  const { name = running, isRecorded } = assigned.hostname;
  return isRecorded && name === running ? undefined : running;
}
