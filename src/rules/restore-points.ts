/** When a host makes a restore point, how long it keeps it, and what the cluster keeps for it. */
import { type PointSummary, pointLimits } from '../model/restore-point.ts';
import type { Volume } from '../model/volume.ts';

const { everyMs, recentMs, thinnedEveryMs, keptMs, timePercent, pausePercent } = pointLimits;

interface Dated {
  readonly at: number;
  readonly volumes: readonly { readonly id: string }[];
  readonly damage?: string | undefined;
}

/** Points of the same volumes form a series, which is paced and thinned on its own. */
export const seriesOf = ({ volumes }: Pick<Dated, 'volumes'>): string =>
  volumes
    .map(({ id }) => id)
    .sort()
    .join();

export const oldestFirst = <P extends Pick<Dated, 'at'>>(points: readonly P[]): P[] =>
  points.toSorted((a, b) => a.at - b.at);

const periodOf = (at: number, lengthMs: number): number => Math.floor(at / lengthMs);

/** Also true far in the future, where a point made with a wrong clock would otherwise stay. */
const isExpired = (at: number, now: number): boolean => Math.abs(now - at) > keptMs;

/** Uses periods of the clock, because a minimum gap would skip every other sync of a 4-minute interval. */
export function isPointDue(points: readonly Dated[], { at, volumes }: Dated, now: number): boolean {
  const covers = (point: Dated) => volumes.every(({ id }) => point.volumes.some((one) => one.id === id));
  const lengthMs = now - at > recentMs ? thinnedEveryMs : everyMs;
  const isTaken = points.some(
    (point) => periodOf(point.at, lengthMs) === periodOf(at, lengthMs) && covers(point),
  );
  return !isTaken && !isExpired(at, now);
}

/** The points to delete because of their age. Each hour keeps its first intact point. */
export function surplusPoints<P extends Dated>(points: readonly P[], now: number): P[] {
  const { expired = [], old = [] } = Object.groupBy(oldestFirst(points), ({ at }) => {
    if (isExpired(at, now)) return 'expired';
    return now - at > recentMs ? 'old' : 'recent';
  });

  const hours = Map.groupBy(old, (point) => `${seriesOf(point)} ${periodOf(point.at, thinnedEveryMs)}`);
  const thinned = [...hours.values()].flatMap((hour) => {
    const kept = hour.find(({ damage }) => damage === undefined) ?? hour[0];
    return hour.filter((point) => point !== kept);
  });
  return [...expired, ...thinned];
}

/** The points that a new one may push out, oldest first. It spares its predecessor and others' recent points. */
export function replaceablePoints<P extends Dated>(points: readonly P[], next: Dated): P[] {
  const sorted = oldestFirst(points);
  const isOwn = (point: P) => seriesOf(point) === seriesOf(next);
  const previous = sorted.findLast(isOwn);
  return sorted.filter((point) => point !== previous && (isOwn(point) || next.at - point.at > recentMs));
}

/**
 * How long a series waits after an attempt. Each series gets an equal share of the host's time, so a large application
 * does not slow down the points of a small one.
 */
export function restAfterPoint({ tookMs, pausedMs }: { tookMs: number; pausedMs: number }, series: number) {
  return Math.max(tookMs * ((100 / timePercent) * series - 1), pausedMs * (100 / pausePercent));
}

/** The spacing is measured over this time, which thinning does not reach. */
const spacingWindowMs = 3_600_000;

/** @param points one application's points on one host */
export function spacingOf(
  points: readonly Dated[],
  restMs: number,
): Omit<PointSummary, 'application' | 'limit'> {
  const intact = oldestFirst(points.filter(({ damage }) => damage === undefined));
  const [oldestAt, newestAt] = [intact[0]?.at, intact.at(-1)?.at];
  if (oldestAt === undefined || newestAt === undefined) return { count: 0 };

  const recent = intact.filter(({ at }) => newestAt - at <= spacingWindowMs);
  const gaps = [...Map.groupBy(intact, seriesOf).values()].flatMap((series) =>
    series.flatMap((point, place) =>
      recent.includes(point) && place > 0 ? point.at - (series[place - 1]?.at ?? 0) : [],
    ),
  );
  const longestMs = Math.max(everyMs, restMs, ...gaps);
  return { count: intact.length, oldestAt, newestAt, gapMs: Math.ceil(longestMs / 60_000) * 60_000 };
}

/**
 * The volumes with failover that a restore of the newest point would leave as they are, such as a mirrored database on
 * ext4. The application would then have data from two different times.
 * @param points newest first
 */
export function volumesMissingFrom(
  points: readonly Dated[],
  volumes: readonly Pick<Volume, 'id' | 'name' | 'failover' | 'isNew' | 'createdAt'>[],
): string[] {
  const covered = new Set(points.flatMap((point) => point.volumes.map(({ id }) => id)));
  const at = points[0]?.at ?? 0;
  return volumes.flatMap(({ id, name, failover, isNew, createdAt }) =>
    failover && !isNew && createdAt <= at && !covered.has(id) ? name : [],
  );
}

/** The most points that one series has. */
export const pointsMax = recentMs / everyMs + keptMs / thinnedEveryMs;

/**
 * The revisions or secret versions that a point may name: those that were replaced while points are kept. If there are
 * more of them than points, it returns those that were in use the longest.
 * @param versions newest first
 */
export function keptForPoints<V extends { readonly at: number }>(versions: readonly V[], now: number): V[] {
  return versions
    .map((version, place) => ({ version, until: versions[place - 1]?.at ?? now }))
    .filter(({ until }) => now - until <= keptMs)
    .sort((a, b) => b.until - b.version.at - (a.until - a.version.at))
    .slice(0, pointsMax)
    .map(({ version }) => version);
}
