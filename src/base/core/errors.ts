/**
 * Skep's errors, each with a stable code, an HTTP status, a CLI exit status and whether a retry can help. Adapters
 * translate external errors to these once. Codes match Diego's where it has one.
 */
export const errorCatalogue = {
  InvalidRequest: { status: 400, exit: 2, retryable: false },
  InvalidConfig: { status: 400, exit: 2, retryable: false },
  /** The caller has no certificate, or an invalid one. */
  Unauthenticated: { status: 401, exit: 8, retryable: false },
  Unauthorized: { status: 403, exit: 8, retryable: false },
  ResourceNotFound: { status: 404, exit: 3, retryable: false },
  ResourceExists: { status: 409, exit: 4, retryable: false },
  ResourceConflict: { status: 409, exit: 4, retryable: true },
  InvalidStateTransition: { status: 409, exit: 4, retryable: false },
  RunningOnDifferentCell: { status: 409, exit: 4, retryable: false },
  ActualLRPCannotBeClaimed: { status: 409, exit: 4, retryable: false },
  ActualLRPCannotBeStarted: { status: 409, exit: 4, retryable: false },
  ActualLRPCannotBeCrashed: { status: 409, exit: 4, retryable: false },
  ActualLRPCannotBeFailed: { status: 409, exit: 4, retryable: false },
  ActualLRPCannotBeRemoved: { status: 409, exit: 4, retryable: false },
  ActualLRPCannotBeUnclaimed: { status: 409, exit: 4, retryable: false },
  /** The instance exists but has no running container to access. */
  NotRunning: { status: 409, exit: 4, retryable: true },
  InsufficientResources: { status: 409, exit: 5, retryable: true },
  /** A write from a server that has lost leadership. */
  Fenced: { status: 409, exit: 4, retryable: false },
  Timeout: { status: 504, exit: 6, retryable: true },
  /** Quorum is lost, or a server, cell or engine is unreachable. */
  Unavailable: { status: 503, exit: 7, retryable: true },
  TooLarge: { status: 413, exit: 2, retryable: false },
  Busy: { status: 429, exit: 7, retryable: true },
  Cancelled: { status: 499, exit: 10, retryable: false },
  Internal: { status: 500, exit: 1, retryable: false },
} as const;

export type ErrorCode = keyof typeof errorCatalogue;

export interface ErrorDetails {
  /** Which field of the request or configuration was wrong. */
  readonly field?: string | undefined;
  /** A suggested fix. */
  readonly hint?: string | undefined;
  /** The field errors in the message, as structured data. */
  readonly violations?: readonly Violation[] | undefined;
  readonly cause?: unknown;
}

/** A field that breaks a rule. `field` is '' if the error is not about a single field. */
export interface Violation {
  readonly field: string;
  readonly message: string;
}

/** Formats violations for an error message. */
export const violationsText = (violations: readonly Violation[]): string =>
  violations.map(({ field, message }) => (field === '' ? message : `${field}: ${message}`)).join('; ');

/** The wire format of an error, sent as `{error: ErrorBody}`. */
export interface ErrorBody {
  readonly code: ErrorCode;
  readonly message: string;
  readonly field?: string | undefined;
  readonly hint?: string | undefined;
  readonly violations?: readonly Violation[] | undefined;
}

/** The one error class of Skep. */
export class SkepError extends Error {
  readonly code: ErrorCode;
  readonly field: string | undefined;
  readonly hint: string | undefined;
  readonly violations: readonly Violation[] | undefined;

  constructor(code: ErrorCode, message: string, details: ErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.name = 'SkepError';
    this.code = code;
    this.field = details.field;
    this.hint = details.hint;
    this.violations = details.violations;
  }

  get status(): number {
    return errorCatalogue[this.code].status;
  }

  get retryable(): boolean {
    return errorCatalogue[this.code].retryable;
  }

  toBody(): ErrorBody {
    return {
      code: this.code,
      message: this.message,
      ...(this.field === undefined ? {} : { field: this.field }),
      ...(this.hint === undefined ? {} : { hint: this.hint }),
      ...(this.violations === undefined ? {} : { violations: this.violations }),
    };
  }
}

export const isNotFound = (error: unknown): error is SkepError & { readonly code: 'ResourceNotFound' } =>
  error instanceof SkepError && error.code === 'ResourceNotFound';

/** A `catch` handler that turns `ResourceNotFound` into undefined. */
export function ignoreNotFound(error: unknown): undefined {
  if (!isNotFound(error)) throw error;
}

export const isNoAnswer = (error: unknown): boolean =>
  error instanceof SkepError && (error.code === 'Unavailable' || error.code === 'Timeout');

export const invalidRequest = (message: string, hint?: string): SkepError =>
  new SkepError('InvalidRequest', message, { hint });

export const invalidState = (message: string, hint?: string): SkepError =>
  new SkepError('InvalidStateTransition', message, { hint });

export function isErrorCode(code: unknown): code is ErrorCode {
  return typeof code === 'string' && Object.hasOwn(errorCatalogue, code);
}

/** Rebuilds an error from a response body. Unknown codes become `Internal` and keep their message. */
export function errorFromBody(body: unknown): SkepError {
  const error =
    (body as { error?: Partial<ErrorBody> } | undefined)?.error ?? (body as Partial<ErrorBody> | undefined);
  const code = isErrorCode(error?.code) ? error.code : 'Internal';
  const message =
    typeof error?.message === 'string' ? error.message : `unexpected response: ${JSON.stringify(body)}`;
  const violations = Array.isArray(error?.violations) ? error.violations : undefined;
  return new SkepError(code, message, { field: error?.field, hint: error?.hint, violations });
}

/** Returns the message of any thrown value. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Converts any thrown value to the wire format. Anything but a `SkepError` becomes `Internal`. */
export function errorBodyOf(error: unknown): ErrorBody {
  return error instanceof SkepError ? error.toBody() : { code: 'Internal', message: messageOf(error) };
}

/** Closes an exhaustive switch: a new member of the union does not compile. */
export function unreachable(value: never): never {
  throw new SkepError('Internal', `unexpected value: ${JSON.stringify(value)}`);
}

/** Returns undefined if the value is not an `Error`. */
export const stackOf = (error: unknown): string | undefined =>
  error instanceof Error ? error.stack : undefined;
