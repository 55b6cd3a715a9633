/** For which CPU an image is built. */
import { type ConstrainedCell, meets, parseConstraint } from '../../model/constraint.ts';
import type { PlacementRules } from '../../model/placement.ts';

export interface BuildCell extends ConstrainedCell {
  readonly requiredTags: readonly string[];
  readonly optionalTags: readonly string[];
}

export interface Architecture {
  /** As cells name it: `x64`, `arm64`. Absent: there is no cell to ask. */
  readonly arch: string | undefined;
  /** Some cells that may run the service have another one, so the service must keep away from them. */
  readonly isPinned: boolean;
}

/**
 * The CPU of most cells that may run the service.
 * @param pinned what the running service is bound to. It stays, so that a cell that comes or goes replaces nothing
 */
export function architectureFor(
  { arch, tags, constraints = [] }: PlacementRules,
  cells: readonly BuildCell[],
  pinned: string | undefined,
): Architecture {
  if (arch !== undefined) return { arch, isPinned: false };
  const conditions = constraints.flatMap((text) => parseConstraint(text) ?? []);
  const fit = cells.filter(
    (cell) =>
      conditions.every((one) => meets(cell, one)) &&
      cell.requiredTags.every((tag) => tags.includes(tag)) &&
      tags.every((tag) => cell.requiredTags.includes(tag) || cell.optionalTags.includes(tag)),
  );
  const groups = Map.groupBy(fit.length > 0 ? fit : cells, (cell) => cell.arch);
  if (pinned !== undefined && groups.has(pinned)) return { arch: pinned, isPinned: true };
  const [most] = [...groups].sort(([a, one], [b, other]) => other.length - one.length || (a < b ? 1 : -1));
  return { arch: most?.[0], isPinned: groups.size > 1 };
}

/** As Docker names it. */
export const dockerPlatform = (arch: string): string => `linux/${arch === 'x64' ? 'amd64' : arch}`;
