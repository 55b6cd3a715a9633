/** The status line for a cluster with no problems. */

import type { Survives } from '../../../api/status/plan-shapes.ts';
import { plural } from '../../../base/core/text.ts';

export interface CalmFacts {
  /** The number of LRPs that should be running. */
  readonly wanted: number;
  readonly known: number;
  readonly starting: number;
  /** LRPs that sleep until a request comes. */
  readonly asleep: number;
  /** Whether any instance has completed successfully. */
  readonly hasCompleted: boolean;
  readonly cells: number;
  readonly tasks: number;
  readonly survives: Survives | undefined;
}

export function calmTexts(facts: CalmFacts): string[] {
  const { wanted, known, starting, asleep, cells, survives } = facts;
  if (known === 0 && facts.tasks === 0)
    return [`${cells === 1 ? '1 host is ready' : `${cells} hosts are ready`}; no services yet`];
  if (wanted === 0 && asleep > 0) return [`${plural(known, 'service')}, ${asleep} asleep`];
  if (wanted === 0) return [known === 0 ? 'no services running' : `${plural(known, 'service')}, all stopped`];
  const state = facts.hasCompleted ? 'running or completed' : 'running';
  const run = wanted === 1 ? `1 service ${state}` : `all ${wanted} services ${state}`;
  const text =
    starting === 0
      ? run
      : `${wanted - starting} of ${plural(wanted, 'service')} running, ${starting} starting`;
  const hurting = survives && hurtText(survives);
  return hurting === undefined ? [text] : [text, hurting];
}

/** Describes the impact of a host failure, such as `losing host-e would stop search and metrics`. */
function hurtText({ cellCount, worstCells }: Survives): string | undefined {
  // With a single cell, this would state the obvious.
  if (cellCount < 2) return undefined;
  const [worst] = worstCells.toSorted((a, b) => (b.stopCount ?? 0) - (a.stopCount ?? 0));
  if (worst === undefined) return undefined;
  const { name, unplaced, stops = [], stopCount = 0 } = worst;
  if (stops.length === 0) return `losing ${name} would leave ${plural(unplaced, 'instance')} unschedulable`;
  const more = stopCount - stops.length;
  const names = more > 0 ? [...stops, `${more} more`] : stops;
  return `losing ${name} would stop ${names.length === 1 ? names[0] : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`}`;
}
