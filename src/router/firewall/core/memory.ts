/** What a host remembers for its firewall, so that it needs no server to let the others in. */
import { z } from 'zod';
import { type PeerList, peerSchema } from '../../../api/hosts/peer-routes.ts';

/** `epoch` is that of the last list that had it. */
const knownPeerSchema = peerSchema.extend({ epoch: z.number() });
type KnownPeer = z.infer<typeof knownPeerSchema>;

export const memorySchema = z.object({
  /** Absent: no server has named them yet. */
  peers: z.array(knownPeerSchema).optional(),
  routePorts: z.array(z.number().int().min(1).max(65_535)),
});
export type FirewallMemory = Readonly<z.infer<typeof memorySchema>>;

/**
 * Servers do not know the address of a cell that is away, so it keeps its last one. A restored store does not know the
 * hosts that joined after its backup, so they stay too. Otherwise neither could return.
 */
export function nextPeers(
  before: readonly KnownPeer[],
  { rows, epoch }: PeerList,
  hasMesh: boolean,
): KnownPeer[] {
  const last = new Map(hasMesh ? [] : before.map(({ name, address }) => [name, address]));
  const listed = rows.map(({ name, address }) => ({ name, address: address ?? last.get(name), epoch }));
  const unknown = before.filter((one) => one.epoch !== epoch && !rows.some(({ name }) => name === one.name));
  return [...listed, ...unknown].sort((a, b) => (a.name < b.name ? -1 : 1));
}
