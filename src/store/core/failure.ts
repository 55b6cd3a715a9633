/** Errors from store calls. */
import { type ErrorCode, SkepError } from '../../base/core/errors.ts';

/**
 * How to handle a failure. `refused`: not applied, so it can be retried on another member. `lost`: may have been
 * applied. `compacted`, `pageTooLarge`, `batchTooLarge`: retry with a different request. `final`: do not retry.
 */
export type FailureKind = 'refused' | 'lost' | 'compacted' | 'pageTooLarge' | 'batchTooLarge' | 'final';

/** A SkepError that indicates whether and how to retry. */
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
