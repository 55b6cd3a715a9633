/** Mouse handling for pages and consoles. Disabled by default. */

import { workspaceMouse } from '../consoles/workspace.ts';
import type { PageContext, PageEvent } from '../page.ts';
import type { Click } from '../screen/frame.ts';
import type { Mouse } from '../screen/mouse.ts';
import { palettes } from '../screen/palettes.ts';
import { themeOf, unicodeGlyphs } from '../screen/theme.ts';
import { drawApp } from './app-draw.ts';
import { type AppMessage, type AppModel, type AppParts, type AppStep, bodyOf, topOf } from './app-model.ts';

type MouseMessage = Extract<AppMessage, { kind: 'mouse' }>;

const wheelRows = 3;
const doubleMs = 400;

/** Layout is the same in every theme. */
const anyTheme = themeOf('mono', palettes.mono, unicodeGlyphs);

/** Finds what was clicked by drawing the screen again, so that links always match what is shown. */
export function clickAt(model: AppModel, { kind, x, y }: Mouse, parts: AppParts): Click | undefined {
  if (kind !== 'press') return undefined;
  const { links } = drawApp(model, { ...parts, theme: anyTheme });
  return links.findLast((link) => link.y === y && x >= link.from && x < link.to)?.click;
}

/** Converts mouse input into events for the top page or dialog. */
export function mouseEvents(
  model: AppModel,
  { mouse, at }: MouseMessage,
  context: PageContext,
  control?: string,
): { readonly model: AppModel; readonly events: readonly PageEvent[] } {
  const { page } = topOf(model);
  const body = bodyOf(model.size);
  const { kind, x, y } = mouse;
  if (kind === 'wheelUp' || kind === 'wheelDown') {
    const action = kind === 'wheelUp' ? 'up' : 'down';
    const name = kind === 'wheelUp' ? 'pageup' : 'pagedown';
    const events: readonly PageEvent[] = page.actions(context).includes(action)
      ? Array.from({ length: wheelRows }, () => ({ kind: 'action', action }))
      : [{ kind: 'key', key: { name, text: '', bytes: '' } }];
    return { model, events };
  }
  const { click } = model;
  const isDouble =
    kind === 'press' && click !== undefined && click.x === x && click.y === y && at - click.at <= doubleMs;
  const event: PageEvent = {
    kind: 'mouse',
    mouse: { kind, x: x - body.x, y: y - body.y },
    isDouble,
    control,
  };
  const isClick = kind === 'press' && !isDouble;
  return {
    model: kind === 'press' ? { ...model, click: isClick ? { x, y, at } : undefined } : model,
    events: [event],
  };
}

/** Clicks, dragged borders and the wheel in the consoles. */
export function mouseInPanes(model: AppModel, { mouse }: MouseMessage, { screens }: AppParts): AppStep {
  const { workspace, effects } = workspaceMouse(model.workspace, mouse, model.size, screens);
  return { model: { ...model, workspace }, effects: effects.map((pane) => ({ pane })) };
}
