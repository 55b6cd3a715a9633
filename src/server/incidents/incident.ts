/** One cause that is worth a message. */
import type { ProblemCode, restoredCode, Severity } from '../../api/status/problem-codes.ts';
import type { Millis } from '../../model/ids.ts';

export interface Incident {
  /** The same for as long as it lasts, also when its severity changes. */
  readonly key: string;
  readonly code: ProblemCode | typeof restoredCode;
  readonly subject?: string;
  readonly severity: Severity;
  /** Empty: it concerns the cluster. */
  readonly applications: string[];
  /** One line. */
  readonly title: string;
  /** The reason. */
  readonly text: string;
  /** The next command. */
  readonly hint?: string;
  /** What the cause has taken down. */
  readonly affected: string[];
  /** The keys that its effects would have alone. */
  readonly covers: string[];
  /** Those of them that are a service that is down, or a decision that waits. */
  readonly outages?: string[];
  readonly since?: Millis;
  /** How long it must last before it is sent. */
  readonly afterMs: number;
  /** It has no end that is worth a message, such as a rollback. */
  readonly isEvent: boolean;
  /** Whose log `lastLinesOf` reads. Without `which`: that of the LRP's worst instance. */
  readonly logOf?:
    | { readonly lrp: string; readonly which?: 'serving' | 'update' }
    | { readonly task: string };
}

export const incidentKey = (code: string, subject: string): string => `${code} ${subject}`.trim();

/**
 * A full disk may have been sent hours before it takes a service down. That must get a message too, so the incident
 * then has this after its key, and covers the one before.
 */
export const outageMark = ' outage';
