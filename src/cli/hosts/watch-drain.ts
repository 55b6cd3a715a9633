/**
 * Watches drains until they finish, redrawing in place on a terminal and otherwise printing one line per change. It
 * polls the server, so any terminal can start or stop watching at any time.
 */

import type { DrainView } from '../../api/cells/cell-shapes.ts';
import { someLines } from '../../base/core/text.ts';
import type { CellId } from '../../model/ids.ts';
import { isPreparingDrain } from '../../model/pending-drain.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { follow } from '../progress/follow.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { DrainReporter, drainSummary, moveLine, rowLine } from './drain-progress.ts';

const pollMs = 500;
const rowsShown = 8;

/** Returns the exit status: 0 if done, 1 if cancelled or failed, or 9 if an instance stopped without a replacement. */
export async function watchDrain(cli: Cli, cells: readonly CellId[]): Promise<number> {
  const reporters = cells.map((cellId) => new DrainReporter(cellId));
  const views = await followDrains(cli, reporters, hasEnded);
  if (isMachineOutput(cli)) await printData(cli, views);
  const verdicts = reporters.map((reporter, place) => reporter.verdict(views[place] as DrainView));
  for (const { text, exit } of verdicts) (exit === exitCodes.done ? cli.note : cli.warn)(text);
  return Math.max(...verdicts.map(({ exit }) => exit));
}

const hasEnded = ({ done, spec }: DrainView): boolean =>
  spec?.pendingDrain === undefined ? done || spec?.drain === undefined : !isPreparingDrain(spec);

/** Follows the volume moves that precede a host's drain, for as long as they take. */
export async function watchMoves(cli: Cli, host: CellId): Promise<void> {
  await followDrains(cli, [new DrainReporter(host)], ({ spec }) => !isPreparingDrain(spec));
}

function followDrains(
  cli: Cli,
  reporters: readonly DrainReporter[],
  isDone: (view: DrainView) => boolean,
): Promise<DrainView[]> {
  const cells = reporters.map(({ cellId }) => cellId as CellId);
  const names = cells.join(' ');
  const ask = (id: CellId) => cli.client.call('getDrain', { params: { id } }, { signal: cli.signal });
  return follow(cli, {
    what: 'the drain',
    howToWatch: `skep host drain --watch ${names}`,
    afterInterrupt: `To cancel the drain: skep host undrain ${names}`,
    everyMs: pollMs,
    ask: () => Promise.all(cells.map(ask)),
    isDone: (now) => now.every(isDone),
    lines: (now) => now.flatMap((view) => viewLines(view, cli.io.clock.now())),
    news: (now) => now.flatMap((view, place) => reporters[place]?.lines(view) ?? []),
  });
}

function viewLines(view: DrainView, now: number): string[] {
  const details = view.moves?.map(moveLine) ?? view.rows.map(rowLine);
  return [drainSummary(view, now), ...someLines(details, rowsShown).map((line) => `  ${line}`)];
}
