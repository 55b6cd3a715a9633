/** The leader loop that prepares standby hosts and fails volumes over. A slow host delays only its own volumes. */

import { messageOf } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { volumeText } from '../../model/volume-use.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import { failoverGroupOf } from '../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { SpareHosts } from '../applications/verdict/spare-hosts.ts';
import type { ApiContext } from '../context.ts';
import { leaderLoop, type Term } from '../leader-loop.ts';
import { GroupMonitor } from './group-monitor.ts';
import { HomeProbes } from './home-probes.ts';
import type { Group } from './obstacles.ts';

const checksAtOnce = 64;
const retryMs = 2_000;

interface Entry {
  readonly monitor: GroupMonitor;
  readonly stop: AbortController;
  /** The state that the check depends on. A change triggers the next check early. */
  facts: string;
  dueAt: number;
}

export const failoverLoop = leaderLoop({
  name: 'failover',
  everyMs: 30_000,
  debounceMs: 200,
  maxDelayMs: 500,
  isNeeded: ({ volumes, applications }) => volumes.all.size + applications.size > 0,
  wakesOn: ({ volumes, cells }) => volumes.size > 0 || cells.size > 0,
  begin(context, term) {
    const monitors = new Monitors(context, term);
    const spares = new SpareHosts(context, term);
    return async () => context.clock.now() + Math.min(monitors.startDueChecks(), spares.startDueCheck());
  },
});

class Monitors {
  readonly #context: ApiContext;
  readonly #term: Term;
  readonly #probes: HomeProbes;
  readonly #entries = new Map<string, Entry>();
  readonly #busy = new Set<Entry>();

  constructor(context: ApiContext, term: Term) {
    this.#context = context;
    this.#term = term;
    this.#probes = new HomeProbes(context, term.call.signal);
  }

  /** Returns the time until the next check. */
  startDueChecks(): number {
    const { replica, clock } = this.#context;
    const groups = groupsOf(replica.state);
    for (const [id, { stop }] of this.#entries) {
      if (groups.has(id)) continue;
      stop.abort();
      this.#entries.delete(id);
    }

    let waitMs = Infinity;
    const all = [...groups].map(([id, group]) => ({ ...group, entry: this.#entryOf(id) }));
    for (const { volumes, home, entry } of all.sort((a, b) => a.entry.dueAt - b.entry.dueAt)) {
      if (this.#busy.has(entry) || this.#busy.size >= checksAtOnce) continue;

      const facts = factsOf(replica.state, volumes, home);
      const leftMs = facts === entry.facts ? entry.dueAt - clock.monotonic() : 0;
      entry.facts = facts;
      if (leftMs > 0) waitMs = Math.min(waitMs, leftMs);
      else void this.#check(entry, volumes, home);
    }
    return waitMs;
  }

  #entryOf(id: string): Entry {
    const known = this.#entries.get(id);
    if (known !== undefined) return known;

    const stop = new AbortController();
    const call = { ...this.#term.call, signal: AbortSignal.any([this.#term.call.signal, stop.signal]) };
    const entry = { monitor: new GroupMonitor(this.#context, call, this.#probes), stop, facts: '', dueAt: 0 };
    this.#entries.set(id, entry);
    return entry;
  }

  async #check(entry: Entry, group: Group, home: CellId): Promise<void> {
    const { clock, log } = this.#context;
    this.#busy.add(entry);

    const waitMs = await entry.monitor.check(group, home).catch((error: unknown) => {
      if (!this.#term.call.signal.aborted && !entry.stop.signal.aborted)
        log.warn('failover.check_failed', { volume: volumeText(group[0]), reason: messageOf(error) });
      return retryMs;
    });

    entry.dueAt = clock.monotonic() + waitMs;
    this.#busy.delete(entry);
    this.#term.wake();
  }
}

/** The groups that have a standby copy, by the ID of their first volume. */
function groupsOf(state: ClusterState): Map<string, { volumes: Group; home: CellId }> {
  const candidates = [...state.volumes.all.values()]
    .flatMap(({ value }) => (value.standby && value.isNew !== true ? value : []))
    .sort(
      (a, b) =>
        Number(!a.mirror) - Number(!b.mirror) ||
        Number(!a.failover) - Number(!b.failover) ||
        (a.id < b.id ? -1 : 1),
    );

  const groups = new Map<string, { volumes: Group; home: CellId }>();
  const seen = new Set<string>();
  for (const volume of candidates) {
    if (volume.home === undefined || seen.has(volume.id)) continue;

    const volumes = failoverGroupOf(state, volume);
    for (const { id } of volumes) seen.add(id);
    groups.set(volume.id, { volumes, home: volume.home });
  }
  return groups;
}

const factsOf = ({ cells, cellSpecs }: ClusterState, group: Group, home: CellId): string =>
  JSON.stringify([
    cells.size,
    cellSpecs.get(home)?.revision,
    group.map((volume) => {
      const copy = standbyCopyOf(volume);
      const host = copy && [cells.get(copy.cellId)?.value.bootId, cellSpecs.get(copy.cellId)?.revision];
      return [
        volume.epoch,
        volume.failover?.maxLossMs,
        volume.mirror?.term,
        volume.mirror?.followers.at(-1)?.id,
        copy?.id,
        host,
      ];
    }),
  ]);
