/** Saved firewall state, which lets a host admit its peers without contacting a server. */
import { z } from 'zod';
import { type PeerList, peerSchema } from '../../../api/hosts/peer-routes.ts';

/** `epoch` comes from the last list that included the peer. */
const knownPeerSchema = peerSchema.extend({ epoch: z.number() });
type KnownPeer = z.infer<typeof knownPeerSchema>;

export const memorySchema = z.object({
  /** Undefined until a server has listed them. */
  peers: z.array(knownPeerSchema).optional(),
  routePorts: z.array(z.number().int().min(1).max(65_535)),
});
export type FirewallMemory = Readonly<z.infer<typeof memorySchema>>;

/**
 * Keeps the last address of an offline cell, which the servers do not know. Also keeps hosts that joined after a
 * restored store's backup. Otherwise neither could reconnect.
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
