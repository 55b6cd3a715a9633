/** etcd learns of a revoked certificate only when it starts. Each server notes in its record how far it is. */
import { capabilities } from '../../../model/capabilities.ts';
import type { ClusterState } from '../../../store/core/state.ts';

export const revokedStoreSerials = ({ revoked }: ClusterState): string[] =>
  [...revoked.values()].flatMap(({ value }) => value.storeSerial ?? []);

/** False for an older server, which does not say. */
export function isRestartDue(state: ClusterState, server: string): boolean {
  const { knows = [], settledSerials = [] } = state.servers.get(server)?.value ?? {};
  if (!knows.includes(capabilities.settledSerials.servers)) return false;
  return revokedStoreSerials(state).some((serial) => !settledSerials.includes(serial));
}
