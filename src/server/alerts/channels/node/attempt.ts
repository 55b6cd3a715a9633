import type { AlertMessage } from '../../../../api/alerts/alert-message.ts';
import type { Login } from '../../../../api/alerts/channel-url.ts';
import type { AlertTarget } from '../sender.ts';

/** One delivery attempt, with the fields shared by HTTP and SMTP. */
export interface Attempt {
  readonly target: AlertTarget;
  readonly message: AlertMessage;
  readonly url: URL;
  readonly login: Login | undefined;
  /** The message ID, using only header-safe characters. */
  readonly id: string;
  /** Values to mask in error messages. */
  readonly secrets: readonly string[];
}
