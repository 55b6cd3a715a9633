/**
 * Draws the whole screen in a fixed layout: status line, tabs, page and key hints. A prompt or message replaces the key
 * hints.
 */

import { drawWorkspace } from '../consoles/workspace.ts';
import type { Charts, DrawContext } from '../page.ts';
import { type Canvas, canvasOf, createFrame, type Frame } from '../screen/frame.ts';
import type { Theme } from '../screen/theme.ts';
import { drawKeys } from './app-hints.ts';
import { type AppModel, type AppParts, bodyOf, contextOf, pageOf, smallest } from './app-model.ts';
import { drawHeader } from './header.ts';
import { offersOf } from './offers.ts';
import { drawTabs } from './tabs.ts';

export interface DrawParts extends Pick<AppParts, 'keysOf' | 'pages' | 'screens'> {
  readonly theme: Theme;
  readonly charts?: Charts | undefined;
}

/** Draws everything on a new frame. */
export function drawApp(model: AppModel, parts: DrawParts): Frame {
  const frame = createFrame(model.size.columns, model.size.rows);
  const canvas = canvasOf(frame);
  const { theme } = parts;
  if (model.size.columns < smallest.columns || model.size.rows < smallest.rows) {
    const text = `skep needs at least ${smallest.columns}x${smallest.rows}`;
    canvas.text(0, 0, text, theme.attr('warn'));
    return frame;
  }
  if (model.inPanes) {
    drawWorkspace(model.workspace, canvas, { theme, screens: parts.screens, flash: model.flash });
    if (model.prompt !== undefined) drawPromptOver(model, canvas, parts);
    return frame;
  }
  const line = (y: number): Canvas => canvas.within({ x: 0, y, columns: canvas.columns, rows: 1 });
  const offers = offersOf(model, parts);
  drawHeader(model, line(0), theme, parts.keysOf);
  drawTabs(model, line(1), parts);
  drawPage(model, frame, { ...parts, keysOf: offers.keysOf });
  drawKeys(model, line(canvas.rows - 1), { theme, offers });
  return frame;
}

/** Draws the prompt over the last line of the consoles. */
function drawPromptOver(model: AppModel, canvas: Canvas, parts: DrawParts): void {
  const line = canvas.within({ x: 0, y: canvas.rows - 1, columns: canvas.columns, rows: 1 });
  line.fill({ x: 0, y: 0, columns: line.columns, rows: 1 }, ' ', parts.theme.attr('text'));
  drawKeys(model, line, { theme: parts.theme, offers: offersOf(model, parts) });
}

function drawPage(model: AppModel, frame: Frame, { theme, charts, keysOf }: DrawParts): void {
  const canvas = canvasOf(frame).within(bodyOf(model.size));
  const context: DrawContext = {
    ...contextOf(model),
    theme,
    skewMs: model.skewMs,
    keysOf,
    ...(charts === undefined ? {} : { charts }),
  };
  pageOf(model).page.draw(canvas, context);
  for (const { page: dialog } of model.dialogs) {
    // Nothing behind a dialog can be clicked.
    frame.links.length = 0;
    dialog.draw(canvas, context);
  }
}
