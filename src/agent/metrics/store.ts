/** Writes and queries metrics rows, and enforces the retention period and disk budget. */
import {
  type CellHistory,
  type CellSeries,
  type HistoryAsk,
  type Point,
} from '../../api/metrics/history-shapes.ts';
import { inOrder, Steps, totalOf } from '../../api/metrics/points.ts';
import { atText } from '../../api/moments.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { blockBytes, budgetOf, type DayUse, removals } from './core/retention.ts';
import {
  dayMs,
  dayOf,
  decodeRows,
  encodeRow,
  nameOf,
  pathOf,
  type Row,
  rowBytes,
  startOf,
} from './core/rows.ts';
import type { MetricFiles } from './files.ts';

/** Maximum rows buffered while the disk is full or hung. Beyond this, the oldest are dropped. */
export const waitingMax = 5_000;
/** Disk usage is checked hourly, and after this many new series. */
const pruneAfter = { writes: 60, series: 250 } as const;
/** Empty marker file for a day whose short series were deleted. */
const trimmedFile = 'trimmed';

const fileOf = ({ kind, name, point }: Row): string => `${dayOf(point.at)} ${pathOf(kind, name)}`;

/**
 * Whether a series belongs to `whole`: `web/0` belongs to `web`, `web/0:proxy` to both, and runs of the schedule `dump`
 * to `dump-*`.
 */
const isPartOf = (name: string, whole: string): boolean =>
  name.startsWith(`${whole}/`) ||
  name.startsWith(`${whole}:`) ||
  name.replace(/-\d{8}-\d{6}(-\d+)?$/, '-*') === whole;

export class MetricStore {
  readonly #files: MetricFiles;
  readonly #log: Log;
  readonly #signal: AbortSignal;
  #waiting: Row[] = [];
  #writing: Promise<void> | undefined;
  /** Why the last write failed. */
  #failure: string | undefined;
  #dropped: { readonly from: number; readonly to: number } | undefined;
  /** The files of the last minute. */
  #current: ReadonlySet<string> = new Set();
  #since: { writes: number; series: number } = { ...pruneAfter };
  /** Cached disk usage of the days that have had no writes since they were measured. */
  readonly #uses = new Map<string, DayUse>();

  constructor(files: MetricFiles, log: Log, signal: AbortSignal) {
    this.#files = files;
    this.#log = log;
    this.#signal = signal;
  }

  /** Stores one minute's rows. Never rejects. */
  write(rows: readonly Row[], now: number): Promise<void> {
    const files = new Set(rows.map(fileOf));
    this.#since.writes += 1;
    this.#since.series += [...files].filter((file) => !this.#current.has(file)).length;
    this.#current = files;
    this.#waiting = [...this.#waiting, ...rows];
    const excess = this.#waiting.length - Math.max(waitingMax, rows.length);
    for (const { point } of this.#waiting.splice(0, excess))
      this.#dropped = { from: this.#dropped?.from ?? point.at, to: point.at };
    this.#writing ??= this.#work(now).finally(() => {
      this.#writing = undefined;
    });
    return this.#writing;
  }

  /** @param unfinished the rows of the current minute */
  async read(
    ask: HistoryAsk,
    unfinished: readonly Row[],
    signal: AbortSignal,
  ): Promise<Omit<CellHistory, 'now'>> {
    const isMeant = (name: string): boolean =>
      ask.name === undefined || name === ask.name || (ask.of === 'instance' && isPartOf(name, ask.name));
    const { daysOf, gaps } = await this.#find(ask, isMeant);
    const inMemory = Map.groupBy(
      [...this.#waiting, ...unfinished].filter(({ kind, name }) => kind === ask.of && isMeant(name)),
      ({ name }) => name,
    );
    let found: (CellSeries & { readonly total: Point })[] = [];
    let count = 0;
    const best = () => found.sort(inOrder(ask.sort)).slice(0, ask.limit);
    for (const name of new Set([...daysOf.keys(), ...inMemory.keys()])) {
      const steps = new Steps(ask);
      // A row may be flushed during this read, and must not be counted twice.
      const unwritten = new Map(inMemory.get(name)?.map(({ point }) => [point.at, point]));
      for (const day of daysOf.get(name) ?? []) {
        signal.throwIfAborted();
        const io = ask.of === 'host' ? await this.#readIo(day, name) : undefined;
        decodeRows(ask.of, await this.#files.read(day, pathOf(ask.of, name)), (point) => {
          if (!unwritten.has(point.at)) steps.add(Object.assign(point, io?.get(point.at)));
        });
      }
      for (const point of unwritten.values()) steps.add(point);
      const points = steps.points();
      if (points.length === 0) continue;
      count += 1;
      found.push({ name, points, total: totalOf(points) });
      if (found.length >= 2 * ask.limit) found = best();
    }
    const series = best().map(({ name, points }) => ({ name, points }));
    return { series, more: count - series.length, gaps: [...gaps, ...this.#writeGaps(ask)] };
  }

  async #readIo(day: string, host: string): Promise<Map<number, Point>> {
    const byMinute = new Map<number, Point>();
    decodeRows('io', await this.#files.read(day, pathOf('io', host)), (point) =>
      byMinute.set(point.at, point),
    );
    return byMinute;
  }

  /** The days that have a file, by series. */
  async #find({ of, since, until }: HistoryAsk, isMeant: (name: string) => boolean) {
    const all = await this.#days();
    const daysOf = new Map<string, string[]>();
    const trimmed: string[] = [];
    for (const day of all.filter((one) => startOf(one) < until && startOf(one) + dayMs > since)) {
      for (const path of await this.#files.list(day)) {
        if (path === trimmedFile && of === 'instance') trimmed.push(day);
        const name = nameOf(of, path);
        if (name !== undefined && isMeant(name)) daysOf.set(name, [...(daysOf.get(name) ?? []), day]);
      }
    }
    const gaps: string[] = [];
    if (all[0] !== undefined && startOf(all[0]) >= until)
      gaps.push(`the host has no metrics from before ${all[0]}`);
    if (trimmed.length > 0)
      gaps.push(
        `the host deleted the metrics of short-lived tasks and instances up to ${trimmed.at(-1)} to save space`,
      );
    return { daysOf, gaps };
  }

  #writeGaps({ since, until }: HistoryAsk): string[] {
    const dropped = this.#dropped;
    const isHit = dropped !== undefined && dropped.from < until && dropped.to >= since;
    return [
      ...(this.#failure === undefined
        ? []
        : [`the host cannot write metrics (${this.#failure}), and is keeping the latest samples in memory`]),
      ...(isHit
        ? [
            `the host could not write some metrics: the first failure was ${atText(dropped.from)}, and the last ${atText(dropped.to)}`,
          ]
        : []),
    ];
  }

  async #days(): Promise<string[]> {
    return (await this.#files.days()).filter((day) => !Number.isNaN(startOf(day))).sort();
  }

  async #work(now: number): Promise<void> {
    await this.#flush();
    if (this.#since.writes < pruneAfter.writes && this.#since.series < pruneAfter.series) return;
    this.#since = { writes: 0, series: 0 };
    await this.#prune(now).catch((error: unknown) => {
      if (!this.#signal.aborted) this.#log.warn('metrics.not_pruned', { reason: messageOf(error) });
    });
  }

  /** Tries every file, because a full disk still accepts rows that fit in a file's last block. */
  async #flush(): Promise<void> {
    const written = new Set<Row>();
    let failure: string | undefined;
    for (const [file, rows] of Map.groupBy(this.#waiting, fileOf)) {
      const [day = '', path = ''] = file.split(' ');
      this.#uses.delete(day);
      try {
        for (const row of rows) {
          await this.#files.append(day, path, encodeRow(row));
          written.add(row);
          if (row.point.ioBytesPerS !== undefined)
            await this.#files.append(day, pathOf('io', row.name), encodeRow({ ...row, kind: 'io' }));
        }
      } catch (error) {
        failure = errnoOf(error) === 'ENOSPC' ? 'the disk is full' : messageOf(error).slice(0, 300);
      }
    }
    this.#waiting = this.#waiting.filter((row) => !written.has(row));
    if (failure !== undefined && this.#failure === undefined)
      this.#log.warn('metrics.not_written', { reason: failure });
    this.#failure = failure;
  }

  async #prune(now: number): Promise<void> {
    const uses: DayUse[] = [];
    for (const day of await this.#days()) uses.push(this.#uses.get(day) ?? (await this.#measure(day)).use);
    const { days, shortOf } = removals(uses, now, budgetOf(await this.#files.diskBytes()));
    for (const day of days) await this.#files.remove(day);
    for (const day of shortOf) {
      for (const path of (await this.#measure(day)).short) await this.#files.remove(day, path);
      await this.#files.append(day, trimmedFile, new Uint8Array());
    }
    for (const day of [...days, ...shortOf]) this.#uses.delete(day);
  }

  async #measure(day: string): Promise<{ use: DayUse; short: string[] }> {
    const short: string[] = [];
    let [bytes, minutes, isOpen] = [0, 0, false];
    for (const path of await this.#files.list(day)) {
      this.#signal.throwIfAborted();
      const size = await this.#files.size(day, path);
      bytes += Math.ceil(size / blockBytes) * blockBytes;
      if (nameOf('host', path) !== undefined) minutes += size / rowBytes('host');
      if (this.#current.has(`${day} ${path}`)) isOpen = true;
      else if (size <= blockBytes && nameOf('instance', path) !== undefined) short.push(path);
    }
    const use = { day, bytes, shortBytes: short.length * blockBytes, minutes };
    if (!isOpen) this.#uses.set(day, use);
    return { use, short };
  }
}
