/** A cell's log store. Runs one collector per container and serves reads. */
import { type Clock, pause, toNextBeat, wakeableSleep, within } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { HostProblem } from '../../model/host-problem.ts';
import type { Container, ContainerIdentity } from '../core/container.ts';
import type { Hide } from '../core/hide-secrets.ts';
import { limit } from '../limit.ts';
import type { Runtime, RuntimeEvent } from '../runtime.ts';
import type { CellSecrets } from '../secrets/cell-secrets.ts';
import { Archives, type LogSettings } from './archives.ts';
import { type Collected, Collector, type CollectorOptions } from './collector.ts';
import { gapOf } from './core/log-entry.ts';
import { dayMs } from './core/retention.ts';
import { hasOwner, type LogSource, logKey, type StoredLog } from './core/stored-log.ts';
import type { LogArchive } from './log-archive.ts';
import type { LateLog, LogBatch, LogStore, LogWriter, ReadOptions, UnsavedRun } from './log-store.ts';
import { archiveWriter } from './log-writer.ts';
import { readArchive } from './read-archive.ts';

const beatMs = 2_000;
/** Docker fills its three files in a second or two when a container writes as fast as it can. */
const fastMs = 100;
/** How long a reader, or the removal of a container, waits for the collector and the disk. */
const waitMs = 5_000;

export interface CellLogsOptions {
  readonly directory: string;
  readonly runtime: Pick<Runtime, 'logs' | 'logPlace' | 'inspect'>;
  readonly secrets: Pick<CellSecrets, 'storedLogHider' | 'hider'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  settings(): LogSettings;
  /** Looks up the application of a container that has no label for it. */
  applicationOf(identity: ContainerIdentity): string | undefined;
  /** Called when `troubles` changes. */
  onTrouble(): void;
}

export class CellLogs implements LogStore {
  readonly directory: string;
  readonly done: Promise<void>;
  readonly #options: CellLogsOptions;
  readonly #archives: Archives;
  readonly #collecting: CollectorOptions;
  /** Indexed by log key. */
  readonly #collectors = new Map<string, Collector>();
  /** Containers that still exist and whose logs are fully stored. */
  readonly #stored = new Set<string>();
  readonly #written = new Map<LogArchive, number>();
  readonly #loaded: Promise<void>;
  readonly #rest;
  #hasListed = false;
  /** When the engine connection was lost. Undefined once the engine responds again. */
  #engineLostAt: number | undefined;

  constructor(options: CellLogsOptions) {
    this.#options = options;
    this.directory = options.directory;
    this.#rest = wakeableSleep(options.clock, options.signal);
    const isInUse = ({ containerId = '', key }: LogArchive) =>
      !this.#hasListed || this.#stored.has(containerId) || this.#collectors.has(key);
    this.#archives = new Archives({ ...options, isInUse });
    this.#collecting = {
      ...options,
      turns: limit(2),
      hiderOf: (container, signal) => options.secrets.storedLogHider(container, signal),
      flush: (archive) => this.#archives.flush(archive),
    };
    this.#loaded = this.#load();
    this.done = this.#run();
  }

  get troubles(): readonly HostProblem[] {
    return this.#archives.troubles;
  }

  get keptMs(): number {
    return this.#options.settings().logDays * dayMs;
  }

  get lost(): LogStore['lost'] {
    return this.#archives.marks.lost;
  }

  unsaved(key: string): UnsavedRun | undefined {
    return this.#archives.all.get(key)?.unsaved;
  }

  /** Reconciles the collectors with the full container list. */
  observe(containers: readonly Container[]): void {
    this.#later(async () => {
      const ids = new Set(containers.map(({ id }) => id));
      for (const id of this.#stored) if (!ids.has(id)) this.#stored.delete(id);
      for (const container of containers) {
        if (container.state === 'running') this.#collect(container);
        else if (container.state === 'exited' && !this.#stored.has(container.id))
          void this.#collect(container)?.end();
      }
      if (!this.#hasListed) this.#endOrphans();
      this.#markRestart();
      this.#hasListed = true;
      const { runtime, signal } = this.#options;
      // The list may predate a new container, so confirm that it is gone.
      for (const collector of [...this.#collectors.values()].filter((one) => !ids.has(one.container.id)))
        if ((await runtime.inspect(collector.container.id, { signal })) === undefined)
          void collector.vanish();
    });
  }

  /** Called when the engine closes its event stream, as it does on shutdown. */
  engineLost(): void {
    this.#engineLostAt ??= this.#options.clock.now();
  }

  onEvent(event: RuntimeEvent): void {
    if (!this.#hasListed) return;
    const collector = this.#collectorOf(event.id);
    if (event.kind === 'started') this.#collect(event);
    if (event.kind === 'died') void collector?.end();
    if (event.kind === 'gone') void collector?.vanish();
  }

  /** Stores the rest of a log before its container is removed. It never throws, and waits a few seconds at most. */
  async beforeRemove(containerId: string): Promise<void> {
    const { runtime, signal } = this.#options;
    const store = async (): Promise<void> => {
      await this.#loaded;
      if (this.#stored.has(containerId)) return;
      const known = this.#collectorOf(containerId);
      const container = known ? undefined : await runtime.inspect(containerId, { signal });
      const hasRun = container !== undefined && container.state !== 'created';
      const collector = known ?? (hasRun ? this.#collect(container) : undefined);
      await collector?.lose();
      await collector?.settled();
    };
    // The files stay open, so a slow collector can still read them after the removal.
    await this.#briefly(store());
  }

  async list(): Promise<readonly StoredLog[]> {
    await within(
      this.#options.clock,
      6 * waitMs,
      () => new Error('the host has not loaded its logs yet'),
      this.#loaded,
    );
    const all = [...this.#archives.all.values()].map(({ summary }) => summary);
    return all.filter(({ next, isEnded }) => next > 0 || !isEnded);
  }

  async *read(key: string, options: ReadOptions): AsyncGenerator<LogBatch> {
    const archive = this.#archives.all.get(key);
    if (archive === undefined) return;
    const collector = this.#collectors.get(key);
    // The engine has no copy of a writer's lines. Flush first, so that readers only get positions that survive an agent
    // crash.
    if (archive.containerId === undefined && archive.isUnsaved)
      await this.#briefly(this.#archives.flush(archive));
    else if (collector?.hasNews === true) await this.#briefly(collector.catchUp());
    yield* readArchive(this.directory, archive, options);
  }

  /** Returns the current end of a container's log. `obstacle` explains why its newest lines cannot be read. */
  async stateOf(key: string, containerId: string) {
    const collector = this.#collectors.get(key);
    if (collector?.hasNews === true) await this.#briefly(collector.catchUp());
    const { next = 0, isEnded = false } = this.#archives.all.get(key)?.summary ?? {};
    const isKnown = collector?.container.id === containerId || this.#stored.has(containerId);
    return { next, isEnded: isEnded && isKnown, obstacle: collector?.obstacle?.reason };
  }

  async flush(keys: readonly string[]): Promise<readonly LateLog[]> {
    const late = new Map<LogArchive, string>();
    const archives = keys.flatMap((key) => this.#archives.all.get(key) ?? []);
    const one = async (archive: LogArchive): Promise<void> => {
      late.set(archive, 'the host is still reading the logs');
      const collector = this.#collectors.get(archive.key);
      if (collector?.hasNews === true) await collector.catchUp();
      if (archive.isUnsaved) await this.#archives.flush(archive).catch(() => undefined);
      const { failure, isEnded, containerId } = archive;
      if (failure !== undefined)
        late.set(archive, `the host cannot write to its disk: ${messageOf(failure)}`);
      else if (collector?.obstacle) late.set(archive, collector.obstacle.reason);
      else if (this.#hasListed || isEnded || containerId === undefined) late.delete(archive);
    };
    await this.#briefly(Promise.all(archives.map(one)));
    return [...late].map(([archive, reason]) => ({
      key: archive.key,
      since: (this.#collectors.get(archive.key) ?? archive).storedUntil,
      reason,
    }));
  }

  /** @param hide defaults to masking the secrets of the source's instance or task */
  writer(source: LogSource, hide: Hide = this.#options.secrets.hider(source.instanceGuid)): LogWriter {
    const count = (archive: LogArchive, change: number): number => {
      const writers = (this.#written.get(archive) ?? 0) + change;
      if (writers > 0) this.#written.set(archive, writers);
      else this.#written.delete(archive);
      archive.isEnded = writers === 0;
      return writers;
    };
    const opened = this.#loaded.then(() => {
      const archive = this.#archives.of(source);
      count(archive, 1);
      return archive;
    });
    return archiveWriter({
      opened,
      hide,
      clock: this.#options.clock,
      onAdd: (archive) => {
        if (!archive.hasBlock || archive.failure !== undefined) return this.#archives.flushSoon(archive, 0);
        this.#archives.flush(archive).catch(() => undefined);
      },
      close: (rest) =>
        this.#briefly(
          rest.then((archive) => {
            count(archive, -1);
            return this.#archives.flush(archive);
          }),
        ),
    });
  }

  async #load(): Promise<void> {
    const { clock, signal } = this.#options;
    do {
      if (
        await this.#archives.load().then(
          () => true,
          () => false,
        )
      )
        return;
    } while (await pause(clock, 2 * waitMs, signal));
  }

  async #run(): Promise<void> {
    const { clock, signal } = this.#options;
    await this.#loaded;
    let writing: Promise<void> | undefined;
    while (!signal.aborted) {
      let isFast = false;
      for (const collector of this.#collectors.values()) {
        if (collector.isDone) this.#forget(collector);
        else if (collector.look()) isFast = true;
        this.#archives.flushSoon(collector.archive);
      }
      // A slow disk must not keep the collectors from opening the engine's files.
      writing ??= this.#archives.look().finally(() => {
        writing = undefined;
      });
      await this.#rest.take(toNextBeat(clock, isFast ? fastMs : beatMs));
    }
    const collectors = [...this.#collectors.values()];
    await this.#briefly(Promise.all([writing, ...collectors.map((collector) => collector.close())]));
    const unsaved = [...this.#archives.all.values()].filter(({ isUnsaved }) => isUnsaved);
    await this.#briefly(Promise.allSettled(unsaved.map((archive) => archive.flush())));
  }

  #collectorOf(containerId: string): Collector | undefined {
    return [...this.#collectors.values()].find(({ container }) => container.id === containerId);
  }

  #forget({ container, archive }: Collector): void {
    this.#collectors.delete(archive.key);
    this.#stored.add(container.id);
  }

  /**
   * Returns the container's collector, or undefined while a previous container with the same instance GUID still owns
   * the log.
   */
  #collect({ id, identity }: Collected): Collector | undefined {
    const labelled = sourceOf(identity);
    const source = {
      ...labelled,
      application: labelled.application ?? this.#options.applicationOf(identity),
    };
    const before = this.#collectors.get(logKey(source));
    if (before?.isDone === false && before.container.id !== id) return undefined;
    // Also updates the application, which a server may have only just reported.
    const archive = this.#archives.of(source);
    if (before?.isDone === false) return before;
    this.#stored.delete(id);
    const collector = new Collector(this.#collecting, { id, identity }, archive);
    this.#collectors.set(collector.archive.key, collector);
    void collector.catchUp();
    this.#rest.end();
    return collector;
  }

  /**
   * Records a gap after an engine restart. Containers keep running, but the engine loses up to 1 MB of their recent
   * output.
   */
  #markRestart(): void {
    if (this.#engineLostAt === undefined) return;
    const gap = gapOf('engine', this.#engineLostAt - beatMs, this.#options.clock.now());
    this.#engineLostAt = undefined;
    for (const collector of this.#collectors.values()) {
      const { archive } = collector;
      this.#later(async () => {
        await this.#briefly(collector.catchUp());
        if (archive.summary.next === 0 || archive.lastAt < gap.from) return;
        archive.add(gap);
        await this.#archives.flush(archive);
      });
    }
  }

  /** Ends the logs whose containers or writers disappeared while the agent was down. */
  #endOrphans(): void {
    for (const archive of this.#archives.all.values()) {
      if (archive.isEnded || this.#collectors.has(archive.key) || this.#written.has(archive)) continue;
      const reason = archive.containerId === undefined ? 'restart' : 'removed';
      archive.add(
        gapOf(hasOwner(archive.source) ? reason : 'damaged', archive.lastAt, this.#options.clock.now()),
      );
      archive.isEnded = true;
      this.#archives.flushSoon(archive, 0);
    }
  }

  #later(work: () => Promise<void>): void {
    const { log, signal } = this.#options;
    this.#loaded
      .then(() => (signal.aborted ? undefined : work()))
      .catch((error: unknown) => log.debug('logs.not_compared', { reason: messageOf(error) }));
  }

  async #briefly(work: Promise<unknown>): Promise<void> {
    const { clock, log } = this.#options;
    await within(clock, waitMs, () => new Error('timed out'), work).catch((error: unknown) =>
      log.debug('logs.not_awaited', { reason: messageOf(error) }),
    );
  }
}

export function sourceOf(identity: ContainerIdentity): LogSource {
  const { kind, guid, index, instanceGuid, domain, application = domain, definition, sidecar } = identity;
  return { kind, guid, index, instanceGuid, application, definition, sidecar };
}
