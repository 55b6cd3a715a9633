/** One message to a channel, before it gets the form of that channel. */
import type { Millis } from '../../model/ids.ts';
import type { Severity } from '../status/problem-codes.ts';

export interface AlertMessage {
  /** The same in each retry, so that a receiver can drop a message that it got twice. */
  readonly id: string;
  readonly state: 'firing' | 'resolved' | 'test';
  readonly cluster: string;
  /** The server that sends it. */
  readonly server: string;
  readonly at: Millis;
  readonly code: string;
  readonly subject?: string | undefined;
  readonly severity: Severity;
  /** Empty: it is about the cluster. */
  readonly applications: readonly string[];
  /** One line, without the state: the channel puts `Resolved` or the severity before it. */
  readonly title: string;
  /** The reason. */
  readonly text: string;
  /** The next command. */
  readonly hint?: string | undefined;
  /** What the cause has taken down. */
  readonly affected: readonly string[];
  readonly since?: Millis | undefined;
  /** The end of the log. Secrets are already masked. */
  readonly lastLines: readonly string[];
  /** How many other alerts were left out, because too many came at once. */
  readonly more?: number | undefined;
}
