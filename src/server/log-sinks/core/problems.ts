/** Reports problems with log sinks. */

import type { SinkView } from '../../../api/log-sinks/sink-routes.ts';
import { type FoundProblem, problem } from '../../../api/status/problem.ts';
import { justRun, lookAt } from '../../../base/core/advice.ts';
import { spanOf } from '../../../base/core/words.ts';
import type { Millis } from '../../../model/ids.ts';
import { cellsText, lossesOf } from '../../../wording/log-sinks/sink-text.ts';

export const behindMaxMs = 15 * 60_000;
/** Lost lines cannot be recovered, so the problem simply expires. */
const lossShownMs = 60 * 60_000;

export const sinkProblems = (sinks: readonly SinkView[], now: Millis): FoundProblem[] =>
  sinks.flatMap((sink) => [...failing(sink), ...losses(sink, now)]);

/** Failing and lagging share one problem code, so catching up after a failure raises no second alert. */
function failing({ name, shown, cells }: SinkView): FoundProblem[] {
  const broken = cells.filter(({ failure }) => failure?.isLasting);
  const [first] = broken.flatMap(({ failure }) => failure ?? []).sort((a, b) => a.since - b.since);
  if (first !== undefined) {
    const text = `log sink ${name} (${shown}) is failing on ${cellsText(broken)}: ${first.reason}`;
    const draft = {
      since: first.since,
      short: `sink ${name} is failing`,
      text,
      ...justRun('test it', 'sink', 'test', name),
    };
    return [problem('sink.failing', { subject: name, ...draft })];
  }
  const late = cells.filter(({ behindMs = 0 }) => behindMs >= behindMaxMs);
  if (late.length === 0) return [];
  const span = spanOf(Math.max(...late.map(({ behindMs = 0 }) => behindMs)));
  const text = `delivery to log sink ${name} (${shown}) is delayed by up to ${span} on ${cellsText(late)}`;
  return [
    problem('sink.failing', {
      subject: name,
      short: `sink ${name} is lagging`,
      text,
      ...lookAt('sink', 'ls'),
    }),
  ];
}

function losses({ name, cells }: SinkView, now: Millis): FoundProblem[] {
  const recent = lossesOf(cells).filter(({ at }) => now - at < lossShownMs);
  if (recent.length === 0) return [];
  const short = `sink ${name} is missing log lines`;
  const text = `${short}: ${recent.map((loss) => loss.text).join('; ')}`;
  return [problem('sink.missed', { subject: name, short, text, ...lookAt('sink', 'ls') })];
}
