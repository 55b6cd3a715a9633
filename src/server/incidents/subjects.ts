/** The host, LRP, task or volume that a problem is about. */
import type { FoundProblem } from '../../api/status/problem.ts';
import { problemKinds } from '../../api/status/problem-codes.ts';
import type { ProcessGuid, TaskGuid } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeIdOf } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';

type Named = Pick<FoundProblem, 'code' | 'subject' | 'concerns'>;

/** Returns the first part of the subject, if it is one of these kinds. */
function ownerOf({ code, subject }: Named, ...kinds: string[]): string | undefined {
  const kind = problemKinds[code].subject?.split(':')[0] ?? '';
  return kinds.includes(kind) && !subject.startsWith('*:') ? subject.split(':')[0] : undefined;
}

export const hostOf = (one: Named): string | undefined => ownerOf(one, 'host', 'server');

export const lrpOf = (one: Named): ProcessGuid | undefined =>
  (one.concerns?.lrp ?? ownerOf(one, 'LRP')) as ProcessGuid | undefined;

export const taskOf = (one: Named): TaskGuid | undefined =>
  (one.concerns?.task ?? ownerOf(one, 'task')) as TaskGuid | undefined;

export function volumeIn(state: ClusterState, one: Named): Volume | undefined {
  const name = ownerOf(one, 'volume');
  return name === undefined ? undefined : volumeOf(state, volumeIdOf(name));
}

/** The LRPs behind a route, or behind the routes of a certificate. */
export function targetsOf({ edge }: ClusterState, { code, subject }: Named): ProcessGuid[] {
  const kind = problemKinds[code].subject;
  const routes =
    kind === 'certificate'
      ? [...edge.routes.values()].filter(({ value }) => value.host === subject)
      : kind === 'route'
        ? [edge.routes.get(subject)]
        : [];
  return routes.flatMap((route) => route?.value.targets.map(({ guid }) => guid) ?? []);
}

export function applicationsOf(state: ClusterState, one: Named): string[] {
  const [lrp, task] = [lrpOf(one), taskOf(one)];
  return [
    one.concerns?.application,
    task && state.tasks.get(task)?.value.domain,
    volumeIn(state, one)?.domain,
    ...[lrp, ...targetsOf(state, one)].map((guid) => guid && state.desired.get(guid)?.value.domain),
  ].filter((name) => name !== undefined);
}
