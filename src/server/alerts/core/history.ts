/**
 * How long each incident has lasted, or has been away. It adds up the time between looks and never reads the time of
 * day, so a clock that jumps changes nothing. It lives in memory: a new leader counts again.
 */
import type { Alert, AlertFacts } from '../../../model/alert.ts';
import type { Millis } from '../../../model/ids.ts';

/** What the decisions need of an incident. */
export interface Observed extends Omit<AlertFacts, 'since'> {
  readonly key: string;
  readonly covers: readonly string[];
  readonly outages?: readonly string[];
  readonly since?: Millis;
  readonly afterMs: number;
  readonly isEvent: boolean;
}

/** An incident is over when it has been away for so long. Shorter gaps do not start its count again. */
export const calmMinMs = 60_000;
/** What returns after a longer time does not flap. */
export const calmMaxMs = 900_000;
/** A longer time between two looks was not watched. */
const stepMaxMs = 15_000;
/** A new leader watches an old incident for at least so long. */
const watchMinMs = 10_000;

export interface Span {
  readonly isPresent: boolean;
  /** Undefined: nobody has seen it. */
  readonly lastedMs: number | undefined;
  readonly absentMs: number;
  /** The longest time for which it was away before it came back. */
  readonly gapMs: number;
}

export interface Track<T extends Observed = Observed> {
  /** As it was seen last. */
  readonly incident: T | undefined;
  /** The time of day when its count began. It is only shown. */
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
  /** Whether a key that is missing may still last. */
  readonly isUnknown: (key: string) => boolean;
  /** Since the look before. Undefined: this is the first one. */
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

/** Leaders that change often must not keep an incident from ever being sent. */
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
    // The time between two alerts is no gap: two reboots for one repair are no flapping.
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

/** The incident, while it is there. */
export function presentIn<T extends Observed>(history: History<T>, key: string): T | undefined {
  const track = history.get(key);
  return track?.any.isPresent ? track.incident : undefined;
}
