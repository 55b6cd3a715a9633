/** An alert message, before it is formatted for a channel. */
import type { Millis } from '../../model/ids.ts';
import type { Severity } from '../status/problem-codes.ts';

export interface AlertMessage {
  /** Stable across retries, so that receivers can drop duplicates. */
  readonly id: string;
  readonly state: 'firing' | 'resolved' | 'test';
  readonly cluster: string;
  /** The server that sends the alert. */
  readonly server: string;
  readonly at: Millis;
  readonly code: string;
  readonly subject?: string | undefined;
  readonly severity: Severity;
  /** Empty for cluster-wide alerts. */
  readonly applications: readonly string[];
  /** One line, without the state: the channel puts `Resolved` or the severity before it. */
  readonly title: string;
  /** The reason for the alert. */
  readonly text: string;
  /** The suggested command to run next. */
  readonly hint?: string | undefined;
  /** What else is down as a result. */
  readonly affected: readonly string[];
  readonly since?: Millis | undefined;
  /** The end of the log. Secrets are already masked. */
  readonly lastLines: readonly string[];
  /** The number of further alerts omitted from a burst. */
  readonly more?: number | undefined;
}
