/**
 * The instance page: state, history, health, last crash, resource usage and placement. Charts appear beside the text on
 * wide screens and above it otherwise.
 */

import { type ContainerSample, statsIntervalMs } from '../../../api/cells/stats-shapes.ts';
import { type InstanceSubject, subjectName } from '../actions/subject.ts';
import { answerOf, eventsOf, gap, heading, problemLines, scoreLines, whyLines } from '../answer-lines.ts';
import { chartsOf, drawCharts, sparkRows } from '../chart.ts';
import { historyLines } from '../event-lines.ts';
import { type Facts, logLines, samplesOf } from '../facts.ts';
import { warn } from '../keys.ts';
import { type Page, type PageContext, poll, type Want } from '../page.ts';
import { resourceOf } from '../resource.ts';
import { type Shared, withPart } from '../split/with-part.ts';
import { eventsWant, whyWant } from '../subject-feeds.ts';
import type { TextLine } from '../text-line.ts';
import { textPage } from '../text-page.ts';
import { containerLines, crashLines, factLines } from './instance-lines.ts';

/** Number of log lines to show from the crashed container. */
const lastLinesMax = 8;
/** Minimum width for showing the charts beside the text. */
const wideColumns = 120;

export function instancePage(subject: InstanceSubject): Page {
  const name = subjectName(subject);
  const query = { guid: subject.guid, index: subject.index };
  const text = textPage({
    kind: 'instance',
    crumb: name,
    title: `instance ${name}`,
    wants: [poll('instance', 'listInstances', { query }, statsIntervalMs), eventsWant(subject)],
    moreWants: (facts) => moreWants(subject, facts),
    resource: (facts) => resourceOf(subject, { cell: recordOf(facts)?.cellId ?? '' }),
    more: { enter: () => warn(`already viewing ${name}`) },
    lines: (facts, context) => instanceLines(name, facts, context),
    command: () => `skep why ${name}`,
  });
  return withPart(text, withCharts);
}

const recordsOf = (facts: Facts) => answerOf(facts, 'instance', 'listInstances')?.rows;

/** Returns the ordinary record, falling back to the one that is waiting to be replaced. */
const recordOf = (facts: Facts) =>
  recordsOf(facts)?.find(({ presence }) => presence === 'ORDINARY') ?? recordsOf(facts)?.[0];

// Each container and crash gets its own feed ID, so data from an earlier one is never shown.
const statsId = (facts: Facts): string => `stats ${recordOf(facts)?.instanceGuid}`;
const lastId = (facts: Facts): string => `last ${recordOf(facts)?.crashCount}`;

/** Requests stats only while the instance is running, and last log lines only after a crash. */
function moreWants(subject: InstanceSubject, facts: Facts): readonly Want[] {
  const { state, crashCount = 0 } = recordOf(facts) ?? {};
  const target = { instance: subjectName(subject) };
  const wants = [whyWant(subject, state === 'CLAIMED')];
  if (state === 'RUNNING') wants.push({ kind: 'stats', id: statsId(facts), target });
  if (crashCount > 0)
    wants.push({ kind: 'logs', id: lastId(facts), request: { target, tail: lastLinesMax, previous: true } });
  return wants;
}

/** Anything that needs attention comes first. */
function instanceLines(name: string, facts: Facts, context: PageContext): readonly TextLine[] {
  const records = recordsOf(facts);
  const why = answerOf(facts, 'why', 'why');
  const history = historyLines(eventsOf(facts), context);
  return [
    ...problemLines(facts),
    ...(why === undefined ? [] : [...whyLines({ ...why, standing: undefined, events: [] }, context), gap]),
    ...(records?.length === 0 ? [{ text: `instance ${name} not found`, role: 'warn' as const }] : []),
    ...(records ?? []).flatMap((record, at) => [...(at === 0 ? [] : [gap]), ...factLines(record, context)]),
    ...containerLines(samplesOf(facts, statsId(facts)).at(-1)?.containers),
    ...crashLines(recordOf(facts), logLines(facts, lastId(facts)).slice(-lastLinesMax), context),
    ...scoreLines(why ?? {}),
    ...(history.length === 0 ? [] : [gap, heading('History'), ...history]),
  ];
}

/** Adds two samples. Traffic is not summed: the containers share a network, so each reports the total. */
const together = (a: ContainerSample, b: ContainerSample): ContainerSample => ({
  ...a,
  cpuPercent: a.cpuPercent + b.cpuPercent,
  memoryBytes: a.memoryBytes + b.memoryBytes,
  memoryLimitBytes: a.memoryLimitBytes && b.memoryLimitBytes && a.memoryLimitBytes + b.memoryLimitBytes,
  diskReadBytesPerS: a.diskReadBytesPerS + b.diskReadBytesPerS,
  diskWriteBytesPerS: a.diskWriteBytesPerS + b.diskWriteBytesPerS,
});

function withCharts(facts: Facts, { size: { columns, rows } }: PageContext): Shared | undefined {
  const history = samplesOf(facts, statsId(facts)).flatMap(({ containers }) =>
    containers.length === 0 ? [] : containers.reduce(together),
  );
  const isWide = columns >= wideColumns;
  if (history.length === 0 || (!isWide && rows < 2 * sparkRows)) return undefined;
  const charts = chartsOf(history, history.at(-1)?.memoryLimitBytes);
  const part: Shared['part'] = {
    wants: [],
    draw(canvas, _, context) {
      drawCharts(canvas, charts, context);
      return canvas.rows;
    },
  };
  const [x, y] = [Math.floor(columns * 0.58), sparkRows + 1];
  return isWide
    ? {
        part,
        page: { x: 0, y: 0, columns: x, rows },
        area: { x: x + 2, y: 0, columns: columns - x - 3, rows },
      }
    : {
        part,
        page: { x: 0, y, columns, rows: rows - y },
        area: { x: 1, y: 0, columns: columns - 2, rows: sparkRows },
      };
}
