/** A root cause that warrants an alert. */
import type { ProblemCode, restoredCode, Severity } from '../../api/status/problem-codes.ts';
import type { Millis } from '../../model/ids.ts';

export interface Incident {
  /** Stable for the incident's lifetime, even if its severity changes. */
  readonly key: string;
  readonly code: ProblemCode | typeof restoredCode;
  readonly subject?: string;
  readonly severity: Severity;
  /** Empty for a cluster-wide incident. */
  readonly applications: string[];
  /** A one-line summary. */
  readonly title: string;
  /** The reason for the incident. */
  readonly text: string;
  /** The suggested next command. */
  readonly hint?: string;
  /** The resources affected by the incident. */
  readonly affected: string[];
  /** The keys that its effects would have as separate incidents. */
  readonly covers: string[];
  /** The covered keys that represent a service outage or a pending decision. */
  readonly outages?: string[];
  readonly since?: Millis;
  /** How long the incident must last before an alert is sent. */
  readonly afterMs: number;
  /** True for a one-off event, such as a rollback, which gets no resolution message. */
  readonly isEvent: boolean;
  /** The workload whose log `lastLinesOf` reads. Without `which`, uses the LRP's least healthy instance. */
  readonly logOf?:
    | { readonly lrp: string; readonly which?: 'serving' | 'update' }
    | { readonly task: string };
}

export const incidentKey = (code: string, subject: string): string => `${code} ${subject}`.trim();

/**
 * Appended to an incident's key once it causes an outage. A full disk may be reported hours before it takes a service
 * down, which needs a new alert that covers the earlier one.
 */
export const outageMark = ' outage';
