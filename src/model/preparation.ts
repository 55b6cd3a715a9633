/** When an old instance must stop before its replacement starts, a cell first fetches what the replacement needs. */
import { z } from 'zod';
import { cellIdSchema } from './ids.ts';

export const preparationSchema = z.object({
  cellId: cellIdSchema,
  /** Whether the host has responded. */
  isDone: z.boolean().optional(),
  /** Why the replacement could not start there. */
  failure: z.string().optional(),
});
export type Preparation = Readonly<z.infer<typeof preparationSchema>>;

export const isPrepared = (preparation: Preparation | undefined): boolean =>
  preparation?.isDone === true && preparation.failure === undefined;
