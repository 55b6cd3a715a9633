/** How steps fail. */
import { messageOf, SkepError } from '../../../base/core/errors.ts';

/** The step has failed, and another try would not help. Every role may read the message. */
export class StepError extends SkepError {
  constructor(message: string) {
    super('InvalidRequest', message);
  }
}

export const tooLarge = (what: string, maxBytes: number): StepError =>
  new StepError(`${what} more than the limit of ${Math.floor(maxBytes / 2 ** 20)} MiB`);

/** A request has failed. `unsent`: nothing of it has left. `silent`: the other side took too long. */
export class HttpError extends StepError {
  readonly kind: 'unsent' | 'silent' | 'broken';

  constructor(kind: HttpError['kind'], message: string) {
    super(message);
    this.kind = kind;
  }
}

/** The container has got no connection. */
export class ConnectError extends HttpError {
  constructor(host: string, why: string) {
    super('unsent', `the container cannot connect to ${host}: ${why}`);
  }
}

/** To a container, an address that its egress rules forbid looks like a server that is down. */
export const requestFailure = (error: unknown, { egress }: { readonly egress?: unknown }): string =>
  error instanceof ConnectError && egress !== undefined
    ? `${error.message} (its egress rules may be blocking the connection)`
    : messageOf(error);
