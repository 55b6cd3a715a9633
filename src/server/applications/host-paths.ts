/** A bind mount is a different directory on each cell. Warns in the plan when that could hide or split data. */

import { isWithin, systemPath } from '../../model/host-mounts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { hostDirectoriesOf } from '../../store/core/volumes.ts';
import { listed } from '../../wording/applications/application-text.ts';
import { possibleCells } from '../mounts/data-places.ts';
import type { ServiceChange } from './compare-services.ts';

/** A running instance stays on its cell, so only a new instance chooses one. */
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
    const cells = isChosen
      ? [...new Set(sharing.flatMap(({ lrp }) => possibleCells(state, lrp)))].sort()
      : [];
    if (cells.length < 2) return [];
    const names = [...new Set(sharing.map(({ change }) => change.name))];
    const risk =
      names.length === 1
        ? 'may start without its data'
        : 'may start on different hosts or without their data';
    return `each host has its own ${path} (${listed(cells)}), so ${listed(names)} ${risk}. Use a volume, or specify the host: deploy: {placement: {constraints: [node.hostname == HOST]}}`;
  });
}
