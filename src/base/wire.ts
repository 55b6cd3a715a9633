/** Typed messages on a socket: text is JSON with a `kind`, and bytes pass as they are. It has no deadlines. */
import type { z } from 'zod';
import { errorBodyOf, errorFromBody } from './core/errors.ts';
import { readJson } from './core/read-json.ts';
import type { Socket } from './socket.ts';

/** Error factories, so that each protocol can use its own wording. */
export interface WireErrors {
  readonly lost: () => Error;
  readonly unexpected: () => Error;
}

/** The schema must allow `{ kind: 'error', error }`, which each end may send in place of any message. */
export class Wire<Message extends { readonly kind: string }> {
  readonly #socket: Socket;
  readonly #schema: z.ZodType<Message>;
  readonly #errors: WireErrors;
  readonly #messages: AsyncIterator<string | Uint8Array>;

  constructor(socket: Socket, schema: z.ZodType<Message>, errors: WireErrors) {
    this.#socket = socket;
    this.#schema = schema;
    this.#errors = errors;
    this.#messages = socket.messages[Symbol.asyncIterator]();
  }

  send(message: Message | Uint8Array): Promise<void> {
    return this.#socket.send(message instanceof Uint8Array ? message : JSON.stringify(message));
  }

  /** Makes `next` throw this error at the other end. */
  sendError(error: unknown): Promise<void> {
    return this.#socket.send(JSON.stringify({ kind: 'error', error: errorBodyOf(error) }));
  }

  /** Returns the next message. Throws the error of the other end. */
  async next(): Promise<Message | Uint8Array> {
    const next = await this.#messages.next();
    if (next.done === true) throw this.#errors.lost();
    if (typeof next.value !== 'string') return next.value;
    const message = readJson(this.#schema, next.value);
    if (message === undefined) throw this.#errors.unexpected();
    if (message.kind === 'error') throw errorFromBody(message);
    return message;
  }

  close(): void {
    this.#socket.close(1000, 'the stream has ended');
  }
}
