/** A section of a pane, which declares the data it needs and draws it. */

import type { Facts } from '../facts.ts';
import type { DrawContext, Want } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';

export interface Part {
  /** Parts that request the same data under the same ID share one feed. */
  readonly wants: readonly Want[];
  /** Returns how many rows it has drawn. */
  draw(canvas: Canvas, facts: Facts, context: DrawContext): number;
}
