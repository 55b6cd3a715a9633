/** An `AlertSender` whose receivers are in memory. test/contract/alerts compares it with the real one. */
import type { AlertMessage } from '../../../src/api/alerts/alert-message.ts';
import type { Clock } from '../../../src/base/clock.ts';
import {
  type AlertSender,
  type AlertTarget,
  SendError,
  sendDeadlineMs,
} from '../../../src/server/alerts/channels/sender.ts';

/** How the fake receiver responds to a message. */
export type Behaviour =
  | { readonly does: 'accept'; readonly afterMs?: number }
  | { readonly does: 'refuse'; readonly retryAfterMs?: number }
  /** With `takes`, the receiver gets the message but never responds. */
  | { readonly does: 'hang'; readonly takes?: boolean }
  | { readonly does: 'redirect' };

export interface Delivery {
  readonly target: AlertTarget;
  readonly message: AlertMessage;
  readonly at: number;
}

export class FakeSender implements AlertSender {
  /** Every call to `send`, including failed ones. */
  readonly attempts: Delivery[] = [];
  /** The messages that reached a receiver. */
  readonly delivered: Delivery[] = [];
  readonly #behaviours = new Map<string, Behaviour>();
  readonly #clock: Pick<Clock, 'now' | 'sleep'>;

  constructor(clock: Pick<Clock, 'now' | 'sleep'>) {
    this.#clock = clock;
  }

  /** Sets how a URL responds. By default it accepts everything immediately. */
  behave(url: string, behaviour: Behaviour): void {
    this.#behaviours.set(url, behaviour);
  }

  async send(target: AlertTarget, message: AlertMessage, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const delivery = { target, message, at: this.#clock.now() };
    this.attempts.push(delivery);
    const behaviour = this.#behaviours.get(target.url) ?? { does: 'accept' };
    if (behaviour.does === 'refuse') throw new SendError('the receiver refuses', behaviour.retryAfterMs);
    if (behaviour.does === 'redirect') throw new SendError('the endpoint returned a redirect');
    if (behaviour.does === 'accept' || behaviour.takes) this.delivered.push(delivery);
    const waitMs = behaviour.does === 'hang' ? sendDeadlineMs : (behaviour.afterMs ?? 0);
    if (waitMs > 0) await this.#clock.sleep(Math.min(waitMs, sendDeadlineMs), signal);
    if (waitMs >= sendDeadlineMs) throw new SendError(`no response within ${sendDeadlineMs / 1_000} s`);
  }
}
