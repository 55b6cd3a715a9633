/** Makes a host's restore points when they are due, expires them, and summarizes them for its presence. */

import { type PointPlan, type PointPlans, pointVolumesMax } from '../../../api/volumes/point-protocol.ts';
import type { AssignedVolumes } from '../../../api/volumes/volume-protocol.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import { type KeyedQueue, keyedQueue } from '../../../base/keyed-queue.ts';
import { type PointSummary, pointIdPrefix, pointLimits } from '../../../model/restore-point.ts';
import { isPointDue, restAfterPoint, seriesOf, spacingOf } from '../../../rules/restore-points.ts';
import type { CellContext } from '../../cell-context.ts';
import { PauseTooLong } from '../pauses.ts';
import { type Making, makePoint } from './make-point.ts';
import type { PointLabel } from './ports.ts';
import type { PointStore } from './store.ts';

const tidyEveryMs = 5_000;
/** How often the host asks the servers again for the same copies. */
const askEveryMs = 25_000;

type Cell = Pick<CellContext, 'clock' | 'rng' | 'log' | 'signal'> & {
  readonly config: Pick<CellContext['config'], 'cellId'>;
  readonly links: Pick<CellContext['links'], 'request'>;
  readonly volumes: Making['volumes'];
};

/** The last attempt to extend a series. */
interface Attempt {
  readonly application: string;
  /** The instant that it tried to keep. */
  readonly at: number;
  /** In monotonic time. */
  readonly endedAt: number;
  readonly restMs: number;
  readonly failure?: PointSummary['limit'];
  /** The files of a first point that a sync interrupted, which the next attempt continues. */
  readonly draftId?: string | undefined;
}

export class PointKeeper {
  readonly #cell: Cell;
  readonly #store: PointStore;
  readonly #onChange: () => void;
  readonly #chores: KeyedQueue<string>;
  /** By series. */
  readonly #attempts = new Map<string, Attempt>();
  #summaries: PointSummary[] | undefined;
  #tidiedAt = -Infinity;
  #asked = { about: '', at: -Infinity };

  /** @param onChange called when the summaries have changed */
  constructor(cell: Cell, store: PointStore, onChange: () => void) {
    this.#cell = cell;
    this.#store = store;
    this.#onChange = onChange;
    this.#chores = keyedQueue(2, (step, error) => {
      if (!cell.signal.aborted) cell.log.warn('volume.points_not_tended', { step, reason: messageOf(error) });
    });
  }

  /** Reads the disk only the first time. Servers ask for points only where a summary shows some. */
  async summaries(): Promise<PointSummary[]> {
    if (this.#summaries === undefined) await this.#summarize();
    return this.#summaries ?? [];
  }

  /** Starts any pending work in the background. */
  tend(assigned: AssignedVolumes): void {
    const now = this.#cell.clock.monotonic();
    if (now - this.#tidiedAt >= tidyEveryMs) {
      this.#tidiedAt = now;
      this.#chores.push('tidy', () => this.#tidy());
    }
    this.#chores.push('make', () => this.#makeDuePoints(assigned));
  }

  async #tidy(): Promise<void> {
    const now = this.#cell.clock.monotonic();
    for (const [series, { endedAt, restMs, draftId }] of this.#attempts) {
      if (now - endedAt < restMs + pointLimits.recentMs) continue;
      this.#attempts.delete(series);
      if (draftId !== undefined) this.#store.release(draftId);
    }

    await this.#store.tidy();
    await this.#summarize();
  }

  async #makeDuePoints(assigned: AssignedVolumes): Promise<void> {
    const { clock } = this.#cell;
    if (!this.#shouldAsk(assigned)) return;

    const answer = await this.#ask();
    await this.#store.dropVolumes(answer.removed);

    let { plans } = answer;
    for (const series of plans.map(seriesOf)) {
      const plan = plans.find((one) => seriesOf(one) === series);
      const points = await this.#store.list();
      if (plan === undefined || this.#mustWait(plan) || !isPointDue(points, plan, clock.now())) continue;

      await this.#attempt(plan, points, plans.length);
      await this.#summarize();
      // The remaining plans may be outdated by now.
      ({ plans } = await this.#ask());
    }
    await this.#summarize();
  }

  async #ask(): Promise<PointPlans> {
    const { links, signal } = this.#cell;
    const stored = (await this.#store.list()).flatMap(({ volumes }) => volumes.map(({ id }) => id));
    const points = { volumeIds: [...new Set(stored)].slice(0, pointVolumesMax) };
    const answer = await links.request('reportVolumes', { sizes: [], deleted: [], points }, { signal });
    return answer.points ?? { plans: [], removed: [] };
  }

  /** Asks after each sync, regularly while it has a mirrored database, and otherwise only to find removed volumes. */
  #shouldAsk({ records, discards }: AssignedVolumes): boolean {
    const { config, clock } = this.#cell;
    const copies = records.flatMap(({ sets }) => sets.filter(({ kind }) => kind === 'standby'));
    const hasPrimary = records.some(({ home, mirror }) => mirror !== undefined && home === config.cellId);
    if (copies.length === 0 && !hasPrimary && !this.#summaries?.length) return false;

    const about = [...copies, ...discards].map(({ id }) => id).join();
    const now = clock.monotonic();
    const everyMs = hasPrimary ? askEveryMs : pointLimits.everyMs;
    if (about === this.#asked.about && now - this.#asked.at < everyMs) return false;

    this.#asked = { about, at: now };
    return true;
  }

  #mustWait(plan: PointPlan): boolean {
    const last = this.#attempts.get(seriesOf(plan));
    if (last === undefined) return false;
    return last.at === plan.at || this.#cell.clock.monotonic() < last.endedAt + last.restMs;
  }

  async #attempt(plan: PointPlan, points: readonly PointLabel[], seriesCount: number): Promise<void> {
    const { volumes, clock, rng, log } = this.#cell;
    const [store, series, { application, at }] = [this.#store, seriesOf(plan), plan];
    const last = this.#attempts.get(series);
    const previous = points.findLast((point) =>
      point.volumes.some(({ id }) => plan.volumes.some((one) => one.id === id)),
    );
    const id = `${pointIdPrefix}${randomName(rng, 8)}`;
    const making = { volumes, store, clock, id, plan, baseId: previous?.id ?? last?.draftId };

    const startedAt = clock.monotonic();
    let [pausedMs, failure]: [number, Attempt['failure']] = [0, undefined];
    try {
      pausedMs = await store.writeDraft(id, (signal) => makePoint({ ...making, signal }));
      log.debug('volume.point_made', { application, point: id });
    } catch (error) {
      if (error instanceof PauseTooLong) pausedMs = error.pausedMs;
      failure = error instanceof SkepError && error.code === 'InsufficientResources' ? 'space' : 'failure';
      if (failure !== last?.failure)
        log.warn('volume.point_not_made', { application, reason: messageOf(error) });
    }

    const endedAt = clock.monotonic();
    const isFirstCopy = previous === undefined && plan.pauseLimitMs === undefined;
    const draftId = isFirstCopy && failure === 'failure' ? id : undefined;
    if (draftId === undefined) store.release(id);
    if (last?.draftId !== undefined) store.release(last.draftId);

    const restMs = restAfterPoint({ tookMs: endedAt - startedAt, pausedMs }, seriesCount);
    this.#attempts.set(series, { application, at, endedAt, restMs, failure, draftId });
  }

  async #summarize(): Promise<void> {
    const points = Map.groupBy(await this.#store.list(), ({ application }) => application);
    const attempts = Map.groupBy(this.#attempts.values(), ({ application }) => application);
    const names = [...new Set([...points.keys(), ...attempts.keys()])].sort();

    const summaries = names.flatMap((application) => {
      const own = attempts.get(application) ?? [];
      const restMs = Math.max(0, ...own.map((attempt) => attempt.restMs));
      const spacing = spacingOf(points.get(application) ?? [], restMs);
      const limit = own.find(({ failure }) => failure)?.failure ?? this.#limitOf(application, restMs);
      return points.has(application) || limit ? { application, ...spacing, ...(limit && { limit }) } : [];
    });

    const next = summaries.slice(0, pointLimits.summaries);
    const isChanged = JSON.stringify(next) !== JSON.stringify(this.#summaries ?? next);
    this.#summaries = next;
    if (isChanged) this.#onChange();
  }

  #limitOf(application: string, restMs: number): PointSummary['limit'] {
    const evictedAt = this.#store.evictedAt.get(application) ?? -Infinity;
    if (this.#cell.clock.monotonic() - evictedAt < pointLimits.recentMs) return 'space';
    return restMs > pointLimits.everyMs ? 'time' : undefined;
  }
}
