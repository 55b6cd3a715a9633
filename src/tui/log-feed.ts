/**
 * Feeds a logs page with ordered batches of output from an instance, a task, or all current and future instances of an
 * LRP. It resumes after lost connections without duplicating lines.
 */

import { describeEnd } from '../api/cells/log-end.ts';
import { gapNote, type LogFrame, lineText } from '../api/cells/stream-frames.ts';
import { type Clock, pause, type Timer } from '../base/clock.ts';
import { isNotFound, messageOf } from '../base/core/errors.ts';
import { LogMerge } from '../client/core/log-merge.ts';
import { readLog } from '../client/log-source.ts';
import { followLrpLogs, type InstanceListener } from '../client/lrp-logs.ts';
import type { Retry } from '../client/retry.ts';
import type { ActualLrp } from '../model/actual-lrp.ts';
import type { Millis, TaskGuid } from '../model/ids.ts';
import { instanceName } from '../model/instance-name.ts';
import { withSidecarName } from '../model/sidecar-use.ts';
import type { Task } from '../model/task.ts';
import type { ClusterConnection } from './connection.ts';
import type { LogLine } from './core/log-buffer.ts';
import { instanceStateNote, isAsked, type LogRequest, mayHaveWritten } from './core/log-request.ts';

/** Maximum concurrent log streams, for a page and for a pane. */
const streamsMax = 50;
const briefStreams = 8;
/** Throttles batches to a rate that the screen and the reader can keep up with. */
const batchEveryMs = 100;
const batchMaxLines = 5_000;
/** Buffer limits. Beyond them, reading from the cells pauses until the page catches up. */
const waitingMaxLines = 10_000;
const waitingMaxBytes = 16 * 1024 * 1024;
/** Maximum number of instances without a container to list individually. */
const silentMax = 10;
const lastWordsLines = 20;
const crashNewsMs = 10 * 60_000;
/** Delay between attempts to watch the instance list. */
const rewatchMs = 1_000;

export interface LogFeedOptions {
  readonly connection: ClusterConnection;
  readonly clock: Clock;
  readonly request: LogRequest;
  readonly signal: AbortSignal;
  /** Formats a time of day to match the rest of the screen. */
  timeOf(at: Millis): string;
}

/** Runs until the signal aborts. Never throws: errors become lines on the `note` stream. */
export async function* openLogs(options: LogFeedOptions): AsyncGenerator<readonly LogLine[]> {
  const feed = new LogFeed(options);
  feed.start();
  try {
    yield* feed.batches();
  } finally {
    feed.stop();
  }
}

interface Source {
  readonly name: string;
  readonly cell: string;
  /** The instance or task GUID, unique among the open sources. */
  readonly id: string;
}

/** `lastWords` is the final output of a crashed container. */
type ReadKind = 'task' | 'previous' | 'lastWords';

class LogFeed {
  readonly #options: LogFeedOptions;
  readonly #stop = new AbortController();
  readonly #signal: AbortSignal;
  readonly #reader: Retry;
  readonly #merge = new LogMerge();
  readonly #sources = new Map<string, Source>();
  /** The last known state of the task, if the target is a task. */
  #task: Task | undefined;
  #out: LogLine[] = [];
  #outBytes = 0;
  #timer: Timer | undefined;
  #arrived: (() => void) | undefined;
  #room: (() => void)[] = [];

  constructor(options: LogFeedOptions) {
    this.#options = options;
    this.#signal = AbortSignal.any([options.signal, this.#stop.signal]);
    const { connection, clock } = options;
    this.#reader = {
      get client() {
        return connection.client;
      },
      clock,
      signal: this.#signal,
      note: (text) => this.#notice(text),
      hasAnswered: true,
      patienceMs: Number.POSITIVE_INFINITY,
      wait: () => {
        connection.suspect();
        return connection.change(rewatchMs, this.#signal);
      },
    };
    this.#signal.addEventListener('abort', () => this.#wake(), { once: true });
  }

  stop(): void {
    this.#stop.abort();
    this.#timer?.cancel();
  }

  async *batches(): AsyncGenerator<readonly LogLine[]> {
    const { clock } = this.#options;
    while (!this.#signal.aborted) {
      if (this.#out.length === 0) await new Promise<void>((resolve) => (this.#arrived = resolve));
      if (this.#signal.aborted) return;
      const lines = this.#out.splice(0, batchMaxLines);
      for (const { text } of lines) this.#outBytes -= text.length;
      for (const resume of this.#room.splice(0)) resume();
      if (lines.length > 0) yield lines;
      // If the signal aborts during the pause, the loop ends.
      await pause(clock, batchEveryMs, this.#signal);
    }
  }

  #wake(): void {
    this.#arrived?.();
    this.#arrived = undefined;
    for (const resume of this.#room.splice(0)) resume();
  }

  start(): void {
    const { target, previous } = this.#options.request;
    if ('task' in target) void this.#readTask(target.task);
    else if (previous) void this.#readPrevious(target);
    else void this.#follow(target);
  }

  // Tracking instances.

  async #follow(target: Exclude<LogRequest['target'], { task: string }>): Promise<void> {
    const { request } = this.#options;
    const { tail, since, isBrief = false } = request;
    await followLrpLogs(this.#reader, {
      guid: partsOf(target).guid,
      sidecar: request.sidecar,
      range: { tail, since },
      streamsMax: isBrief ? briefStreams : streamsMax,
      isAsked: (instance) => isAsked(request, instance),
      onStart: (instances) => {
        if (instances.length === 0) void this.#tellNone();
        this.#tellSilent(instances.filter((each) => each.instanceGuid === undefined));
        // A page that resumes has these lines already.
        if (since === undefined) this.#readLateCrashes(instances);
      },
      onAway: (text) => this.#notice(`-- ${text} --`),
      onCrowd: (shown, waiting) =>
        this.#note(`-- showing ${shown} instances; open one of the other ${waiting} to see its logs --`),
      open: ({ name, id, cellId: cell, sidecar }, isNew) => {
        if (isNew && !isBrief) this.#note(`-- new instance: ${name} on ${cell} --`);
        return this.#listen({ name: withSidecarName(name, sidecar), id, cell }, false);
      },
    }).catch((error: unknown) => this.#note(`-- ${messageOf(error)} --`));
  }

  /** Explains why there is nothing to read, such as a wrong name or one that only stored logs know. */
  async #tellNone(): Promise<void> {
    const { request, connection } = this.#options;
    if ('task' in request.target) return;
    const { guid } = partsOf(request.target);
    const unknown = await connection.client
      .call('getLrp', { params: { guid } }, { signal: this.#signal })
      .then(
        () => undefined,
        (error: unknown) => (isNotFound(error) ? error : undefined),
      );
    if (unknown?.field === 'sidecar') this.#note(`-- ${guid}: ${unknown.hint} --`);
    else if (unknown) this.#note(`-- service "${guid}" not found: use ":lrps" to list services --`);
    else this.#note('-- no instance has a container yet --');
  }

  /** Reports the state of instances without a container, and the last output of those that crashed. */
  #tellSilent(silent: readonly ActualLrp[]): void {
    const { isBrief = false } = this.#options.request;
    const told = [...silent].sort((a, b) => a.index - b.index).slice(0, silentMax);
    const crashed = told.filter((each) => each.presence === 'ORDINARY' && mayHaveWritten(each));
    // In a pane, the exit note after a crashed instance's lines already covers this.
    for (const instance of told)
      if (!isBrief || !crashed.includes(instance)) this.#note(instanceStateNote(instance));
    if (silent.length > told.length)
      this.#note(`-- ${silent.length - told.length} more instances have no container --`);
    if (crashed.length > 0 && !isBrief)
      this.#note('-- last lines before the crash; use ":logs -p" for the full log --');
    for (const instance of crashed) this.#readEnded(instance, 'lastWords');
  }

  /**
   * Reads the output of recent crashes. In a crash loop the new container is often still silent, and stored logs do not
   * record how the last one exited.
   */
  #readLateCrashes(instances: readonly ActualLrp[]): void {
    const since = this.#options.clock.now() - crashNewsMs;
    const again = instances.filter(
      (each) =>
        each.instanceGuid !== undefined &&
        each.presence === 'ORDINARY' &&
        mayHaveWritten(each) &&
        (each.crashes?.at(-1)?.at ?? -Infinity) > since,
    );
    for (const instance of again.slice(0, briefStreams)) this.#readEnded(instance, 'lastWords');
  }

  async #readTask(guid: string): Promise<void> {
    await this.#lookAtTask(guid);
    if (this.#signal.aborted) return;
    if (this.#task?.state === 'PENDING') this.#note(`-- ${guid} has not started yet --`);
    await this.#read({ name: guid, cell: this.#task?.cellId ?? '', id: guid }, 'task');
  }

  /** Refreshes the task's state, to tell whether more output can be expected. */
  async #lookAtTask(guid: string): Promise<void> {
    const params = { guid: guid as TaskGuid };
    try {
      this.#task = await this.#options.connection.client.call(
        'getTask',
        { params },
        { signal: this.#signal },
      );
    } catch (error) {
      // Keep the last known state while the servers are unreachable, but stop waiting for a deleted task.
      if (isNotFound(error)) this.#task = undefined;
    }
  }

  #isTaskOpen(guid: string): boolean {
    void this.#lookAtTask(guid);
    return this.#task?.state === 'PENDING' || this.#task?.state === 'RUNNING';
  }

  async #readPrevious(target: Exclude<LogRequest['target'], { task: string }>): Promise<void> {
    const { guid, index } = partsOf(target);
    const query = { guid, ...(index === undefined ? {} : { index }) };
    try {
      const { rows } = await this.#options.connection.client.call(
        'listInstances',
        { query },
        { signal: this.#signal },
      );
      const asked = rows.filter((row) => isAsked(this.#options.request, row));
      const crashed = asked.filter(({ presence }) => presence === 'ORDINARY').slice(0, streamsMax);
      for (const row of crashed) this.#readEnded(row, 'previous');
      if (rows.length === 0) this.#note(`-- ${guid} has no instances --`);
    } catch (error) {
      if (!this.#signal.aborted) this.#note(`-- ${messageOf(error)} --`);
    }
  }

  // Reading output.

  #readEnded(record: ActualLrp, kind: ReadKind): void {
    const name = instanceName(record.guid, record.index);
    void this.#read({ name, cell: record.cellId ?? '', id: name }, kind, record);
  }

  /** Never rejects. An error in one log is reported, and the others continue. */
  async #read(source: Source, kind: ReadKind, record?: ActualLrp): Promise<void> {
    const { tail, since } = this.#options.request;
    const task = kind === 'task';
    const range =
      kind === 'lastWords' ? { tail: Math.min(tail, lastWordsLines), since: undefined } : { tail, since };
    const sidecar = record && (this.#options.request.sidecar ?? record.crashCause?.sidecar);
    const query = {
      target: source.name,
      task,
      follow: task,
      previous: !task,
      ...range,
      ...(sidecar && { sidecar }),
    };
    const listener = this.#listen({ ...source, name: withSidecarName(source.name, sidecar) }, !task);
    await readLog(this.#reader, query, listener, () => task && this.#isTaskOpen(source.id)).then(
      (end) => listener.ended(end, record),
      (error: unknown) => listener.failed(error),
    );
  }

  #listen(source: Source, isPrevious: boolean): InstanceListener {
    const { clock, timeOf } = this.#options;
    const { id, name, cell } = source;
    this.#sources.set(id, source);
    this.#merge.add(id, clock.monotonic());
    // If the container's exit time is unknown, the last line's time is the fallback.
    let lastAt: Millis | undefined;
    // Merge the note like any other line, so it follows this source's last line.
    const close = (text: string, at = clock.now()): void => {
      this.#merge.push({ stream: id, at, channel: 'note', text }, clock.monotonic());
      this.#merge.end(id);
      this.#flush();
    };
    return {
      opened: () => {
        this.#merge.opened(id, clock.monotonic());
        this.#flush();
      },
      line: (frame, channel) => {
        lastAt = frame.at;
        return this.#push(id, frame, channel);
      },
      ended(end, record) {
        const text =
          isPrevious && end.at === undefined
            ? `-- end of previous logs for ${name} --`
            : describeEnd(end, { name, cellId: cell || 'its host', record, now: clock.now(), timeOf });
        close(text, end.at ?? lastAt);
      },
      failed: (error) => close(`-- ${name}: ${messageOf(error)} --`),
    };
  }

  async #push(stream: string, frame: LogFrame, channel: 'stdout' | 'stderr'): Promise<void> {
    this.#merge.push({ stream, channel, ...frame }, this.#options.clock.monotonic());
    this.#flush();
    while (!this.#signal.aborted && (this.#merge.isFull(stream) || this.#isFull()))
      await new Promise<void>((resolve) => this.#room.push(resolve));
  }

  #isFull(): boolean {
    return this.#out.length >= waitingMaxLines || this.#outBytes >= waitingMaxBytes;
  }

  #flush(): void {
    const { clock } = this.#options;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#signal.aborted) return;
    const { lines, stalled, againAt } = this.#merge.take(clock.monotonic());
    for (const line of lines) {
      const { stream, at, channel } = line;
      const source = this.#sources.get(stream);
      const from = { at, source: source?.name ?? '', cell: source?.cell ?? '' };
      if (line.isAfterGap === true) this.#emit({ ...from, stream: 'note', text: `-- ${gapNote} --` });
      this.#emit({ ...from, stream: channel, text: lineText(line) });
      if (channel === 'note') this.#sources.delete(stream);
    }
    for (const stream of stalled)
      this.#notice(
        `-- ${this.#sources.get(stream)?.name ?? stream} has not responded for 10 s: its logs may be out of order --`,
      );
    if (againAt !== undefined)
      this.#timer = clock.after(Math.max(1, againAt - clock.monotonic()), () => this.#flush());
    if (!this.#isFull()) for (const resume of this.#room.splice(0)) resume();
  }

  #notice(text: string): void {
    this.#emit({ at: this.#options.clock.now(), source: '', cell: '', stream: 'note', text, isNotice: true });
  }

  #note(text: string): void {
    this.#emit({ at: this.#options.clock.now(), source: '', cell: '', stream: 'note', text });
  }

  #emit(line: LogLine): void {
    this.#out.push(line);
    this.#outBytes += line.text.length;
    this.#arrived?.();
    this.#arrived = undefined;
  }
}

function partsOf(target: { readonly lrp: string } | { readonly instance: string }): {
  guid: string;
  index: number | undefined;
} {
  if ('lrp' in target) return { guid: target.lrp, index: undefined };
  const slash = target.instance.lastIndexOf('/');
  return { guid: target.instance.slice(0, slash), index: Number(target.instance.slice(slash + 1)) };
}
