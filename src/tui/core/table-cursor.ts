/** The position in a list: the row of the cursor and the first visible row. */

import { grouped } from '../../base/core/text.ts';
import type { ActionId } from './actions/actions.ts';

export interface Viewport {
  /** Zero-based index of the cursor row. */
  readonly at: number;
  /** Index of the first visible row. */
  readonly top: number;
}

/** How many rows stay visible above and below the cursor, if there are any. */
const marginRows = 2;

/** Clamps the viewport so that the cursor is on a visible row, with no empty lines below the last row. */
export function settled({ at, top }: Viewport, count: number, visible: number): Viewport {
  const place = Math.max(0, Math.min(at, count - 1));
  const margin = Math.max(0, Math.min(marginRows, Math.floor((visible - 1) / 2)));
  const inSight = Math.min(Math.max(top, place - visible + 1 + margin), place - margin);
  return { at: place, top: Math.max(0, Math.min(inSight, count - visible)) };
}

/** Returns the position after a navigation action, or undefined for any other action. */
export function moved(
  action: ActionId,
  { at, top }: Viewport,
  count: number,
  visible: number,
): Viewport | undefined {
  const screen = Math.max(1, visible - 1);
  switch (action) {
    case 'up':
      return settled({ at: at - 1, top }, count, visible);
    case 'down':
      return settled({ at: at + 1, top }, count, visible);
    case 'pageUp':
      return settled({ at: at - screen, top: top - screen }, count, visible);
    case 'pageDown':
      return settled({ at: at + screen, top: top + screen }, count, visible);
    case 'top':
      return settled({ at: 0, top: 0 }, count, visible);
    case 'bottom':
      return settled({ at: count - 1, top: count - visible }, count, visible);
    default:
      return undefined;
  }
}

interface Seen {
  readonly top: number;
  /** The number of visible rows. */
  readonly visible: number;
  /** How many rows pass the filter. */
  readonly matched: number;
  readonly total: number;
}

/** `21-40 of 412`; with a filter `2 of 15`; '' when all rows are visible. */
export function positionText({ top, visible, matched, total }: Seen): string {
  if (matched > visible)
    return `${grouped(top + 1)}-${grouped(Math.min(matched, top + visible))} of ${grouped(matched)}`;
  return matched === total ? '' : `${grouped(matched)} of ${grouped(total)}`;
}
