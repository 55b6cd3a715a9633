/** How a call to the store fails. */
import { type ErrorCode, SkepError } from '../../base/core/errors.ts';

/**
 * What may be done about a failure. `refused`: it was certainly not carried out and may go to another member. `lost`:
 * it may have been carried out. `compacted`, `pageTooLarge`, `batchTooLarge`: ask in another way. `final`: do not try
 * again.
 */
export type FailureKind = 'refused' | 'lost' | 'compacted' | 'pageTooLarge' | 'batchTooLarge' | 'final';

/** A SkepError that also says what may be done about it. */
export class StoreFailure extends SkepError {
  readonly kind: FailureKind;

  constructor(
    kind: FailureKind,
    code: ErrorCode,
    message: string,
    details: { hint?: string; cause?: unknown } = {},
  ) {
    super(code, message, details);
    this.kind = kind;
  }
}
