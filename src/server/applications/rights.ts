/** Handles the cases where services cannot get the Docker defaults that their Compose file implies. */

import { type ApplicationSpec, withoutFailureActions } from '../../model/application.ts';
import type { CellPresence } from '../../model/cell.ts';
import { rawPackets } from '../../model/container-rights.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { outdatedMember } from '../../store/core/version-gate.ts';
import { listed } from '../../wording/applications/application-text.ts';
import type { ServiceChange } from './compare-services.ts';

/** The previous release ignores the key, so a file that has it must still deploy during the upgrade. */
export function withKnownFailureActions(state: ClusterState, spec: ApplicationSpec) {
  const isUsed = spec.services.some(({ update }) => update.onFailure !== undefined);
  const outdated = isUsed ? outdatedMember(state) : undefined;
  if (outdated === undefined) return { spec, warnings: [] };
  const warning = `update_config.failure_action is ignored until ${outdated.name} is upgraded`;
  return { spec: withoutFailureActions(spec), warnings: [warning] };
}

/** Considers all cells, because an instance may move later. Skips rootless cells, which run no instances. */
export function rightsWarnings(state: ClusterState, services: readonly ServiceChange[]): string[] {
  const starting = services.flatMap(({ name, action, next, update }) =>
    next?.dockerDefaults && !next.privileged && (action === 'create' || update) ? [{ name, lrp: next }] : [],
  );
  if (starting.length === 0) return [];
  const cellsThat = (is: (cell: CellPresence) => boolean): string[] =>
    [...state.cells.values()]
      .flatMap(({ value }) => (value.rootless === undefined && is(value) ? value.cellId : []))
      .sort();
  const isStrict = ({ allowed }: CellPresence): boolean => allowed?.allowDockerRights !== true;
  const strict = cellsThat(isStrict);
  const unbound = cellsThat((cell) => !isStrict(cell) && cell.bindsAddresses !== true);
  // A service that adds the capability explicitly is only placed on cells that grant it.
  const expecting = starting.filter(
    ({ lrp: { capAdd = [], capDrop = [] } }) =>
      ![...capAdd, ...capDrop].some((name) => name === rawPackets || name === 'ALL'),
  );
  const onHost = expecting.flatMap(({ name, lrp }) => (lrp.networkMode === 'host' ? name : []));
  const isRawMissed = unbound.length > 0 && expecting.some(({ lrp }) => lrp.networkMode === undefined);
  return [
    strict.length > 0 &&
      `on ${listed(strict)}, services run with restricted privileges, so sudo, ping and sshd may fail. To use Docker's default privileges, set cell.allowDockerRights to true in the agent configuration`,
    isRawMissed &&
      `NET_RAW is dropped on ${listed(unbound)}, where IP spoofing protection is inactive, so ping may fail. To see why: skep doctor`,
    onHost.length > 0 &&
      `NET_RAW is dropped for ${listed(onHost)} to prevent IP spoofing on the host network, so ping may fail. To enable it: cap_add: [NET_RAW]`,
  ].filter((text) => text !== false);
}
