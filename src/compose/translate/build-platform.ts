/** Chooses the CPU architecture to build an image for. */
import { type ConstrainedCell, meets, parseConstraint } from '../../model/constraint.ts';
import type { PlacementRules } from '../../model/placement.ts';

export interface BuildCell extends ConstrainedCell {
  readonly requiredTags: readonly string[];
  readonly optionalTags: readonly string[];
}

export interface Architecture {
  /** As reported by cells: `x64` or `arm64`. Undefined if there are no cells. */
  readonly arch: string | undefined;
  /** Eligible cells have different architectures, so the service must be restricted to this one. */
  readonly isPinned: boolean;
}

/**
 * Returns the most common architecture among the cells eligible to run the service.
 * @param pinned the running service's architecture. It is kept, so that adding or removing a cell does not replace
 * instances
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

/** Converts an architecture to Docker's platform name. */
export const dockerPlatform = (arch: string): string => `linux/${arch === 'x64' ? 'amd64' : arch}`;
