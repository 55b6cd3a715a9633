/** Returns the IDs of the API requests that caused these assignments, for the cell's log. */
import type { Assignments } from '../../../api/cells/cell-protocol.ts';
import type { Millis } from '../../../model/ids.ts';
import type { Requests } from '../../../store/core/requests.ts';

export function requestsBehind(
  requests: Requests,
  { lrps, tasks, gone }: Pick<Assignments, 'lrps' | 'tasks' | 'gone'>,
  now: Millis,
): Pick<Assignments, 'requests'> {
  const named = (kind: 'lrp' | 'task', names: Iterable<string>) =>
    [...names].flatMap((name) => {
      const id = requests.of(kind, name, now);
      return id === undefined ? [] : [{ kind, name, id }];
    });
  const all = [
    ...named('lrp', new Set(lrps.map(({ actual }) => actual.guid))),
    ...named('task', [...tasks.map(({ guid }) => guid), ...gone]),
  ];
  return all.length === 0 ? {} : { requests: all };
}
