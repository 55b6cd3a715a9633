/** Decides which incidents become alerts, when they resolve and which channels are notified. */
import { kindOfCode, restoredCode } from '../../../api/status/problem-codes.ts';
import { type Rng, randomName } from '../../../base/core/rng.ts';
import { andMore, clipped } from '../../../base/core/text.ts';
import {
  type Alert,
  type AlertChannel,
  type AlertFacts,
  type AlertState,
  alertFactsSchema,
} from '../../../model/alert.ts';
import type { Millis } from '../../../model/ids.ts';
import { wants } from './audience.ts';
import { calmMaxMs, calmMinMs, type History, type Observed, type Track } from './history.ts';

export interface Situation<T extends Observed = Observed> {
  readonly history: History<T>;
  readonly channels: readonly AlertChannel[];
  readonly isMuted: (alert: AlertFacts) => boolean;
  /** False while this server may lack the data to resolve alerts. */
  readonly mayResolve: boolean;
  /** Overrides the title when an alert ends without a recovery. */
  readonly endTitle?: (alert: AlertFacts) => string | undefined;
}

/**
 * Applies separately to errors, warnings, events and notices, so none crowds out the others. Further incidents wait for
 * a slot.
 */
export const firingMax = 100;
const overMax = 200;
/** How long a resolution stays queued for a failing channel. */
export const keptMs = 86_400_000;
const affectedMax = 5;
/** An alert that has reported this many outages is not resent for more. */
const outagesMax = 100;
/** Multiplies the quiet period needed to resolve an alert each time it recurs. */
export const calmGrowth = 5;

export const factsOf = (incident: Observed, since: Millis): AlertFacts =>
  alertFactsSchema.parse({ ...incident, since });

/**
 * Truncates an alert for storage, since all alerts share one record. Messages about ongoing incidents use the full
 * text.
 */
function shortened({ title, text, hint, affected, ...facts }: AlertFacts): AlertFacts {
  const rest = affected.length > affectedMax ? [andMore(affected.length - affectedMax).trim()] : [];
  return {
    ...facts,
    title: clipped(title, 200),
    text: clipped(text, 500),
    ...(hint !== undefined && { hint: clipped(hint, 300) }),
    affected: [...affected.slice(0, affectedMax).map((one) => clipped(one, 80)), ...rest],
  };
}

/**
 * The quiet period needed to resolve: three times the longest gap between recurrences, in whole minutes to reduce
 * writes.
 */
function calmOf({ any, error }: Track, beforeMs = calmMinMs): number {
  const wantedMs = Math.ceil((3 * Math.max(any.gapMs, error.gapMs)) / 60_000) * 60_000;
  return Math.min(calmMaxMs, Math.max(beforeMs, wantedMs));
}

/** Returns the incident once it has lasted long enough at its current severity. */
function lasting({ incident, any, error }: Track): Observed | undefined {
  if (incident === undefined) return undefined;
  const { isPresent, lastedMs = 0 } = incident.severity === 'error' ? error : any;
  return isPresent && lastedMs >= incident.afterMs ? incident : undefined;
}

/** Returns the incidents suppressed by a cause. They get a minute to clear after the cause ends. */
function coveredKeys(alerts: readonly Alert[], history: History): Set<string> {
  const firing = new Set(alerts.flatMap(({ key, isOver }) => (isOver ? [] : key)));
  return new Set(
    [...history].flatMap(([key, { incident, any }]) =>
      any.isPresent || (firing.has(key) && any.absentMs < calmMinMs)
        ? (incident?.covers.filter((other) => other !== key) ?? [])
        : [],
    ),
  );
}

/** Returns the outages that have their own alert, or that their cause's alert has reported or is about to. */
function namedOutages(alerts: readonly Alert[], { history, isMuted }: Situation): Set<string> {
  const firing = new Map(alerts.filter(({ isOver }) => !isOver).map((alert) => [alert.key, alert]));
  return new Set(
    [...history].flatMap(([key, { incident, any, seenAt }]) => {
      const alert = firing.get(key);
      const facts = alert ?? (incident && { ...incident, since: seenAt });
      if (facts === undefined || isMuted(facts)) return [];
      const outages = any.absentMs < calmMinMs ? (incident?.outages ?? []) : [];
      return alert ? [key, ...outages.filter((one) => alert.outages?.includes(one))] : outages;
    }),
  );
}

const union = (...lists: (readonly string[] | undefined)[]): string[] => [
  ...new Set(lists.flatMap((list) => list ?? [])),
];

function raised(incident: Observed, track: Track, rng: Rng, before?: Alert): Alert {
  const open = before?.isOver === false ? before : undefined;
  const outages = union(open?.outages, incident.outages).slice(0, outagesMax);
  return {
    ...shortened(factsOf(incident, open?.since ?? incident.since ?? track.seenAt)),
    applications: union(open?.applications, incident.applications),
    key: incident.key,
    id: randomName(rng, 20),
    isEvent: incident.isEvent,
    isOver: false,
    calmMs: calmOf(track, before?.isOver ? calmGrowth * before.calmMs : before?.calmMs),
    ...(outages.length > 0 && { outages }),
    // Every notified or pending channel gets the new message or the resolution.
    channels: Object.fromEntries(Object.keys(before?.channels ?? {}).map((id) => [id, 'due'])),
  };
}

interface Others {
  readonly covered: ReadonlySet<string>;
  readonly named: ReadonlySet<string>;
}

/** Returns the duration of each unreported outage. */
function newOutagesMs({ outages = [] }: Alert, { outageMs }: Track, { named }: Others): number[] {
  if (outages.length >= outagesMax) return [];
  return [...(outageMs ?? [])].flatMap(([key, ms]) => (outages.includes(key) || named.has(key) ? [] : ms));
}

/**
 * Advances an alert. Returns undefined if it ended before any channel was notified, so a recurrence is not treated as
 * flapping.
 */
function followed(
  alert: Alert,
  track: Track,
  situation: Situation,
  others: Others,
  rng: Rng,
): Alert | undefined {
  const incident = others.covered.has(alert.key) ? undefined : lasting(track);
  const newMs = newOutagesMs(alert, track, others);
  const isWorse =
    incident?.severity === 'error' &&
    (alert.severity === 'warning' || newMs.some((ms) => ms >= incident.afterMs)) &&
    !situation.isMuted(alert);
  if (incident !== undefined && (alert.isOver || isWorse)) return raised(incident, track, rng, alert);
  if (alert.isOver) return alert;
  const calmMs = calmOf(track, alert.calmMs);
  if (situation.mayResolve && track.any.absentMs >= calmMs)
    return Object.keys(alert.channels).length === 0 ? undefined : { ...alert, isOver: true };
  const isBetter = situation.mayResolve && track.any.isPresent && track.error.absentMs >= calmMs;
  // Add a new outage's application only when that outage is sent, or its channel would get two messages.
  const applications = union(alert.applications, newMs.length > 0 ? [] : track.incident?.applications);
  return { ...alert, calmMs, applications, severity: isBetter ? 'warning' : alert.severity };
}

type Step = Alert['channels'][string] | undefined;

function stepOf(alert: Alert, channel: AlertChannel, isMuted: boolean): Step {
  const step = alert.channels[channel.id];
  if (!alert.isOver && wants(channel, alert)) {
    return step === 'due' || step === 'sent' ? step : isMuted ? undefined : 'due';
  }
  if (step === undefined || (step === 'due' && isMuted)) return undefined;
  if (alert.isEvent) return step === 'due' ? step : undefined;
  // A channel that missed the alert gets only the resolution, which has the same details at lower priority.
  return 'ending';
}

function addressed(alert: Alert, { channels, isMuted }: Situation): Alert {
  const steps = channels.map((channel) => [channel.id, stepOf(alert, channel, isMuted(alert))] as const);
  return {
    ...alert,
    channels: Object.fromEntries(steps.flatMap(([id, step]) => (step ? [[id, step]] : []))),
  };
}

function isKept({ key, isOver, channels }: Alert, history: History): boolean {
  const absentMs = history.get(key)?.any.absentMs ?? 0;
  return !isOver || absentMs < (Object.keys(channels).length > 0 ? keptMs : calmMaxMs);
}

const groupOf = ({ code, isEvent, severity }: Alert | Observed) =>
  kindOfCode(code)?.isNotice ? 'notice' : isEvent ? 'event' : severity;

/**
 * Returns a function that claims a slot for one more alert, if available. The first alert with each code always fits: a
 * hundred failed callbacks last a day, and must not hide a full disk.
 */
export function roomBeside(alerts: readonly Alert[]): (one: Alert | Observed) => boolean {
  const room = { error: firingMax, warning: firingMax, event: firingMax, notice: firingMax };
  const codes = new Set<string>();
  const take = (one: Alert | Observed): boolean => {
    const code = `${groupOf(one)} ${one.code}`;
    const isFirst = !codes.has(code);
    codes.add(code);
    return room[groupOf(one)]-- > 0 || isFirst;
  };
  for (const alert of alerts) if (!alert.isOver) take(alert);
  return take;
}

/** Drops alerts restored from a backup. They may have been resolved since, and would suppress the next outage. */
function trusted(alerts: readonly Alert[], history: History): readonly Alert[] {
  const isJustRestored = [...history].some(
    ([key, track]) => lasting(track)?.code === restoredCode && !alerts.some((alert) => alert.key === key),
  );
  return isJustRestored ? alerts.filter(({ isEvent }) => isEvent) : alerts;
}

export function decide(state: AlertState, situation: Situation, rng: Rng): AlertState {
  const { history, channels } = situation;
  const before = trusted(state.alerts, history);
  const covered = coveredKeys(before, history);
  const others = { covered, named: namedOutages(before, situation) };
  const alerts = before.flatMap((alert) => {
    const track = history.get(alert.key);
    return track === undefined ? alert : (followed(alert, track, situation, others, rng) ?? []);
  });
  const known = new Set(alerts.map(({ key }) => key));
  const takeRoom = roomBeside(alerts);
  for (const [key, track] of history) {
    const incident = known.has(key) || covered.has(key) ? undefined : lasting(track);
    if (incident !== undefined && takeRoom(incident)) alerts.push(raised(incident, track, rng));
  }
  const kept = alerts.map((alert) => addressed(alert, situation)).filter((alert) => isKept(alert, history));
  const dropped = new Set(kept.filter(({ isOver }) => isOver).slice(0, -overMax));
  return {
    v: 1,
    alerts: kept.filter((alert) => !dropped.has(alert)),
    health: Object.fromEntries(
      Object.entries(state.health).filter(([id]) => channels.some((one) => one.id === id)),
    ),
  };
}
