/**
 * The second line: the lists that a digit opens, each with its worst state. At the right stand warnings about old data,
 * then changes that are going on, then the name of the page and its visible part, then the result of an update.
 */

import type { Headline } from '../../../api/status/status-shapes.ts';
import { formatClock } from '../columns-format.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, widthOf } from '../screen/text.ts';
import type { Role, Theme } from '../screen/theme.ts';
import { changeText, isResult } from '../updates/running.ts';
import { noticeMs } from '../waiting.ts';
import { type AppModel, type AppParts, contextOf, pageOf } from './app-model.ts';
import { hasSign, isChanging, isTabPage, openTab, shownTabs, tabName } from './app-stack.ts';
import { headlineOf } from './headline.ts';

/** A text that is cut below this width is useless. */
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

/** The sign has its place even before the state is known, so that tabs never move. */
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
  // The verdict forgets a failed task once somebody has seen it, but its row stays.
  const level = page.crumb === kind && page.outline?.hasBroken ? 'bad' : headlineOf(status).lists[kind];
  return canvas.text(x + 1, 0, theme.glyphs.severity[level], theme.attr(level));
}

interface Aside {
  readonly text: string;
  readonly role: Role;
  /** How many columns it leaves to the next text, even if it is cut for that. */
  readonly leaves?: number;
  /** It is left out rather than cut. */
  readonly isOptional?: boolean;
}

/** Draws from the right edge on, the most important text first. The last one that fits may be cut. */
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

  // Without its filter in sight, a list seems to have lost rows.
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
