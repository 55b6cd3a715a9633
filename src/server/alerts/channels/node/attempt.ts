import type { AlertMessage } from '../../../../api/alerts/alert-message.ts';
import type { Login } from '../../../../api/alerts/channel-url.ts';
import type { AlertTarget } from '../sender.ts';

/** One try to send, with what HTTP and SMTP both need. */
export interface Attempt {
  readonly target: AlertTarget;
  readonly message: AlertMessage;
  readonly url: URL;
  readonly login: Login | undefined;
  /** The id of the message, in characters that every header allows. */
  readonly id: string;
  /** What no error may show. */
  readonly secrets: readonly string[];
}
