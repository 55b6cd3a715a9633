/**
 * How a command follows a change. The cluster carries the change out, so Ctrl-C, a time-out or a lost server ends only
 * the watching. The command then says so, and how to watch again.
 */

import { pause } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { type Retry, retried } from '../client/retry.ts';
import type { Cli } from './cli.ts';
import { escapeText } from './core/escape.ts';
import { exitCodes } from './core/exit-codes.ts';
import { formatDuration } from './core/format.ts';
import { clip } from './core/table.ts';
import { retryOf } from './feeds.ts';
import { redrawer } from './redraw.ts';

export interface Change {
  /** The subject of "… continues", such as `the drain`. */
  readonly what: string;
  /** The command that shows how far it is. */
  readonly howToWatch: string;
  /** One more line after Ctrl-C, such as how to cancel the change. */
  readonly afterInterrupt?: string;
}

/** The state, again and again: by asking, or from a feed that ends only when the signal aborts. */
type Source<T> =
  | { readonly ask: () => Promise<T>; readonly everyMs: number }
  | { readonly answers: (retry: Retry) => AsyncIterable<T> };

export type Following<T> = Change &
  Source<T> & {
    /** May throw, for a change that will never be done. */
    readonly isDone: (answer: T, waitedMs: number) => boolean;
    /** The picture that a terminal shows until the end. */
    readonly lines?: (answer: T) => readonly string[];
    /** What is new in this answer. It is printed where there is no picture. */
    readonly news?: (answer: T) => readonly string[];
    readonly timeoutMs?: number;
    /** How long it tries without a server. Absent: a minute. */
    readonly patienceMs?: number;
  };

/** Asks at once, and again `everyMs` after each answer. */
export const polled = <T>(retry: Retry, everyMs: number, ask: () => Promise<T>): AsyncIterable<T> =>
  retried(retry, async function* () {
    do yield await ask();
    while (await pause(retry.clock, everyMs, retry.signal));
  });

/** For `news`: a line when it differs from the one before. */
export function whenChanged<T>(lineOf: (answer: T) => string): (answer: T) => string[] {
  let told = '';
  return (answer) => {
    const [last, line] = [told, lineOf(answer)];
    told = line;
    return line === last || line === '' ? [] : [line];
  };
}

/** Returns the answer that is done. Throws at Ctrl-C, at the time-out, and after a minute without a server. */
export async function follow<T>(cli: Cli, following: Following<T>): Promise<T> {
  const { clock } = cli.io;
  const { timeoutMs, patienceMs, lines } = following;
  const since = clock.monotonic();
  const picture = pictureOf(cli);
  const stop = new AbortController();
  const retry = { ...followingRetry(cli, picture, stop.signal), ...(patienceMs && { patienceMs }) };
  let hasLooked = false;
  let isLate = false;
  // Even the shortest time allows one look.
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
  tellInterrupt(cli, following);
  throw cli.signal.reason;
}

async function* answersOf<T>(following: Following<T>, retry: Retry): AsyncGenerator<T> {
  try {
    yield* 'ask' in following ? polled(retry, following.everyMs, following.ask) : following.answers(retry);
  } catch (error) {
    if (!(error instanceof SkepError && error.retryable)) throw error;
    const hint = `${following.what} may still be in progress. Once a server is reachable, run: ${following.howToWatch}`;
    throw new SkepError(error.code, error.message, { hint, cause: error });
  }
}

// The parts below also serve the waits for an LRP and a task, whose verdicts depend on timers of their own.

export interface Picture {
  /** False without a terminal, and with -q. */
  readonly isShown: boolean;
  /** No lines: erases it. */
  draw(lines: readonly string[]): void;
}

/** Progress on standard error, drawn over what was drawn before. */
export function pictureOf({ io: { stderr, env }, flags }: Cli): Picture {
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

/** A note erases the picture first. Otherwise the next picture would be drawn over the note. */
export const followingRetry = (cli: Cli, picture: Picture | undefined, stop: AbortSignal): Retry => ({
  ...retryOf(cli),
  signal: AbortSignal.any([cli.signal, stop]),
  hasAnswered: true,
  note(text) {
    picture?.draw([]);
    cli.note(text);
  },
});

const timeoutText = ({ what, howToWatch }: Change, ms: number): string =>
  `stopped waiting after ${formatDuration(ms)}; ${what} continues in the background. To check progress: ${howToWatch}`;

/** Returns the exit status. */
export function tellTimeout(cli: Cli, change: Change, ms: number): number {
  cli.warn(`skep: ${timeoutText(change, ms)}`);
  return exitCodes.timedOut;
}

/** Returns an exit status, which `runCli` replaces with that of the signal. */
export function tellInterrupt(cli: Cli, { what, howToWatch, afterInterrupt }: Change): number {
  cli.warn(`Stopped watching; ${what} continues: ${howToWatch}`);
  if (afterInterrupt !== undefined) cli.warn(afterInterrupt);
  return exitCodes.failed;
}
