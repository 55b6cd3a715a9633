/**
 * Watches a change that the cluster carries out. Ctrl-C, a timeout or a lost server only stops the watch, and the
 * command prints how to resume it.
 */

import { pause } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type Retry, retried } from '../../client/retry.ts';
import { escapeText } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatDuration } from '../core/format.ts';
import { clip } from '../core/table.ts';
import type { Cli } from '../session/cli.ts';
import { retryOptionsOf } from '../session/feeds.ts';
import { redrawer } from '../terminal/redraw.ts';

export interface Change {
  /** The subject of "… continues", such as `the drain`. */
  readonly what: string;
  /** The command that shows the change's progress. */
  readonly howToWatch: string;
  /** An extra line printed after Ctrl-C, such as how to cancel the change. */
  readonly afterInterrupt?: string;
}

/** The source of state updates: polling, or a feed that runs until the signal aborts. */
type Source<T> =
  | { readonly ask: () => Promise<T>; readonly everyMs: number }
  | { readonly answers: (retry: Retry) => AsyncIterable<T> };

export type Following<T> = Change &
  Source<T> & {
    /** May throw if the change can never complete. */
    readonly isDone: (answer: T, waitedMs: number) => boolean;
    /** The live progress lines shown on a terminal. */
    readonly lines?: (answer: T) => readonly string[];
    /** Describes what changed in this response. Printed when there is no live display. */
    readonly news?: (answer: T) => readonly string[];
    readonly timeoutMs?: number;
    /** How long to retry while no server is reachable. Defaults to one minute. */
    readonly patienceMs?: number;
  };

/** Polls immediately, then `everyMs` after each response. */
export const pollEvery = <T>(retry: Retry, everyMs: number, ask: () => Promise<T>): AsyncIterable<T> =>
  retried(retry, async function* () {
    do yield await ask();
    while (await pause(retry.clock, everyMs, retry.signal));
  });

/** Builds a `news` callback that emits a line only when it changes. */
export function whenChanged<T>(lineOf: (answer: T) => string): (answer: T) => string[] {
  let told = '';
  return (answer) => {
    const [last, line] = [told, lineOf(answer)];
    told = line;
    return line === last || line === '' ? [] : [line];
  };
}

/**
 * Returns the first response that satisfies `isDone`. Throws on Ctrl-C, on timeout, or after `patienceMs` without a
 * server.
 */
export async function follow<T>(cli: Cli, following: Following<T>): Promise<T> {
  const { clock } = cli.io;
  const { timeoutMs, patienceMs, lines } = following;
  const since = clock.monotonic();
  const picture = progressDisplay(cli);
  const stop = new AbortController();
  const retry = { ...followingRetry(cli, picture, stop.signal), ...(patienceMs && { patienceMs }) };
  let hasLooked = false;
  let isLate = false;
  // Wait for at least one response, however short the timeout.
  const onLate = (): void => {
    isLate = true;
    if (hasLooked) stop.abort();
  };
  const limit = timeoutMs === undefined ? undefined : clock.after(timeoutMs, onLate);
  try {
    for await (const answer of answersOf(following, retry)) {
      hasLooked = true;
      const isDone = following.isDone(answer, clock.monotonic() - since);
      const news = following.news?.(answer) ?? [];
      if (lines === undefined || !picture.isShown) for (const line of news) cli.note(line);
      else if (!isDone) picture.draw(lines(answer));
      if (isDone) return answer;
      if (isLate) break;
    }
  } finally {
    limit?.cancel();
    stop.abort();
    picture.draw([]);
  }
  if (!cli.signal.aborted) throw new SkepError('Timeout', timeoutText(following, timeoutMs ?? 0));
  reportInterrupt(cli, following);
  throw cli.signal.reason;
}

async function* answersOf<T>(following: Following<T>, retry: Retry): AsyncGenerator<T> {
  try {
    yield* 'ask' in following ? pollEvery(retry, following.everyMs, following.ask) : following.answers(retry);
  } catch (error) {
    if (!(error instanceof SkepError && error.retryable)) throw error;
    const hint = `${following.what} may still be in progress. Once a server is reachable, run: ${following.howToWatch}`;
    throw new SkepError(error.code, error.message, { hint, cause: error });
  }
}

// The helpers below are also used to wait for LRPs and tasks, whose outcomes depend on their own timers.

export interface ProgressDisplay {
  /** Whether progress is displayed. False without a terminal or with -q. */
  readonly isShown: boolean;
  /** An empty array clears the display. */
  draw(lines: readonly string[]): void;
}

/** Creates a progress display that redraws in place on stderr. */
export function progressDisplay({ io: { stderr, env }, flags }: Cli): ProgressDisplay {
  const isShown = stderr.isTTY === true && env['TERM'] !== 'dumb' && flags.quiet !== true;
  const draw = redrawer(stderr);
  let drawn = '';
  return {
    isShown,
    draw(lines) {
      if (!isShown || lines.join('\n') === drawn) return;
      drawn = lines.join('\n');
      draw(lines.map((line) => clip(escapeText(line), (stderr.columns ?? 80) - 1)));
    },
  };
}

/** Clears the progress display before each note, so the next redraw does not overwrite the note. */
export const followingRetry = (cli: Cli, picture: ProgressDisplay | undefined, stop: AbortSignal): Retry => ({
  ...retryOptionsOf(cli),
  signal: AbortSignal.any([cli.signal, stop]),
  hasAnswered: true,
  note(text) {
    picture?.draw([]);
    cli.note(text);
  },
});

const timeoutText = ({ what, howToWatch }: Change, ms: number): string =>
  `stopped waiting after ${formatDuration(ms)}; ${what} continues in the background. To check progress: ${howToWatch}`;

/** Reports the timeout and returns the exit status. */
export function reportTimeout(cli: Cli, change: Change, ms: number): number {
  cli.warn(`skep: ${timeoutText(change, ms)}`);
  return exitCodes.timedOut;
}

/** Returns an exit status, which `runCli` replaces with that of the signal. */
export function reportInterrupt(cli: Cli, { what, howToWatch, afterInterrupt }: Change): number {
  cli.warn(`Stopped watching; ${what} continues: ${howToWatch}`);
  if (afterInterrupt !== undefined) cli.warn(afterInterrupt);
  return exitCodes.failed;
}
