/**
 * Waits for an LRP to reach its desired state. Progress is redrawn in place on a terminal, or printed one line per
 * change otherwise.
 */

import type { Timer } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someLines } from '../../base/core/text.ts';
import { watchRows } from '../../client/retry.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { endedByItself, neverRan } from '../../model/crash-cause.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { lastCrash } from '../../model/old-reason.ts';
import { exitCodeOf, exitCodes } from '../core/exit-codes.ts';
import { type Cli, isMachineOutput } from '../session/cli.ts';
import { waitLimit } from '../session/wait-limit.ts';
import {
  type ChangeOutcome,
  ChangeReporter,
  changeOutcome,
  containersOf,
  instanceLine,
  isUnplaced,
  type Seen,
  settleMs,
  steadyMs,
  summarize,
} from './change-reporter.ts';
import {
  type Change,
  followingRetry,
  type ProgressDisplay,
  progressDisplay,
  reportInterrupt,
  reportTimeout,
} from './follow.ts';

const linesShown = 6;
/** Above this many instances, printing every change would be too noisy. */
const crowd = 20;
const crowdEveryMs = 1_000;

export interface Wait {
  readonly guid: string;
  /** How many instances should run. */
  readonly wanted: number;
  /** The record the server acknowledged. Older versions from a lagging server are ignored. */
  readonly desired: Pick<DesiredLrp, 'epoch' | 'modificationIndex' | 'checks' | 'healthcheck'>;
  readonly timeoutMs: number;
  /** The command that undoes the request. */
  readonly takeBack: string;
}

type Outcome =
  | Exclude<ChangeOutcome, { kind: 'waiting' }>
  | { readonly kind: 'timeout' }
  /** Someone else changed the LRP, so the awaited state will never be reached. */
  | { readonly kind: 'overruled'; readonly by: string }
  | { readonly kind: 'interrupted' };

export const changeOfLrp = (guid: string): Change => ({
  what: `the change to ${guid}`,
  howToWatch: `skep why ${guid}`,
});

/** Returns the exit status: 0 done, 1 crashed, 5 unschedulable, 6 timed out. Ctrl-C only stops watching. */
export async function awaitLrp(cli: Cli, wait: Wait): Promise<number> {
  const picture = progressDisplay(cli);
  const progress = picture.isShown ? screenProgress(picture, wait.guid) : lineProgress(cli, wait.guid);
  const outcome = await outcomeOf(cli, wait, picture, progress).finally(() => picture.draw([]));
  return tellOutcome(cli, wait, outcome, progress);
}

async function outcomeOf(
  cli: Cli,
  wait: Wait,
  picture: ProgressDisplay,
  progress: Progress,
): Promise<Outcome> {
  const { clock } = cli.io;
  const stop = new AbortController();
  const retry = followingRetry(cli, picture, stop.signal);
  const { promise, resolve, reject } = Promise.withResolvers<Outcome>();
  let seen: Seen = { wanted: wait.wanted, instances: [] };
  let unplacedSince: number | undefined;
  const steady = steadiness(cli, wait, () => decide());
  const decide = (): void => {
    if (!seen.instances.some(isUnplaced)) unplacedSince = undefined;
    else unplacedSince ??= clock.monotonic();
    const verdict = changeOutcome(seen, unplacedSince === undefined ? 0 : clock.monotonic() - unplacedSince);
    if (verdict.kind === 'waiting' || (verdict.kind === 'done' && !steady.holds(seen))) return;
    resolve(verdict);
  };
  const deadline = waitLimit(cli, wait.timeoutMs, () => resolve({ kind: 'timeout' }));
  const watching = (async () => {
    for await (const rows of watchRows<ActualLrp>(retry, { kind: 'instances', guid: wait.guid })) {
      seen = { wanted: seen.wanted, instances: [...rows.values()].sort((a, b) => a.index - b.index) };
      progress.show(seen);
      deadline.see(seen.instances.some(({ pulling, step }) => (pulling ?? step) !== undefined));
      decide();
    }
    resolve({ kind: 'interrupted' });
  })().catch(reject);
  let again = clock.after(settleMs, repeat);
  function repeat(): void {
    decide();
    changeOf(cli, { ...wait, wanted: seen.wanted }, retry.signal).then((change) => {
      if (change?.by !== undefined) resolve({ kind: 'overruled', by: change.by });
      if (change?.wanted === undefined) return;
      seen = { ...seen, wanted: change.wanted };
      decide();
    }, reject);
    again = clock.after(settleMs, repeat);
  }
  try {
    return await promise;
  } finally {
    deadline.cancel();
    again.cancel();
    steady.stop();
    stop.abort();
    await watching;
  }
}

interface Steadiness {
  /** Whether the same containers have been up long enough. If not, `look` is called once that time has passed. */
  holds(seen: Seen): boolean;
  stop(): void;
}

function steadiness({ io: { clock } }: Cli, { wanted, desired }: Wait, look: () => void): Steadiness {
  const areChecked = wanted === 0 || desired.checks.length > 0 || desired.healthcheck?.test !== undefined;
  const beganAt = clock.monotonic();
  let neededMs = 0;
  let containers: string | undefined;
  let since = 0;
  let timer: Timer | undefined;
  return {
    holds(seen) {
      const now = clock.monotonic();
      if (containers !== containersOf(seen)) {
        [containers, since] = [containersOf(seen), now];
        neededMs = areChecked ? 0 : steadyMs(now - beganAt);
        timer?.cancel();
        timer = neededMs === 0 ? undefined : clock.after(neededMs, look);
      }
      return now - since >= neededMs;
    },
    stop: () => timer?.cancel(),
  };
}

interface Meanwhile {
  /** Describes the change someone else made to the LRP. */
  readonly by?: string;
  /** A new instance count chosen by Skep, based on load or the eligible cells. */
  readonly wanted?: number;
}

/** Returns undefined if the LRP has not changed in a way that affects the wait. */
async function changeOf(
  { client }: Cli,
  { guid, wanted, desired: ours }: Wait,
  signal: AbortSignal,
): Promise<Meanwhile | undefined> {
  try {
    const { desired } = await client.call('getLrp', { params: { guid: guid as ProcessGuid } }, { signal });
    const isNewer = desired.epoch !== ours.epoch || desired.modificationIndex > ours.modificationIndex;
    if (!isNewer) return undefined;
    if (desired.removedAt !== undefined) return removed;
    const { instances, everyCell, autoscaled } = desired;
    if (instances === wanted) return undefined;
    return everyCell === true || autoscaled !== undefined
      ? { wanted: instances }
      : { by: `scaled it to ${instances}` };
  } catch (error) {
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return removed;
    if (signal.aborted || (error instanceof SkepError && error.retryable)) return undefined;
    throw error;
  }
}

const removed: Meanwhile = { by: 'removed it' };

function tellOutcome(
  cli: Cli,
  { guid, timeoutMs, takeBack }: Wait,
  outcome: Outcome,
  progress: Progress,
): number {
  const last = progress.last();
  const tell = (lines: readonly string[]): void =>
    tellLines(
      cli,
      lines.filter((line) => !progress.hasTold(line)),
    );
  switch (outcome.kind) {
    case 'done':
      if (!isMachineOutput(cli) && cli.format !== 'name' && last !== undefined)
        cli.print(summarize(guid, last));
      return exitCodes.done;
    case 'crashed':
      tell(outcome.lines);
      cli.warn(
        `Skep will retry with exponential backoff. For details: skep why ${guid}${saidSomething(last, guid)}`,
      );
      if (last?.instances.some((lrp) => endedByItself(lastCrash(lrp))))
        cli.warn(
          'The container exited successfully. For a command that should run only once, use: skep task run',
        );
      return exitCodes.failed;
    case 'unplaced':
      tell(outcome.lines);
      cli.warn(
        `The service will start as soon as a host has enough capacity. For details: skep why ${guid}. To undo: ${takeBack}`,
      );
      return exitCodes.unplaced;
    case 'overruled':
      cli.warn(
        `${guid}: someone else ${outcome.by} while this command was waiting. For details: skep events ${guid}`,
      );
      return exitCodeOf('ResourceConflict');
    case 'timeout':
      if (last !== undefined) tell(notReady(last));
      return reportTimeout(cli, changeOfLrp(guid), timeoutMs);
    case 'interrupted':
      return reportInterrupt(cli, changeOfLrp(guid));
  }
}

/** Suggests `skep logs` only if a crashed instance actually ran, since there is no log otherwise. */
function saidSomething(seen: Seen | undefined, guid: string): string {
  const ran = seen?.instances.some((lrp) => {
    const cause = lastCrash(lrp);
    return cause !== undefined && !neverRan(cause);
  });
  return ran === true ? `, skep logs --previous ${guid}` : '';
}

function tellLines(cli: Cli, lines: readonly string[]): void {
  for (const line of someLines(lines, linesShown)) cli.warn(line);
}

const notReady = (seen: Seen): string[] =>
  seen.instances
    .filter((lrp) => lrp.state !== 'RUNNING' || !lrp.routable || lrp.index >= seen.wanted)
    .map((lrp) => instanceLine(lrp, seen.wanted));

interface Progress {
  show(seen: Seen): void;
  last(): Seen | undefined;
  /** Whether the operator can still see the line. */
  hasTold(line: string): boolean;
}

/** Prints a line for each change. With many instances it prints a summary now and then instead. */
function lineProgress(cli: Cli, guid: string): Progress {
  const { clock } = cli.io;
  const reporter = new ChangeReporter();
  const said = new Set<string>();
  let last: Seen | undefined;
  let nextAt = 0;
  const say = (line: string): void => {
    if (cli.flags.quiet === true) return;
    said.add(line);
    cli.note(line);
  };
  return {
    show(seen) {
      last = seen;
      const lines = reporter.lines(seen);
      if (Math.max(seen.wanted, seen.instances.length) <= crowd) return lines.forEach(say);
      const summary = summarize(guid, seen);
      if (clock.monotonic() < nextAt || said.has(summary)) return;
      nextAt = clock.monotonic() + crowdEveryMs;
      say(summary);
    },
    last: () => last,
    hasTold: (line) => said.has(line) && reporter.hasTold(line),
  };
}

/** Redraws a summary and the unready instances in place. */
function screenProgress(picture: ProgressDisplay, guid: string): Progress {
  let last: Seen | undefined;
  return {
    show(seen) {
      last = seen;
      const details = someLines(notReady(seen), linesShown);
      picture.draw([summarize(guid, seen), ...details.map((line) => `  ${line}`)]);
    },
    last: () => last,
    hasTold: () => false,
  };
}
