/** The newest output of the selected row. The lines of all its instances are sorted by time. */

import { missingText } from '../../../api/logs/log-filter.ts';
import { logLines } from '../facts.ts';
import type { LogLine } from '../log-buffer.ts';
import type { LogRequest } from '../log-request.ts';
import { drawLogLine, heightOf, type LineLayout } from '../logs/log-layout.ts';
import { colourDepthOf, drawSource, secondText } from '../logs/logs-draw.ts';
import { searchOf } from '../logs/logs-past.ts';
import type { StoredAnswer } from '../logs/stored-part.ts';
import { withoutFields } from '../logs/structured.ts';
import type { DrawContext } from '../page.ts';
import { logRequestOf, lrpsOf, type Resource } from '../resource.ts';
import type { Canvas } from '../screen/frame.ts';
import { widthOf } from '../screen/text.ts';
import { noticeMs } from '../waiting.ts';
import type { Part } from './part.ts';
import { textPart } from './text-part.ts';

/** Initial number of lines per instance, enough for a large pane. */
const tail = 50;
/** The width of a timestamp such as `22:05:36`, with a space on each side. */
const timeColumns = 10;

/** Limits the number of services, because each needs its own streams whenever the cursor stops on the row. */
export const fitsPane = (resource: Resource): boolean => lrpsOf(resource).length <= 12;

interface Which {
  /** Only instances that run this definition. */
  readonly definition?: number | undefined;
  /** The last lines before this time. */
  readonly at?: number | undefined;
}

export function logPart(resource: Resource, { definition, at }: Which): Part {
  const about = logRequestOf([resource], at);
  if (about === undefined || (at === undefined && !fitsPane(resource))) {
    const text = about ? 'Too many services for this pane. Press l to view their logs.' : 'No logs.';
    return textPart({ wants: [], lines: () => [{ text, role: 'dim' }], indent: 1, more: '' });
  }
  const request: LogRequest = {
    ...about,
    ...(definition !== undefined && { definition }),
    tail,
    isBrief: true,
  };
  const label = (source: string): string => labelOf(resource, source);
  if (at === undefined)
    return {
      wants: [{ kind: 'logs', id: 'logs', request }],
      draw: (canvas, facts, context) =>
        drawLines(
          canvas,
          withLatestNotice(logLines(facts, 'logs'), context.now),
          label,
          'waiting for output',
          context,
        ),
    };
  const query = { ...searchOf(request), until: at, tail };
  return {
    wants: [{ kind: 'storedLogs', id: 'stored', ask: { kind: 'earlier', query, count: tail } }],
    draw(canvas, { answers }, context) {
      const answer = answers['stored'] as StoredAnswer | undefined;
      const none = answer ? (answer.problem ?? 'no stored logs before that time') : 'searching';
      const notes = (answer?.missing ?? []).slice(0, 1).map((one): LogLine => {
        const text = `-- ${missingText(one, (time) => secondText(time, context.settings))} --`;
        return { at, source: '', cell: '', stream: 'note', text };
      });
      return drawLines(canvas, [...(answer?.lines ?? []), ...notes], label, none, context);
    },
  };
}

/** Keeps only the latest connection notice, until it expires or for as long as there is nothing else to show. */
function withLatestNotice(lines: readonly LogLine[], now: number): readonly LogLine[] {
  const latest = lines.findLast(({ isNotice }) => isNotice);
  const kept = lines.filter((line) => !line.isNotice || (line === latest && now - line.at < noticeMs));
  return kept.length > 0 ? kept : lines.slice(-1);
}

/** A short label for a source: `/0` within a service, or `web/0` within an application. */
function labelOf(resource: Resource, source: string): string {
  if (resource.kind === 'application') return source.replace(`${resource.name}_`, '');
  if (resource.kind === 'volume' || resource.kind === 'route') return source;
  const isMerged =
    'subject' in resource && resource.subject.kind === 'lrp' && resource.values['desired'] !== 1;
  return isMerged ? source.slice(source.lastIndexOf('/')) : '';
}

interface Shown {
  readonly line: LogLine;
  readonly rows: number;
}

/** Draws as many of the newest lines as fit. */
function drawLines(
  canvas: Canvas,
  lines: readonly LogLine[],
  label: (source: string) => string,
  none: string,
  context: DrawContext,
): number {
  if (lines.length === 0) canvas.text(1, 0, none, context.theme.attr('dim'));
  const widest = Math.max(0, ...lines.map(({ source }) => widthOf(label(source))));
  const gutter = timeColumns + (widest === 0 ? 0 : widest + 2);
  const layout: LineLayout = {
    columns: Math.max(1, canvas.columns - gutter - 1),
    wraps: true,
    isBrief: true,
  };
  // One long line must not push all others out of the pane.
  const most = Math.max(1, Math.ceil(canvas.rows / 3));
  const shown: Shown[] = [];
  let used = 0;
  for (let at = lines.length - 1; at >= 0; at -= 1) {
    const line = lines[at] as LogLine;
    // Fields only fill the rest of the message's last row.
    const rows = line.isNotice ? 1 : Math.min(most, heightOf(withoutFields(textOf(line)), layout));
    if (used + rows > canvas.rows) break;
    shown.unshift({ line, rows });
    used += rows;
  }
  let y = 0;
  for (const { line, rows } of shown) {
    const row = canvas.within({ x: 0, y, columns: canvas.columns, rows });
    row.text(1, 0, secondText(line.at, context.settings), context.theme.attr('dim'));
    if (widest > 0) drawSource(row, timeColumns, label(line.source), context.theme);
    drawText(row.within({ x: gutter, y: 0, columns: layout.columns, rows }), line, layout, context);
    y += rows;
  }
  return y;
}

function drawText(canvas: Canvas, line: LogLine, layout: LineLayout, { theme }: DrawContext): void {
  const isNote = line.stream === 'note';
  drawLogLine(canvas, textOf(line), layout, 0, 0, {
    base: theme.attr(isNote ? 'warn' : 'text'),
    theme,
    depth: isNote ? 0 : colourDepthOf(theme),
    pattern: undefined,
  });
}

/** Strips the instance name from a note, since the line's label already shows it. */
const textOf = ({ stream, source, text }: LogLine): string =>
  stream === 'note' && source !== '' ? text.replace(`-- ${source} `, '-- ') : text;
