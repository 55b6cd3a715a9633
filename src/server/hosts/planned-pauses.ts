/**
 * Tracks services paused by a requested reboot or volume move, so the resulting failures are not treated as incidents.
 */
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { usersOf } from '../../store/core/volumes.ts';
import { lrpsOf, mayNeed } from '../updates/at-risk.ts';

/** Matches how long `skep host reboot` waits for a host. */
const limitMs = 15 * 60_000;
/** Time for the paused services and their dependants to start again. */
const recoveryMs = 2 * 60_000;

/** Reads the state lazily and caches the result. */
export class PlannedPauses {
  readonly #state: ClusterState;
  readonly #now: Millis;
  #hosts: ReadonlyMap<string, Millis> | undefined;
  #paused: readonly { readonly lrp: DesiredLrp; readonly until: Millis }[] | undefined;

  constructor(state: ClusterState, now: Millis) {
    this.#state = state;
    this.#now = now;
  }

  get #reboots(): ReadonlyMap<string, Millis> {
    this.#hosts ??= rebootEnds(this.#state);
    return this.#hosts;
  }

  /** Hosts that are stopping their services for a reboot, or are rebooting. */
  get rebooting(): string[] {
    const isDrained = (host: string) => this.#state.cellSpecs.get(host as CellId)?.value.drain !== undefined;
    return [...this.#reboots].flatMap(([host, until]) => (this.#now < until && isDrained(host) ? host : []));
  }

  /** The time until which a pause explains this LRP's failures, or 0 if there was no recent pause. */
  until(guid: string): Millis {
    const state = this.#state;
    this.#paused ??= [...state.volumes.all.values()].flatMap(({ value: volume }) => {
      const until = Math.max(this.#reboots.get(volume.home ?? '') ?? 0, moveEnd(volume));
      if (this.#now > until + limitMs) return [];
      const users = usersOf(state, volume).filter(({ kind }) => kind === 'lrp');
      return lrpsOf(state, users).map((lrp) => ({ lrp, until }));
    });
    const [user] = lrpsOf(state, [{ guid }]);
    return Math.max(
      0,
      ...this.#paused.flatMap(({ lrp, until }) => (user && mayNeed(user, lrp) ? until : [])),
    );
  }
}

function moveEnd({ hold, job, ended }: Volume): Millis {
  const since = hold?.since ?? (job?.kind === 'move' ? job.switched?.awaySince : undefined);
  if (since !== undefined) return since + limitMs;
  return ended?.['move']?.outcome === 'done' ? ended['move'].at + recoveryMs : 0;
}

/** The drain is gone when the host is back, so the times come from the event log. */
function rebootEnds({ events, cellSpecs }: ClusterState): Map<string, Millis> {
  const ends = new Map<string, Millis>();
  for (const { type, subject, at } of events.values()) {
    const stops =
      type === 'cell.draining' && cellSpecs.get(subject as CellId)?.value.drain?.upkeep?.isStopping;
    if (stops || type === 'cell.rebooting') ends.set(subject, at + limitMs);
    else if (type === 'cell.undrained' && at < (ends.get(subject) ?? 0)) ends.set(subject, at + recoveryMs);
  }
  return ends;
}
