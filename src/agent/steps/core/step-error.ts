/** Error types for failed steps. */
import { messageOf, SkepError } from '../../../base/core/errors.ts';

/** A step failure that a retry would not fix. The message is visible to all roles. */
export class StepError extends SkepError {
  constructor(message: string) {
    super('InvalidRequest', message);
  }
}

export const tooLarge = (what: string, maxBytes: number): StepError =>
  new StepError(`${what} more than the limit of ${Math.floor(maxBytes / 2 ** 20)} MiB`);

/** A failed request. `unsent` means nothing was sent, and `silent` means the peer timed out. */
export class HttpError extends StepError {
  readonly kind: 'unsent' | 'silent' | 'broken';

  constructor(kind: HttpError['kind'], message: string) {
    super(message);
    this.kind = kind;
  }
}

/** The container could not establish a connection. */
export class ConnectError extends HttpError {
  constructor(host: string, why: string) {
    super('unsent', `the container cannot connect to ${host}: ${why}`);
  }
}

/** Adds a hint about egress rules, because a blocked address looks like a server that is down. */
export const requestFailure = (error: unknown, { egress }: { readonly egress?: unknown }): string =>
  error instanceof ConnectError && egress !== undefined
    ? `${error.message} (its egress rules may be blocking the connection)`
    : messageOf(error);
