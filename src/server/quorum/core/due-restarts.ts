/** etcd reads revoked certificates only at startup. Each server records which revocations it has applied. */
import { capabilities } from '../../../model/capabilities.ts';
import type { ClusterState } from '../../../store/core/state.ts';

export const revokedStoreSerials = ({ revoked }: ClusterState): string[] =>
  [...revoked.values()].flatMap(({ value }) => value.storeSerial ?? []);

/** False for older servers, which do not report this. */
export function isRestartDue(state: ClusterState, server: string): boolean {
  const { knows = [], settledSerials = [] } = state.servers.get(server)?.value ?? {};
  if (!knows.includes(capabilities.settledSerials.servers)) return false;
  return revokedStoreSerials(state).some((serial) => !settledSerials.includes(serial));
}
