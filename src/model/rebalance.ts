/** The moves of a rebalance, stored as one record. The brain runs a few at a time. */
import { z } from 'zod';
import {
  type CellId,
  cellIdSchema,
  type InstanceGuid,
  instanceGuidSchema,
  type Millis,
  type ProcessGuid,
  processGuidSchema,
} from './ids.ts';

/** Keeps the record well below the store's write size limit. */
export const rebalanceMovesMax = 1_000;

const moveSchema = z.object({
  guid: processGuidSchema,
  index: z.number().int().min(0),
  /** The instance to move. The move is skipped if another instance has taken over the index. */
  instanceGuid: instanceGuidSchema,
  from: cellIdSchema,
  to: cellIdSchema,
});
export type RequestedMove = Readonly<z.infer<typeof moveSchema>>;

export const rebalanceSchema = z.object({
  v: z.literal(1),
  by: z.string(),
  at: z.number(),
  /** The number of moves originally requested. */
  asked: z.number().int(),
  /** Unfinished moves. */
  moves: z.array(moveSchema),
});
export type Rebalance = Readonly<z.infer<typeof rebalanceSchema>>;

export interface PlannedMove {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly from?: CellId | undefined;
  readonly to: CellId;
}

/**
 * Builds the record for planned moves. Each move identifies the current instance, so that none is moved twice.
 *
 * @param instanceOf returns the guid of the instance running at an index, if any
 */
export function requestRebalance(
  moves: readonly PlannedMove[],
  instanceOf: (guid: ProcessGuid, index: number) => InstanceGuid | undefined,
  { by, at }: { readonly by: string; readonly at: Millis },
): Rebalance {
  const requested = moves.flatMap(({ guid, index, from, to }): RequestedMove[] => {
    const instanceGuid = instanceOf(guid, index);
    return instanceGuid === undefined || from === undefined ? [] : [{ guid, index, instanceGuid, from, to }];
  });
  return { v: 1, by, at, asked: requested.length, moves: requested };
}
