/** The error for a container that cannot be created or started. Carries a structured cause along with the message. */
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

export function causeOf(error: unknown): KnownCause {
  return error instanceof StartError ? error.crashCause : { code: 'refused', said: messageOf(error) };
}

/** Returns a redacted copy of the error that is safe for records, logs and viewers. */
export function hiddenError(error: unknown, hide: Hide): StartError {
  const cause = causeOf(error);
  const { code = 'Internal', hint } = error instanceof SkepError ? error : {};
  const hidden = cause.said === undefined ? cause : { ...cause, said: hide(cause.said) };
  return new StartError(code, hide(messageOf(error)), hidden, { hint });
}
