/** A part of a pane. It says which data it needs, and draws the data that has come. */

import type { Facts } from '../facts.ts';
import type { DrawContext, Want } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';

export interface Part {
  /** Two parts that use the same id for the same data share the answer. */
  readonly wants: readonly Want[];
  /** Returns how many rows it has drawn. */
  draw(canvas: Canvas, facts: Facts, context: DrawContext): number;
}
