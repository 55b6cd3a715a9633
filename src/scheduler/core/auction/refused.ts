/** Decides what to record for workloads that could not be placed. */
import type { Refusal } from '../../../model/actual-lrp.ts';
import type { LrpWork } from '../../../model/auction.ts';
import { defaults } from '../../../model/defaults.ts';
import { isHeldBack } from '../../../model/refusal-cause.ts';
import { isLrp, type Waiting } from './waiting.ts';

export interface Refused {
  readonly waiting: Waiting;
  readonly refusal: Refusal;
  /** Whether it differs from the stored placement error. */
  readonly news: boolean;
  /** Whether it uses up one of a task's attempts. */
  readonly counts: boolean;
}

export const definitionOf = ({ definition = 1 }: LrpWork): number => definition;

/**
 * Decides what to write for a refusal. A new message is written immediately, but new numbers wait for a sweep because
 * they change with every placement. Changes caused by the nearest cell's settings are also immediate, because the
 * operator will check right away.
 */
export function refusedItem(
  waiting: Waiting,
  refusal: Refusal,
  { sweep, counts }: { readonly sweep: boolean; readonly counts: boolean },
): Refused {
  const known = waiting.record.value.placementError;
  // An update needs to know that its new definition cannot be placed either.
  const isOther = isLrp(waiting) && definitionOf(waiting.work) !== (waiting.record.value.definition ?? 1);
  const news = isOther || known?.message !== refusal.message;
  const numbers = sweep
    ? JSON.stringify(known) !== JSON.stringify(refusal)
    : lacksOtherSettings(known, refusal);

  return {
    waiting,
    refusal: numbers || news || known === undefined ? refusal : known,
    news,
    counts: counts && !isLrp(waiting) && !isHeldBack(refusal.cause),
  };
}

function lacksOtherSettings(known: Refusal | undefined, { nearest, cause }: Refusal): boolean {
  if (cause?.code === 'no-room' || nearest?.missing !== undefined || known?.nearest?.missing !== undefined)
    return false;
  return nearest?.lacks !== known?.nearest?.lacks;
}

export function worthWriting({ waiting, refusal, news, counts }: Refused): boolean {
  return news || counts || refusal !== waiting.record.value.placementError;
}

export function isLastTry(waiting: Waiting): boolean {
  return !isLrp(waiting) && waiting.record.value.rejectionCount >= defaults.taskMaxRejections;
}
