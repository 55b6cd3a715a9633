/**
 * Tracks how long each incident has been present or absent. It sums the intervals between polls, so clock jumps have no
 * effect. The history is in memory, so a new leader starts over.
 */
import type { Alert, AlertFacts } from '../../../model/alert.ts';
import type { Millis } from '../../../model/ids.ts';

/** The incident fields that alert decisions use. */
export interface Observed extends Omit<AlertFacts, 'since'> {
  readonly key: string;
  readonly covers: readonly string[];
  readonly outages?: readonly string[];
  readonly since?: Millis;
  readonly afterMs: number;
  readonly isEvent: boolean;
}

/** An incident is resolved after being absent this long. Shorter gaps do not reset its duration. */
export const calmMinMs = 60_000;
/** A recurrence after a longer gap is not considered flapping. */
export const calmMaxMs = 900_000;
/** Caps the time counted between two polls, since a longer interval went unobserved. */
const stepMaxMs = 15_000;
/** A new leader observes an existing incident for at least this long. */
const watchMinMs = 10_000;

export interface Span {
  readonly isPresent: boolean;
  /** Undefined if never observed. */
  readonly lastedMs: number | undefined;
  readonly absentMs: number;
  /** The longest gap between recurrences. */
  readonly gapMs: number;
}

export interface Track<T extends Observed = Observed> {
  /** The incident as last observed. */
  readonly incident: T | undefined;
  /** Wall clock time when tracking started. For display only. */
  readonly seenAt: Millis;
  readonly any: Span;
  readonly error: Span;
  /** How long each outage of the incident has lasted without a break. */
  readonly outageMs?: ReadonlyMap<string, number>;
}

export type History<T extends Observed = Observed> = ReadonlyMap<string, Track<T>>;

export interface Look<T extends Observed> {
  readonly incidents: readonly T[];
  readonly alerts: readonly Alert[];
  /** Whether an unlisted incident may still be ongoing. */
  readonly isUnknown: (key: string) => boolean;
  /** Time since the previous poll, or undefined for the first. */
  readonly stepMs: number | undefined;
  readonly now: Millis;
}

const unseen: Span = { isPresent: false, lastedMs: undefined, absentMs: 0, gapMs: 0 };

const held = (span: Span): Span => ({ ...span, isPresent: false, absentMs: 0 });

function nextSpan(span: Span, isPresent: boolean, stepMs: number, creditMs: number): Span {
  if (!isPresent) return { ...span, isPresent, absentMs: span.absentMs + stepMs };
  const { lastedMs, absentMs, gapMs } = span;
  if (lastedMs === undefined) return { isPresent, lastedMs: creditMs, absentMs: 0, gapMs };
  if (span.isPresent) return { ...span, lastedMs: lastedMs + stepMs };
  return {
    isPresent,
    lastedMs: absentMs < calmMinMs ? lastedMs : 0,
    absentMs: 0,
    gapMs: absentMs > calmMaxMs ? 0 : Math.max(gapMs, absentMs),
  };
}

/** Credits an incident's age on a leader's first poll, so frequent leader changes cannot suppress it. */
const creditOf = ({ since, afterMs }: Observed, now: Millis): number =>
  Math.max(0, Math.min(now - (since ?? now), afterMs - watchMinMs));

export function observe<T extends Observed>(before: History<T>, look: Look<T>): History<T> {
  const { now } = look;
  const stepMs = Math.min(look.stepMs ?? 0, stepMaxMs);
  const present = new Map(look.incidents.map((incident) => [incident.key, incident]));
  const alerts = new Map(look.alerts.map((alert) => [alert.key, alert]));
  const history = new Map<string, Track<T>>();
  for (const key of new Set([...present.keys(), ...alerts.keys(), ...before.keys()])) {
    const incident = present.get(key);
    const last: Track<T> = before.get(key) ?? { incident, seenAt: now, any: unseen, error: unseen };
    if (incident === undefined && alerts.get(key)?.isOver === false && look.isUnknown(key)) {
      history.set(key, { ...last, any: held(last.any), error: held(last.error) });
      continue;
    }
    const creditMs = incident !== undefined && look.stepMs === undefined ? creditOf(incident, now) : 0;
    // The time between two alerts is not a gap: two reboots during one repair are not flapping.
    const next = (span: Span, isPresent: boolean): Span => ({
      ...nextSpan(span, isPresent, stepMs, creditMs),
      ...(alerts.get(key)?.isOver && { gapMs: 0 }),
    });
    const any = next(last.any, incident !== undefined);
    const error = next(last.error, incident?.severity === 'error');
    const outageMs = new Map(
      incident?.outages?.map((one) => [one, (last.outageMs?.get(one) ?? -stepMs) + stepMs]),
    );
    const seenAt = incident !== undefined && last.any.absentMs >= calmMinMs ? now : last.seenAt;
    if (any.absentMs < calmMinMs || alerts.has(key))
      history.set(key, { incident: incident ?? last.incident, seenAt, any, error, outageMs });
  }
  return history;
}

/** Returns the incident if it is currently present. */
export function presentIn<T extends Observed>(history: History<T>, key: string): T | undefined {
  const track = history.get(key);
  return track?.any.isPresent ? track.incident : undefined;
}
