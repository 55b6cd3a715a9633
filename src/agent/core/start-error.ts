/** The error when a container cannot be created or started. It has the cause for programs beside the sentence. */
import { type ErrorCode, type ErrorDetails, messageOf, SkepError } from '../../base/core/errors.ts';
import type { KnownCause } from '../../model/crash-cause.ts';
import type { Hide } from './hide-secrets.ts';

export class StartError extends SkepError {
  readonly crashCause: KnownCause;

  constructor(code: ErrorCode, message: string, crashCause: KnownCause, details: ErrorDetails = {}) {
    super(code, message, details);
    this.crashCause = crashCause;
  }
}

export function causeOf(error: unknown, hide: Hide = (text) => text): KnownCause {
  const cause: KnownCause =
    error instanceof StartError ? error.crashCause : { code: 'refused', said: messageOf(error) };
  return cause.said === undefined ? cause : { ...cause, said: hide(cause.said) };
}
