/** The logs of one cell on real files, beside an engine that writes and rotates files as Docker's json-file driver does. */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { onTestFinished } from 'vitest';
import { type Hidden, hiderOf } from '../../../src/agent/core/hide-secrets.ts';
import type { LogSettings } from '../../../src/agent/logs/archives.ts';
import { CellLogs } from '../../../src/agent/logs/cell-logs.ts';
import { type LogEntry, parseEntries } from '../../../src/agent/logs/core/log-entry.ts';
import { readBlocks } from '../../../src/agent/logs/log-files.ts';
import type { Container, ContainerIdentity, LogLine, Runtime } from '../../../src/agent/runtime.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import { recordingLog } from '../recording-log.ts';
import { virtualClock } from '../virtual-clock.ts';

interface Rotation {
  readonly maxBytes?: number;
  readonly maxFiles?: number;
  readonly compress?: boolean;
  /** The log is available only through the engine's API. */
  readonly isHidden?: boolean;
}

export class LoggingContainer {
  readonly id: string;
  readonly identity: ContainerIdentity;
  readonly path: string;
  readonly rotation: Rotation;
  /** The lines that the engine's API returns. */
  readonly lines: LogLine[] = [];
  isRunning = true;
  readonly #now: () => number;
  #bytes = 0;
  #records = 0;

  constructor(root: string, identity: ContainerIdentity, rotation: Rotation, now: () => number) {
    this.id = `${identity.instanceGuid}-container`;
    this.identity = identity;
    this.rotation = rotation;
    this.path = join(root, this.id, `${this.id}-json.log`);
    this.#now = now;
    mkdirSync(dirname(this.path), { recursive: true });
    writeFileSync(this.path, '');
  }

  get view(): Container {
    const state = this.isRunning ? 'running' : 'exited';
    const unknown = { exitCode: undefined, startedAt: undefined, finishedAt: undefined };
    return {
      id: this.id,
      identity: this.identity,
      state,
      ...unknown,
      oomKilled: false,
      pid: 0,
      ipAddress: '',
      ports: [],
    };
  }

  /** Each text is one record, or several when it is longer than 16 KiB. */
  write(texts: readonly string[], stream: LogLine['stream'] = 'stdout', at = this.#now()): void {
    let records = '';
    for (const text of texts) {
      this.lines.push({ at, stream, text: text.replace(/\n$/, '') });
      for (let from = 0; from < text.length; from += 16_384) {
        if (this.#bytes >= (this.rotation.maxBytes ?? Infinity)) {
          appendFileSync(this.path, records);
          records = '';
          this.#rotate();
        }
        const time = new Date(at)
          .toISOString()
          .replace('Z', `${String(this.#records++ % 1e6).padStart(6, '0')}Z`);
        const record = `${JSON.stringify({ log: text.slice(from, from + 16_384), stream, time })}\n`;
        records += record;
        this.#bytes += record.length;
      }
    }
    appendFileSync(this.path, records);
  }

  #rotate(): void {
    const { maxFiles = 3, compress = false } = this.rotation;
    const nameOf = (n: number): string => `${this.path}.${n}${compress ? '.gz' : ''}`;
    for (let n = maxFiles - 1; n > 1; n--)
      if (existsSync(nameOf(n - 1))) renameSync(nameOf(n - 1), nameOf(n));
    if (maxFiles > 1) renameSync(this.path, `${this.path}.1`);
    if (maxFiles > 1 && compress) {
      writeFileSync(nameOf(1), gzipSync(readFileSync(`${this.path}.1`)));
      rmSync(`${this.path}.1`);
    }
    writeFileSync(this.path, '');
    this.#bytes = 0;
  }
}

export class LogWorld {
  readonly clock = virtualClock();
  readonly root = mkdtempSync(join(tmpdir(), 'skep-logs-'));
  readonly directory: string;
  readonly containers = new Map<string, LoggingContainer>();
  settings: LogSettings = { logDays: 14, logDiskPercent: 5 };
  /** Undefined simulates that no server responds. */
  secrets: Hidden[] | undefined = [];
  /** How far the wall clock has jumped ahead. */
  jumpMs = 0;
  /** Undefined until a server has reported it. */
  application: string | undefined = 'default';
  logs: CellLogs;
  #stop = new AbortController();

  constructor(directory?: string) {
    this.directory = directory ?? join(this.root, 'logs');
    this.logs = this.#start();
    onTestFinished(async () => {
      await this.stop();
      rmSync(this.root, { recursive: true, force: true });
    });
  }

  readonly now = (): number => this.clock.now() + this.jumpMs;

  /** Starts a container, which the cell discovers on the next `observe`. */
  run(
    instanceGuid: string,
    rotation: Rotation = {},
    more: Partial<ContainerIdentity> = {},
  ): LoggingContainer {
    const identity = {
      clusterId: 'c',
      cellId: 'a',
      kind: 'lrp',
      guid: 'web',
      index: 0,
      instanceGuid,
      ...more,
    } as const;
    const container = new LoggingContainer(this.root, identity, rotation, this.now);
    this.containers.set(container.id, container);
    return container;
  }

  /** Lists the containers and flushes their logs to disk. Returns the logs that could not be flushed. */
  async observe() {
    this.logs.observe([...this.containers.values()].map(({ view }) => view));
    return await this.logs.flush((await this.logs.list()).map(({ key }) => key));
  }

  /** @param isByCell false simulates a manual `docker rm` */
  async remove(container: LoggingContainer, isByCell = true): Promise<void> {
    container.isRunning = false;
    if (isByCell) await this.logs.beforeRemove(container.id);
    this.containers.delete(container.id);
    rmSync(dirname(container.path), { recursive: true });
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.logs.done;
  }

  /** @param meanwhile runs while the agent is stopped */
  async restart(meanwhile?: () => unknown): Promise<void> {
    await this.stop();
    await meanwhile?.();
    this.logs = this.#start();
    await this.observe();
  }

  /** Reads a log the way a sink does. */
  async read(key: string, position = 0): Promise<{ entries: LogEntry[]; next: number }> {
    const batches = await allOf(this.logs.read(key, { position, signal: this.#stop.signal }));
    return { entries: batches.flatMap(({ entries }) => entries), next: batches.at(-1)?.next ?? position };
  }

  /** Reads a log the way search does. Returns the text of each line and a label for each marker. */
  async texts(key: string): Promise<string[]> {
    await this.logs.flush([key]);
    const blocks = await allOf(readBlocks(this.directory, key));
    return blocks.flatMap((block) => parseEntries(block.text().toString())).map(textOf);
  }

  #start(): CellLogs {
    this.#stop = new AbortController();
    const { clock, containers } = this;
    const runtime: Pick<Runtime, 'logs' | 'logPlace' | 'inspect'> = {
      inspect: (id) => Promise.resolve(containers.get(id)?.view),
      logPlace(id) {
        const found = containers.get(id);
        if (found === undefined) return Promise.resolve(undefined);
        const { path, isRunning, rotation } = found;
        const file = rotation.isHidden !== true && { file: { path, maxFiles: rotation.maxFiles ?? 3 } };
        return Promise.resolve({ hasLog: true, isRunning, createdAt: 1, ...file });
      },
      // The stream ends immediately, as when the engine restarts.
      async *logs(id, { since = 0 }) {
        yield* await Promise.resolve(containers.get(id)?.lines.filter(({ at }) => at >= since) ?? []);
      },
    };
    return new CellLogs({
      directory: this.directory,
      runtime,
      secrets: {
        hider: () => hiderOf(this.secrets ?? []),
        storedLogHider: () =>
          this.secrets
            ? Promise.resolve(hiderOf(this.secrets))
            : Promise.reject(new SkepError('Unavailable', 'no server answers', { hint: 'run docker logs' })),
      },
      clock: {
        now: this.now,
        monotonic: () => clock.monotonic(),
        sleep: (...all) => clock.sleep(...all),
        after: (...all) => clock.after(...all),
      },
      log: recordingLog().log,
      signal: this.#stop.signal,
      settings: () => this.settings,
      applicationOf: () => this.application,
      onTrouble: () => undefined,
    });
  }
}

export const textOf = (entry: LogEntry): string =>
  entry.kind === 'gap' ? `[gap ${entry.reason}]` : entry.text;

export const numbers = (from: number, to: number, ending = ''): string[] =>
  Array.from({ length: to - from }, (_, at) => `line ${from + at}${ending}`);

export async function allOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}
