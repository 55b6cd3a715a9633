/** Kept apart from the schema, so that listing hosts does not load zod. */
import type { CellSpec } from './cell-spec.ts';

/** Whether the host's volumes are being moved for a drain. */
export const isPreparingDrain = (spec: CellSpec | undefined): boolean =>
  spec?.pendingDrain !== undefined && spec.pendingDrain.failure === undefined;
