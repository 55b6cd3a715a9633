/**
 * Checks that every container start and exit has a cause: a requested change, a cell that the test took down, or a
 * deliberate kill. Called by check.ts.
 */
import type { EngineEvent, Evidence, Kill, Loss, Write } from './evidence.ts';

/** A cell is lost only when its 6 s lease expires, so a shorter outage than this cannot explain a stop. */
const lossAfterMs = 3_000;
/** The time a returning cell has to stop the instances that were replaced. */
const afterReturnMs = 30_000;
/** A requested stop happens within this time. */
const stopWithinMs = 60_000;

export interface ContainersFound {
  readonly violations: readonly string[];
  readonly starts: number;
  readonly ends: number;
  /** The number of times that an index was started again, for any reason. */
  readonly restarts: number;
}

/** @param evidence its events must be in chronological order for each host */
export function causeless(evidence: Evidence): ContainersFound {
  const lrps = evidence.events.filter(({ kind }) => kind === 'lrp');
  const ordered = [...lrps].sort((a, b) => a.at - b.at);
  const byIndex = Map.groupBy(ordered, ({ guid, index }) => `${guid}/${index}`);
  const violations: string[] = [];
  let restarts = 0;
  for (const [name, events] of byIndex) {
    const judge = judgeOf(name, evidence);
    for (const event of events) {
      const found = judge(event);
      if (found !== undefined) violations.push(found);
    }
    restarts += Math.max(0, events.filter(({ action }) => action === 'start').length - 1);
  }
  const starts = lrps.filter(({ action }) => action === 'start').length;
  return { violations, starts, ends: lrps.length - starts, restarts };
}

/** Returns a function that checks one index's events in order, and returns a violation or undefined. */
function judgeOf(
  name: string,
  { writes, losses, kills }: Evidence,
): (event: EngineEvent) => string | undefined {
  const alive = new Map<string, EngineEvent>();
  let last: EngineEvent | undefined;
  const others = (at: number): EngineEvent[] =>
    [...alive.values()].filter((other) => !wentOff(losses, other, at));
  const start = (event: EngineEvent, when: string): string | undefined => {
    const beside = others(event.at).find((other) => !isLost(losses, other.host, event.at));
    alive.set(event.containerId, event);
    last = event;
    return beside && `${name} started on ${event.host} at ${when} while it runs on ${beside.host}`;
  };
  const end = (event: EngineEvent, when: string): string | undefined => {
    const wasKnown = alive.delete(event.containerId);
    const wasReplaced = last !== undefined && last.containerId !== event.containerId;
    if (!wasKnown || wasReplaced || wasKilled(kills, event) || isLost(losses, event.host, event.at))
      return undefined;
    // The original instance came back in time, so its replacement was stopped.
    if (others(event.at).some(({ host }) => isLost(losses, host, event.at))) return undefined;
    if (wasAskedFor(writes, event)) return undefined;
    return `${name} ended on ${event.host} at ${when} without a cause`;
  };
  return (event) => {
    const when = new Date(event.at).toISOString().slice(11, 23);
    return event.action === 'start' ? start(event, when) : end(event, when);
  };
}

const wentOff = (losses: readonly Loss[], container: EngineEvent, at: number): boolean =>
  losses.some(
    ({ host, from, offAt = -Infinity }) => host === container.host && container.at <= offAt && from <= at,
  );

const wasKilled = (kills: readonly Kill[], event: EngineEvent): boolean =>
  kills.some(({ containerId, at }) => containerId === event.containerId && at <= event.at + 100);

function isLost(losses: readonly Loss[], host: string, at: number): boolean {
  return losses.some(({ host: lost, from, to = Number.POSITIVE_INFINITY }) => {
    const wasLong = to - from >= lossAfterMs;
    return lost === host && wasLong && at >= from + lossAfterMs && at <= to + afterReturnMs;
  });
}

/** Whether a scale-down explains this exit. The request, answered or not, must be recent or still the latest. */
function wasAskedFor(writes: readonly Write[], { guid, index, at }: EngineEvent): boolean {
  const before = writes.filter(
    (write) =>
      write.guid === guid && write.kind === 'lrp' && write.outcome !== 'refused' && write.askedAt <= at,
  );
  return before.some(
    (write) =>
      (write.instances ?? 0) <= index && (write === before.at(-1) || at - write.askedAt <= stopWithinMs),
  );
}
