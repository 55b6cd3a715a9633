/**
 * Watches drains until they finish, redrawing in place on a terminal and otherwise printing one line per change. It
 * polls the server, so any terminal can start or stop watching at any time.
 */

import type { DrainView } from '../../api/cells/cell-shapes.ts';
import { someLines } from '../../base/core/text.ts';
import type { CellId } from '../../model/ids.ts';
import { type Cli, isData, printData } from '../cli.ts';
import { follow } from '../follow.ts';
import { DrainReporter, drainSummary, rowLine } from './drain-progress.ts';

const pollMs = 500;
const rowsShown = 8;

/** Returns the exit status: 0 if done, 1 if cancelled, or 9 if an instance stopped without a replacement. */
export async function watchDrain(cli: Cli, cells: readonly CellId[]): Promise<number> {
  const tellers = cells.map((cellId) => new DrainReporter(cellId));
  const names = cells.join(' ');
  const ask = (id: CellId) => cli.client.call('getDrain', { params: { id } }, { signal: cli.signal });
  const views = await follow(cli, {
    what: 'the drain',
    howToWatch: `skep host drain --watch ${names}`,
    afterInterrupt: `To cancel the drain: skep host undrain ${names}`,
    everyMs: pollMs,
    ask: () => Promise.all(cells.map(ask)),
    isDone: (now) => now.every(({ done, spec }) => done || spec?.drain === undefined),
    lines: (now) => now.flatMap((view) => viewLines(view, cli.io.clock.now())),
    news: (now) => now.flatMap((view, place) => tellers[place]?.lines(view) ?? []),
  });
  if (isData(cli)) await printData(cli, views);
  const verdicts = tellers.map((reporter, place) => reporter.verdict(views[place] as DrainView));
  for (const { text } of verdicts) cli.note(text);
  return Math.max(...verdicts.map(({ exit }) => exit));
}

function viewLines(view: DrainView, now: number): string[] {
  return [
    drainSummary(view, now),
    ...someLines(view.rows.map(rowLine), rowsShown).map((line) => `  ${line}`),
  ];
}
