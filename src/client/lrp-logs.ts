/** Follows the logs of an LRP's current and future instances, across crashes, restarts and moves. */

import type { LogEnd } from '../api/cells/log-end.ts';
import { SkepError } from '../base/core/errors.ts';
import type { ActualLrp } from '../model/actual-lrp.ts';
import { instanceName } from '../model/instance-name.ts';
import { type LogListener, type LogQuery, type LogReader, readLog } from './log-source.ts';
import { type Retry, watchRows } from './retry.ts';
import { type ContainerChoice, sidecarNames } from './sidecar-names.ts';

export interface FollowedInstance {
  /** `web/2`. During an update, an instance and its replacement have one name. */
  readonly name: string;
  /** The instance GUID, followed by the sidecar name for a sidecar. */
  readonly id: string;
  readonly sidecar?: string | undefined;
  readonly cellId: string;
  readonly definition: number;
}

export interface InstanceListener extends LogListener {
  /** @param record the record of the current instance with this name */
  ended(end: LogEnd, record: ActualLrp | undefined): void;
  /** Called if a live instance's log cannot be read. The other logs continue. */
  failed(error: unknown): void;
}

export interface LrpLogs {
  /** The LRP whose logs to read, or undefined for all LRPs. */
  readonly guid: string | undefined;
  readonly isAsked: (instance: ActualLrp) => boolean;
  readonly sidecar?: ContainerChoice;
  /** Applies to the initial instances. Later ones are read from their first line. */
  readonly range: Pick<LogQuery, 'tail' | 'since'>;
  /** Overrides `range` for an instance whose stored lines have already been read. */
  readonly rangeOf?: (instanceGuid: string, sidecar: string | undefined) => LrpLogs['range'] | undefined;
  /** The maximum number of logs read concurrently. The lowest indexes go first, and the rest wait for a free slot. */
  readonly streamsMax: number;
  /** Called once before the first log opens. Includes instances without a container. */
  readonly onStart?: (instances: readonly ActualLrp[]) => void;
  /** Called when the number of instances waiting for a slot changes. */
  readonly onCrowd: (shown: number, waiting: number) => void;
  /** Called with a sentence when the host of an instance is lost. */
  readonly onAway: (text: string) => void;
  /** @param isNew the instance was not among those opened initially */
  readonly open: (instance: FollowedInstance, isNew: boolean) => InstanceListener;
}

export const awayText = ({ guid, index, cellId }: ActualLrp): string =>
  `logs of ${instanceName(guid, index)} on ${cellId} are unavailable: the host is down`;

/** Runs until the signal aborts. If the instance watch fails permanently, closes all logs and throws. */
export async function followLrpLogs(retry: Retry, logs: LrpLogs): Promise<void> {
  const stop = new AbortController();
  const follower = new Follower(logs, {
    get client() {
      return retry.client;
    },
    clock: retry.clock,
    signal: AbortSignal.any([retry.signal, stop.signal]),
  });
  try {
    for await (const rows of watchRows<ActualLrp>(retry, { kind: 'instances', guid: logs.guid }))
      follower.see([...rows.values()].filter(logs.isAsked));
  } finally {
    stop.abort();
  }
}

class Follower {
  readonly #logs: LrpLogs;
  readonly #reader: LogReader;
  readonly #sidecarsOf: (instance: ActualLrp) => Promise<string[]>;
  #instances: readonly ActualLrp[] = [];
  /** The instances that have a container, by instance GUID. */
  #current = new Map<string, ActualLrp>();
  #atStart: ReadonlySet<string> | undefined;
  /** The logs opened so far, so that one that has ended is not read again. */
  readonly #opened = new Set<string>();
  readonly #reading = new Set<string>();
  readonly #away = new Set<string>();
  #waiting = 0;

  constructor(logs: LrpLogs, reader: LogReader) {
    this.#logs = logs;
    this.#reader = reader;
    this.#sidecarsOf = sidecarNames(reader, logs.sidecar);
  }

  see(instances: readonly ActualLrp[]): void {
    const isStart = this.#atStart === undefined;
    this.#instances = instances;
    this.#current = new Map(
      instances.flatMap((each) => (each.instanceGuid === undefined ? [] : [[each.instanceGuid, each]])),
    );
    this.#atStart ??= new Set(this.#current.keys());
    if (isStart) this.#logs.onStart?.(instances);
    this.#fill(!isStart);
    for (const [id, instance] of this.#current) {
      if (instance.presence !== 'SUSPECT') this.#away.delete(id);
      else if (this.#reading.has(id) && !this.#away.has(id)) {
        this.#away.add(id);
        this.#logs.onAway(awayText(instance));
      }
    }
  }

  #fill(isNew: boolean): void {
    for (const id of this.#opened)
      if (!this.#current.has(id) && !this.#reading.has(id)) this.#opened.delete(id);
    const waiting = [...this.#current]
      .filter(([id]) => !this.#opened.has(id))
      .sort(([, a], [, b]) => a.index - b.index);
    for (const [id, actual] of waiting.splice(0, this.#logs.streamsMax - this.#reading.size))
      void this.#readAll(id, actual, isNew);
    if (waiting.length > 0 && waiting.length !== this.#waiting)
      this.#logs.onCrowd(this.#reading.size, waiting.length);
    this.#waiting = waiting.length;
  }

  async #readAll(id: string, actual: ActualLrp, isNew: boolean): Promise<void> {
    this.#opened.add(id);
    this.#reading.add(id);
    const main = this.#logs.sidecar ? undefined : this.#read(id, actual, undefined, isNew);
    const sidecars = await this.#sidecarsOf(actual);
    // Announce a new instance only once.
    await Promise.all([main, ...sidecars.map((name) => this.#read(id, actual, name, isNew && !main))]);
    this.#reading.delete(id);
    this.#away.delete(id);
    if (!this.#reader.signal.aborted) this.#fill(true);
  }

  async #read(id: string, actual: ActualLrp, sidecar: string | undefined, isNew: boolean): Promise<void> {
    const { guid, index, cellId = '', definition = 1 } = actual;
    const name = instanceName(guid, index);
    const range =
      this.#logs.rangeOf?.(id, sidecar) ??
      (this.#atStart?.has(id) ? this.#logs.range : { tail: undefined, since: undefined });
    const query = {
      target: name,
      instanceGuid: id,
      task: false,
      follow: true,
      previous: false,
      ...range,
      ...(sidecar && { sidecar }),
    };
    const own = sidecar && { id: `${id}.${sidecar}`, sidecar };
    const listener = this.#logs.open({ name, id, cellId, definition, ...own }, isNew);
    const outcome = await readLog(this.#reader, query, listener, () => this.#current.has(id)).then(
      (end) => ({ end }),
      (error: unknown) => {
        if (this.#current.has(id)) return { error };
        const text = `the instance's host is down, so the latest log lines are missing. When the host reconnects, run: skep logs ${name} --history`;
        return this.#away.has(id) ? { error: new SkepError('Unavailable', text) } : { end: {} };
      },
    );
    if (this.#reader.signal.aborted) return;
    const record = this.#instances.find((each) => each.index === index && each.presence === 'ORDINARY');
    if ('end' in outcome) listener.ended(outcome.end, record);
    else listener.failed(outcome.error);
  }
}
