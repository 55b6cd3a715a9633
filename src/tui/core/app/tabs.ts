/**
 * The tab line: numbered lists, each with its worst status. The right side shows, by priority: stale data warnings,
 * changes in progress, the page's title and position, and the latest update result.
 */

import type { Headline } from '../../../api/status/status-shapes.ts';
import { formatClock } from '../columns-format.ts';
import { changeText, isResult } from '../running-updates.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, widthOf } from '../screen/text.ts';
import type { Role, Theme } from '../screen/theme.ts';
import { noticeMs } from '../waiting.ts';
import { type AppModel, type AppParts, contextOf, pageOf } from './app-model.ts';
import { hasSign, isChanging, isTabPage, openTab, shownTabs, tabName } from './app-stack.ts';

/** Text truncated below this width is unreadable. */
const leastColumns = 8;
const gap = 2;

export function drawTabs(
  model: AppModel,
  canvas: Canvas,
  { theme, keysOf }: { readonly theme: Theme; readonly keysOf: AppParts['keysOf'] },
): void {
  const open = openTab(model);
  let x = 0;
  for (const tab of shownTabs(model)) {
    const { crumb: kind } = tab;
    const isOpen = kind === open;
    const look = theme.attr(isOpen ? 'tab' : 'dim');
    const from = x;
    x = canvas.text(x, 0, `${isOpen ? '[' : ' '}${tabName(tab, keysOf)}`, look);
    if (hasSign(kind)) x = drawSign(model, canvas, x, kind, theme);
    x = canvas.text(x, 0, isOpen ? ']' : ' ', look);
    canvas.link(from, x, 0, { command: kind });
  }
  drawAside(model, canvas.within({ x: x + 1, y: 0, columns: canvas.columns - x - 1, rows: 1 }), theme);
}

/** Reserves space for the icon even when the status is unknown, so the tabs never shift. */
function drawSign(
  model: AppModel,
  canvas: Canvas,
  x: number,
  kind: keyof Headline['lists'],
  theme: Theme,
): number {
  const { status } = model;
  const { page } = pageOf(model);
  if (status === undefined || model.connection.state === 'lost') return x + 2;
  // The status line drops a failed task once it has been seen, but its row remains.
  const level = page.crumb === kind && page.outline?.hasBroken ? 'bad' : status.verdict.lists[kind];
  return canvas.text(x + 1, 0, theme.glyphs.severity[level], theme.attr(level));
}

interface Aside {
  readonly text: string;
  readonly role: Role;
  /** Columns reserved for the next item, even if this one must be truncated. */
  readonly leaves?: number;
  /** Omit the item instead of truncating it. */
  readonly isOptional?: boolean;
}

/** Draws from right to left, most important item first. The last one may be truncated. */
function drawAside(model: AppModel, canvas: Canvas, theme: Theme): void {
  let end = canvas.columns;
  for (const { text, role, leaves = 0, isOptional } of asidesOf(model)) {
    if (isOptional && widthOf(text) > end) continue;
    if (end < Math.min(leastColumns, widthOf(text))) return;
    const shown = clip(text, Math.max(leastColumns, end - leaves), theme.glyphs.more);
    canvas.text(end - widthOf(shown), 0, shown, theme.attr(role));
    end -= widthOf(shown) + gap;
  }
}

function asidesOf(model: AppModel): readonly Aside[] {
  const { connection, settings, workspace } = model;
  const { page } = pageOf(model);
  const asides: Aside[] = [];
  if (connection.state === 'connected' && connection.reason !== '')
    asides.push({ text: `STALE since ${formatClock(connection.since, settings.times)}`, role: 'bad' });

  // Keep the filter visible, or the list would appear to be missing rows.
  const leaves = page.filter !== '' && asides.length === 0 ? leastColumns + gap : 0;
  if (isChanging(model)) asides.push(...changes(model).map((change) => ({ ...change, leaves })));
  const place = page.place?.(contextOf(model)) ?? (page.filter === '' ? '' : `/${page.filter}`);
  if (place !== '') asides.push({ text: place, role: 'text' });
  if (!isTabPage(page)) asides.push({ text: page.title, role: 'strong' });
  if (!isChanging(model)) asides.push(...changes(model));
  const consoles = workspace.panes.length;
  if (consoles > 0)
    asides.push({ text: consoles === 1 ? '1 console' : `${consoles} consoles`, role: 'text' });
  return asides;
}

/** The oldest change in progress, and how many more there are. Otherwise an update that has just ended. */
function changes({ status, ended = [], now, skewMs }: AppModel): readonly Aside[] {
  const [first, ...more] = (status?.changes ?? []).filter((change) => !isResult(change));
  const shown =
    first ?? ended.findLast(({ isSeen, endedAt }) => !isSeen && now + skewMs - endedAt < noticeMs);
  if (shown === undefined) return [];
  const text = `${changeText(shown)}${more.length > 0 ? ` +${more.length}` : ''}`;
  return [{ text, role: shown.problem === undefined ? 'text' : 'warn', isOptional: first === undefined }];
}
