/** etcd reads revoked certificates only at startup. Each server records which revocations it has applied. */
import type { ClusterState } from '../../../store/core/state.ts';

export const revokedStoreSerials = ({ revoked }: ClusterState): string[] =>
  [...revoked.values()].flatMap(({ value }) => value.storeSerial ?? []);

export function isRestartDue(state: ClusterState, server: string): boolean {
  const record = state.servers.get(server)?.value;
  if (record === undefined) return false;
  const { settledSerials = [] } = record;
  return revokedStoreSerials(state).some((serial) => !settledSerials.includes(serial));
}
