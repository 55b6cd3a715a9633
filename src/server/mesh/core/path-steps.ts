/** Describes the mesh paths to a set of hosts as steps for `skep why`. */
import type { MeshPath } from '../../../api/mesh/path-routes.ts';
import type { TraceStep } from '../../../api/networking/service-shapes.ts';
import { fewPaths, morePathsText, pathSeverity, pathText } from '../../../wording/mesh/path-text.ts';

/** @param from the hosts where connections originate */
export function pathSteps(
  all: readonly MeshPath[],
  from: ReadonlySet<string>,
  to: ReadonlySet<string>,
): TraceStep[] {
  const { shown, more } = fewPaths(
    all.filter(({ hosts: [a, b] }) => (from.has(a) && to.has(b)) || (from.has(b) && to.has(a))),
  );
  const steps = shown.map((path) => ({
    ok: pathSeverity(path) !== 'bad',
    text: `path ${pathText(path)}`,
    ...(path.fault && { hint: path.fault.hint }),
  }));
  return more === 0 ? steps : [...steps, { ok: true, text: morePathsText(more) }];
}
