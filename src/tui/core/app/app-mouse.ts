/** What the mouse does on pages and in consoles. It is off until the operator switches it on. */

import { workspaceMouse } from '../consoles/workspace.ts';
import type { PageContext, PageEvent } from '../page.ts';
import type { Mouse } from '../screen/mouse.ts';
import { widthOf } from '../screen/text.ts';
import { type AppMessage, type AppModel, type AppParts, type AppStep, bodyOf, topOf } from './app-model.ts';
import { hasSign, shownTabs, type Tab, tabName } from './app-stack.ts';

type MouseMessage = Extract<AppMessage, { kind: 'mouse' }>;

const wheelRows = 3;
const doubleMs = 400;

/** A tab is wider than its name: it has a blank at each side, and a sign with its own blank. */
const tabEdges = 2;
const tabSign = 2;

/** The tab that was clicked; undefined for other places, and while a dialog is open. */
export function clickedTab(model: AppModel, { kind, x, y }: Mouse, { keysOf }: AppParts): Tab | undefined {
  if (kind !== 'press' || y !== 1 || model.dialogs.length > 0) return undefined;
  let end = 0;
  for (const tab of shownTabs(model)) {
    end += tabEdges + widthOf(tabName(tab, keysOf)) + (hasSign(tab.crumb) ? tabSign : 0);
    if (x < end) return tab;
  }
  return undefined;
}

/** The events that the page or dialog on top gets for the mouse. */
export function mouseEvents(
  model: AppModel,
  { mouse, at }: MouseMessage,
  context: PageContext,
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
  const event: PageEvent = { kind: 'mouse', mouse: { kind, x: x - body.x, y: y - body.y }, isDouble };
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
