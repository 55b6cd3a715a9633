/** Prints a task's output while `skep task run` waits for it to finish. */

import { gapNote, type LogFrame } from '../../api/cells/stream-frames.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type LogListener, readLog } from '../../client/log-source.ts';
import { defaults } from '../../model/defaults.ts';
import { escapeLines, escapeLogLine } from '../core/escape.ts';
import { logReader } from '../logs/log-flags.ts';
import type { Cli } from '../session/cli.ts';
import type { OutStream } from '../terminal/io.ts';

/** How long to wait for the log to end after the task does. A lost cell never reports the end. */
const drainMs = 5_000;

/** Escapes control characters on a terminal. Files and pipes get the text unchanged. */
export function passOn(stream: OutStream, text: string): void {
  stream.write(stream.isTTY === true ? escapeLines(text) : text);
}

/** Matches the log's placeholders for binary data and masked secrets. */
const replaced = /\uFFFD|\[(secret [\w.-]+|variable [^\]\s]+|password of the command)\]/;

export class TaskOutput {
  readonly #cli: Cli;
  readonly #guid: string;
  readonly #advice: string;
  readonly #stop = new AbortController();
  #following: Promise<void> | undefined;
  #isOpen = false;
  #isOver = false;
  #isChanged = false;
  #hasGap = false;

  /** @param advice how to get the exact output, if the command supports that */
  constructor(cli: Cli, guid: string, advice = '') {
    this.#advice = advice;
    this.#cli = cli;
    this.#guid = guid;
  }

  /** True if redirected stdout received altered or incomplete output. */
  get isDamaged(): boolean {
    return this.#isChanged || (this.#hasGap && this.#cli.io.stdout.isTTY !== true);
  }

  /** Starts reading when the task runs. Calling it again does nothing. */
  follow(): void {
    this.#following ??= this.#read(true);
    // `finish` reports the error.
    this.#following.catch(() => undefined);
  }

  /**
   * Call when the task has ended. Resolves once all output is printed, or after warning that some is missing.
   * @param isStopped Skep stopped the task, so it is marked finished while its command still has a grace period
   */
  async finish(isStopped: boolean): Promise<void> {
    const waitMs = drainMs + (isStopped ? defaults.stopGraceMs : 0);
    this.#isOver = true;
    const { io, signal } = this.#cli;
    const late = (): Error =>
      new SkepError('Timeout', `timed out after ${waitMs / 1_000} s waiting for the rest of its logs`);
    try {
      await withDeadline(io.clock, waitMs, signal, late, async () => {
        if (this.#isOpen) return await this.#following;
        // The task ended before its log could be opened.
        this.#stop.abort();
        await this.#read(false);
      });
    } catch (error) {
      this.#hasGap = true;
      if (signal.aborted) return;
      const reason = messageOf(error);
      this.#cli.warn(
        `Some output from ${this.#guid} is missing: ${reason}. To see all of it: skep task logs ${this.#guid}`,
      );
    } finally {
      this.#stop.abort();
    }
  }

  /** Call this when the task never had a container. */
  stop(): void {
    this.#isOver = true;
    this.#stop.abort();
  }

  #print(stream: OutStream, { text, goesOn, ending = '\n', isAfterGap }: LogFrame): void {
    if (isAfterGap === true) this.#cli.warn(`-- ${gapNote} --`);
    this.#hasGap ||= isAfterGap === true;
    const isTerminal = stream.isTTY === true;
    if (!isTerminal && stream === this.#cli.io.stdout) this.#warnOfChange(text);
    const shown = isTerminal ? escapeLogLine(text, this.#cli.colour) : text;
    const end = isTerminal ? '\n' : ending;
    stream.write(goesOn === true ? shown : shown + end);
  }

  /** Warns about altered output, since a dump that went through the log looks complete but cannot be restored. */
  #warnOfChange(text: string): void {
    if (this.#isChanged || !replaced.test(text)) return;
    this.#isChanged = true;
    this.#cli.warn(
      `Secrets are masked and binary data is omitted in the logs of ${this.#guid}. ${this.#advice}`.trim(),
    );
  }

  async #read(follow: boolean): Promise<void> {
    const { signal } = this.#cli;
    const ends = follow ? AbortSignal.any([signal, this.#stop.signal]) : signal;
    const listener: LogListener = {
      opened: () => {
        this.#isOpen = true;
      },
      line: async (frame, channel) => this.#print(this.#cli.io[channel], frame),
    };
    const query = {
      target: this.#guid,
      task: true,
      follow,
      previous: false,
      tail: undefined,
      since: undefined,
    };
    await readLog({ ...logReader(this.#cli), signal: ends }, query, listener, () => !this.#isOver);
  }
}
