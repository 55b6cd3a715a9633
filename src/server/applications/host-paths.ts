/** A path of the host is another directory on each cell. The plan says so where that can hide or split data. */
import { listed } from '../../api/applications/application-text.ts';
import { cellLabels } from '../../model/cell-labels.ts';
import { meets, parseConstraint } from '../../model/constraint.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { hostMountRefusal, isWithin, systemPath } from '../../model/host-mounts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { hostDirectoriesOf } from '../../store/core/volumes.ts';
import type { ServiceChange } from './compare-services.ts';

/** A cordoned cell counts too, because the data may lie there. */
function cellsFor(state: ClusterState, lrp: DesiredLrp): string[] {
  const constraints = (lrp.placement.constraints ?? []).flatMap((text) => parseConstraint(text) ?? []);
  const paths = hostDirectoriesOf(state, lrp);
  return [...state.cells.values()].flatMap(({ value: presence }) => {
    const labels = cellLabels(presence, state.cellSpecs.get(presence.cellId)?.value);
    const cell = { ...presence, labels, isServer: presence.serving?.is };
    const allows = paths.every((path) => hostMountRefusal(path, presence.hostMounts) === undefined);
    return allows && constraints.every((one) => meets(cell, one)) ? presence.cellId : [];
  });
}

/** An instance that runs stays on its cell. So only a start from nothing chooses one. */
const choosesCells = ({ before, next }: ServiceChange): boolean =>
  (next?.instances ?? 0) > (before?.placement.sticky ? before.instances : 0);

export function hostPathWarnings(state: ClusterState, services: readonly ServiceChange[]): string[] {
  const users = services.flatMap((change) => {
    const { next } = change;
    if (next === undefined || next.everyCell) return [];
    return hostDirectoriesOf(state, next).map((path) => ({ ...path, change, lrp: next }));
  });
  const written = users.filter(({ readOnly, source }) => !readOnly && !systemPath.test(source));
  return [...new Set(written.map(({ source }) => source))].flatMap((path) => {
    const sharing = users.filter(
      ({ source }) => !systemPath.test(source) && (isWithin(source, path) || isWithin(path, source)),
    );
    const isChosen = sharing.some(({ change, lrp }) =>
      lrp.placement.sticky ? choosesCells(change) : change.action !== 'keep',
    );
    const cells = isChosen ? [...new Set(sharing.flatMap(({ lrp }) => cellsFor(state, lrp)))].sort() : [];
    if (cells.length < 2) return [];
    const names = [...new Set(sharing.map(({ change }) => change.name))];
    const risk = names.length === 1 ? 'may start without its data' : 'may start apart, or without their data';
    return `each cell has its own ${path} (${listed(cells)}), so ${listed(names)} ${risk}. Use a volume, or name the cell: deploy: {placement: {constraints: [node.hostname == CELL]}}`;
  });
}
