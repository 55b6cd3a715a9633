/** The port through which alerts leave the cluster. */
import type { AlertMessage } from '../../../api/alerts/alert-message.ts';
import type { ChannelKind } from '../../../api/alerts/channel-url.ts';

/** A message destination, validated by `parseChannelUrl`. Every field except `kind` may be secret. */
export interface AlertTarget {
  readonly kind: ChannelKind;
  readonly url: string;
  /** For webhooks: `whsec_` followed by 24 to 64 random bytes in base64. */
  readonly signingKey?: string | undefined;
  readonly to?: readonly string[] | undefined;
  readonly from?: string | undefined;
  /** A private CA in PEM format, trusted in addition to the public ones. */
  readonly ca?: string | undefined;
}

export interface AlertSender {
  /**
   * Tries once, for at most `sendDeadlineMs`. A heartbeat only calls its URL, and ignores the message.
   * Rejects with a `SendError`, or with the signal's reason.
   */
  send(target: AlertTarget, message: AlertMessage, signal: AbortSignal): Promise<void>;
}

export const sendDeadlineMs = 15_000;

/** A delivery failure. Its message is one short line without credentials, so it is safe to store and display. */
export class SendError extends Error {
  /** The retry delay requested by the receiver. */
  readonly retryAfterMs: number | undefined;

  constructor(message: string, retryAfterMs?: number) {
    super(message);
    this.name = 'SendError';
    this.retryAfterMs = retryAfterMs;
  }
}
