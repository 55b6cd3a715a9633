/** Assignments include directory grants, because only the host can resolve symlinks. */
import type { AssignmentItem } from '../../../api/cells/assignment-item.ts';
import type { DirectoryGrants } from '../../../api/volumes/volume-protocol.ts';
import type { ClusterState } from '../../../store/core/state.ts';

export function directoryGrantsFor(
  state: ClusterState,
  work: Iterable<AssignmentItem>,
): DirectoryGrants[] | undefined {
  if (state.grants.size === 0) return undefined;
  const domains = new Set(Array.from(work, (item) => ('lrp' in item ? item.lrp.desired : item.task).domain));
  const all = [...domains].flatMap((domain) => directoryGrantsOf(state, domain) ?? []);
  return all.length === 0 ? undefined : all;
}

export function directoryGrantsOf(state: ClusterState, domain: string): DirectoryGrants | undefined {
  const application = state.rehearsals.get(domain)?.value.application ?? domain;
  const { hostFolders: granted = [], revokedFolders: revoked = [] } =
    state.grants.get(application)?.value ?? {};
  return granted.length + revoked.length === 0 ? undefined : { domain, application, granted, revoked };
}
