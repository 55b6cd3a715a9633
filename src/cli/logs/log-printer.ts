/** Merges multiple logs and prints them in chronological order. */

import { gapNote, type LogFrame, lineText } from '../../api/cells/stream-frames.ts';
import { type Around, contextTaker, type TakeLine } from '../../api/logs/log-context.ts';
import { isMark, markText } from '../../api/logs/log-filter.ts';
import type { FoundLine } from '../../api/logs/log-search.ts';
import type { Timer } from '../../base/clock.ts';
import { LogMerge, type MergedLine } from '../../client/core/log-merge.ts';
import type { LogListener } from '../../client/log-source.ts';
import { escapeData, verbatim } from '../core/escape.ts';
import { formatTime } from '../core/format.ts';
import { displayWidth } from '../core/table.ts';
import type { Cli } from '../session/cli.ts';
import { formatLogLine, type LogLineOptions } from './log-line.ts';

/** The instance or task that a log comes from. */
export interface LogOrigin {
  /** `web/2`, or a task's guid. */
  readonly name: string;
  readonly cellId: string;
  /** Unique among these logs: the instance guid, or the attempt of a task. */
  readonly id: string;
  /** The number of the definition that an instance runs. */
  readonly definition?: number | undefined;
  readonly sidecar?: string | undefined;
}

interface Line extends MergedLine, Pick<FoundLine, 'isContext' | 'beginsGroup'> {
  readonly origin: LogOrigin;
  /** Set if this entry marks missing lines. */
  readonly mark?: FoundLine | undefined;
}

/** The stream ID shared by all stored lines in the merge. It cannot collide with a guid. */
const stored = ' stored';

export const secondOf = ({ io }: Cli, at: number): string =>
  formatTime(at, io.offsetMinutes(at)).slice(0, 19);

/** More notes than this would just be noise. */
const lateNotesMax = 10;

export interface PrinterOptions extends LogLineOptions, Around {
  /** The time of `--since`, if containers may have been replaced after it. */
  readonly since?: number | undefined;
  readonly until?: number | undefined;
  readonly streams: readonly ('stdout' | 'stderr')[];
  readonly matches: (text: string) => boolean;
  /** JSON lines instead of text. */
  readonly json: boolean;
}

export class LogPrinter {
  readonly #cli: Cli;
  readonly #options: PrinterOptions;
  readonly #merge = new LogMerge<Line>();
  /** Origins whose next JSON line gets `isAfterGap`. */
  readonly #afterGap = new Set<LogOrigin>();
  readonly #late = new Set<string>();
  readonly #origins = new Map<string, LogOrigin>();
  /** The definitions seen for each LRP. During an update, an instance and its replacement share a name. */
  readonly #definitions = new Map<string, Set<number | undefined>>();
  readonly #out: string[] = [];
  #stored: PromiseWithResolvers<void> | undefined;
  readonly #takers = new WeakMap<LogOrigin, TakeLine<Line>>();
  readonly #received = new WeakMap<LogOrigin, number>();
  #longest = 0;
  #hasPrinted = false;
  #width = 0;
  #timer: Timer | undefined;
  #waiting: (() => void)[] = [];

  constructor(cli: Cli, options: PrinterOptions) {
    this.#cli = cli;
    this.#options = options;
  }

  /** The most lines that the engine has sent for one container, before filtering. */
  get longest(): number {
    return this.#longest;
  }

  /** Registers an origin and widens the prefix to fit its name. */
  know(origin: LogOrigin): LogOrigin {
    const guid = guidOf(origin);
    const definitions = this.#definitions.get(guid) ?? new Set();
    this.#definitions.set(
      guid,
      origin.definition === undefined ? definitions : definitions.add(origin.definition),
    );
    this.#width = Math.max(this.#width, displayWidth(this.#sourceOf(origin)));
    return origin;
  }

  /** Returns the line if it should be printed, along with any preceding context lines. */
  #select(line: Line): Line[] {
    const { streams, matches } = this.#options;
    if (!streams.some((one) => one === line.channel)) return [];
    const take = this.#takers.get(line.origin) ?? contextTaker<Line>(this.#options);
    this.#takers.set(line.origin, take);
    return take(line, matches(line.text));
  }

  /** Makes all other lines wait for the stored ones. */
  beginStored(): void {
    this.#stored = Promise.withResolvers();
    this.#merge.add(stored, this.#cli.io.clock.monotonic(), true);
  }

  async pushStored(
    lines: readonly { readonly line: FoundLine; readonly origin: LogOrigin }[],
    isFiltered: boolean,
  ): Promise<void> {
    const now = this.#cli.io.clock.monotonic();
    for (const { line, origin } of lines) {
      const { at, text, goesOn, stream, isContext, beginsGroup } = line;
      const channel = stream === 'stdout' || stream === 'stderr' ? stream : 'note';
      const mark = isMark(line) ? line : undefined;
      const whole: Line = { stream: stored, channel, at, text, goesOn, origin, mark, isContext, beginsGroup };
      for (const one of isFiltered || mark ? [whole] : this.#select(whole)) this.#merge.push(one, now);
    }
    await this.#flushFor(stored);
  }

  endStored(): void {
    this.#merge.end(stored);
    this.flush();
    this.#stored?.resolve();
  }

  /**
   * Adds an engine log to the merge. Other logs then wait for its lines to preserve the order.
   * @param hasStored its cell has searched the earlier containers
   * @param isFollowed with `hasStored`, its lines come after all stored lines regardless of timestamp
   */
  add(origin: LogOrigin, hasStored = false, isFollowed = false): LogListener {
    const { clock } = this.#cli.io;
    this.#origins.set(origin.id, this.know(origin));
    const after = hasStored && isFollowed ? this.#stored?.promise : undefined;
    const inTurn = (act: () => void): void => (after === undefined ? act() : void after.then(act));
    inTurn(() => {
      if (this.#origins.has(origin.id)) this.#merge.add(origin.id, clock.monotonic());
    });
    return {
      opened: (startedAt) =>
        inTurn(() => {
          if (!hasStored) this.#noteLateStart(origin, startedAt);
          this.#merge.opened(origin.id, clock.monotonic());
          this.flush();
        }),
      line: async (frame, channel) => {
        await after;
        await this.#push(origin, frame, channel);
      },
    };
  }

  end(origin: LogOrigin): void {
    this.#origins.delete(origin.id);
    this.#merge.end(origin.id);
    this.flush();
  }

  /** Notes that a container started after `--since`, so the gap is not mistaken for a period without output. */
  #noteLateStart({ name }: LogOrigin, startedAt = 0): void {
    const { since = Infinity } = this.#options;
    if (startedAt <= since || this.#late.has(name) || this.#late.size >= lateNotesMax) return;
    this.#late.add(name);
    const time = secondOf(this.#cli, startedAt);
    const note = `-- ${name}: logs begin at ${time}, when its container started. Earlier containers are not included --`;
    this.#cli.note(note);
  }

  /** Formats `web/2 host-a`, adding the version if the logs span several definitions. */
  #sourceOf(origin: LogOrigin): string {
    const isMixed = (this.#definitions.get(guidOf(origin))?.size ?? 0) > 1;
    const { cellId, definition } = origin;
    const more = isMixed && definition !== undefined ? ` version ${definition}` : '';
    return `${nameOf(origin)} ${cellId}${more}`;
  }

  async #push(origin: LogOrigin, frame: LogFrame, channel: 'stdout' | 'stderr'): Promise<void> {
    const count = (this.#received.get(origin) ?? 0) + 1;
    this.#received.set(origin, count);
    this.#longest = Math.max(this.#longest, count);

    const { until = Infinity } = this.#options;
    const stream = origin.id;
    const lines = frame.at > until ? [] : this.#select({ stream, channel, ...frame, origin });
    if (lines.length === 0) {
      this.#merge.opened(stream, this.#cli.io.clock.monotonic());
      return;
    }
    for (const line of lines) this.#merge.push(line, this.#cli.io.clock.monotonic());
    await this.#flushFor(stream);
  }

  async #flushFor(stream: string): Promise<void> {
    this.flush();
    while (this.#merge.isFull(stream)) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  /** Prints the lines that are due, and runs again when more are due. */
  flush(): void {
    const { clock } = this.#cli.io;
    this.#timer?.cancel();
    this.#timer = undefined;
    const { lines, stalled, againAt } = this.#merge.take(clock.monotonic());
    for (const line of lines) this.#print(line);
    this.#write();
    for (const id of stalled) {
      const origin = this.#origins.get(id);
      if (origin === undefined) continue;
      this.#cli.warn(
        `-- ${this.#sourceOf(origin)} has not responded for 10 s: its logs may be out of order --`,
      );
    }
    if (againAt !== undefined)
      this.#timer = clock.after(Math.max(1, againAt - clock.monotonic()), () => this.flush());
    for (const resume of this.#waiting.splice(0)) resume();
  }

  /** Prints all waiting lines in order, without waiting for more. */
  finish(): void {
    for (const origin of this.#origins.values()) this.#merge.end(origin.id);
    this.endStored();
    this.#timer?.cancel();
  }

  /** Batches lines into one write, which is much faster. */
  #write(): void {
    if (this.#out.length > 0) this.#cli.print(verbatim(this.#out.splice(0).join('\n')));
  }

  #warn(text: string): void {
    this.#write();
    this.#cli.warn(`-- ${text} --`);
  }

  #print(line: Line): void {
    const { origin, mark } = line;
    if (mark !== undefined) {
      if (mark.stream === 'gap') this.#afterGap.add(origin);
      return this.#warn(markText(nameOf(origin), mark, (at) => secondOf(this.#cli, at)));
    }
    if (this.#options.json) {
      const { name, cellId: cell, id, definition, sidecar } = origin;
      const record = {
        at: new Date(line.at).toISOString(),
        name,
        cell,
        id,
        definition,
        sidecar,
        stream: line.channel,
        text: line.text,
        ...(line.goesOn === true ? { goesOn: true } : {}),
        isContext: line.isContext,
        ...(this.#afterGap.delete(origin) || line.isAfterGap === true ? { isAfterGap: true } : {}),
      };
      return void this.#out.push(escapeData(JSON.stringify(record)));
    }
    if (line.isAfterGap === true) this.#warn(`${nameOf(origin)}: ${gapNote}`);
    if (line.beginsGroup === true && this.#hasPrinted) this.#out.push('--');
    this.#hasPrinted = true;
    const shown = { ...line, text: lineText(line) };
    this.#out.push(formatLogLine(shown, this.#sourceOf(origin), this.#width, this.#options));
  }
}

const guidOf = ({ name }: LogOrigin): string => name.split('/')[0] ?? name;
const nameOf = ({ name, sidecar }: LogOrigin): string =>
  sidecar === undefined ? name : `${name}:${sidecar}`;
