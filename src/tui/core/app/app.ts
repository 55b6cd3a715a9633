/**
 * The terminal UI's update function: maps a message to the next state and effects. Keys go to the prompt if it is open,
 * then to the consoles if they are showing, and otherwise through the keymap to the top page or dialog.
 */

import type { ActionId } from '../actions/actions.ts';
import { emptyWorkspace, focusSession, workspacePaste, workspaceTick } from '../consoles/workspace.ts';
import { perform } from '../keys.ts';
import type { Effect, Page, PageEvent } from '../page.ts';
import { pageKeys } from '../resources/resource-keys.ts';
import type { Key } from '../screen/key.ts';
import { escapeKey, isAlt } from './app-alt.ts';
import {
  type AppMessage,
  type AppModel,
  type AppParts,
  type AppStep,
  clampWorkspace,
  contextOf,
  type Entry,
  flashed,
  type PageKey,
  type PageWant,
  pageOf,
  type ShellEffect,
  topOf,
} from './app-model.ts';
import { clickAt, mouseEvents, mouseInPanes } from './app-mouse.ts';
import { afterClosedPane, commandAnswer, enterPanes, openConsole, paneKey } from './app-panes.ts';
import { type PromptTurn, promptKey, promptPaste, startPrompt } from './app-prompt.ts';
import { newsFor, withLeftAt } from './app-return.ts';
import { switchMouse, switchReadOnly, switchTimes, withSettings } from './app-settings.ts';
import { atTab, forwarded, gone, homeTab, isAtHome, pushed, tabs } from './app-stack.ts';
import { withStatus } from './app-status.ts';
import { actionOfKey, refuseAction, refuseKey } from './offers.ts';
import { guardConsoles, lockOf, refusalOf } from './read-only.ts';

/** How long a message stays. An error stays until a key is pressed. A warning also disappears with the next key. */
const flashMs = 6_000;

const only = (model: AppModel): AppStep => ({ model, effects: [] });

/** @param prefix the prefix key for pane commands */
export function startApp(
  start: Pick<AppModel, 'now' | 'size' | 'settings' | 'context' | 'connection' | 'commandHistory'> &
    Partial<Pick<AppModel, 'contexts' | 'messages' | 'roles' | 'isUnnamed'>>,
  home: Page,
  prefix: string = emptyWorkspace.prefix,
): AppModel {
  return {
    contexts: [],
    messages: [],
    ...start,
    skewMs: 0,
    stack: [{ key: 'p0', page: home, isHome: true }],
    forward: [],
    dialogs: [],
    workspace: { ...emptyWorkspace, prefix },
    inPanes: false,
    nextKey: 1,
  };
}

/** The data currently needed by the visible page and its dialogs. */
export function wantsOf(model: AppModel): readonly PageWant[] {
  return [pageOf(model), ...model.dialogs].flatMap(({ key, page }) =>
    page.wants.map((want) => ({ page: key, want })),
  );
}

/** A pure function that returns the next state and its effects. */
export function updateApp(model: AppModel, message: AppMessage, parts: AppParts): AppStep {
  const step = guardConsoles(model, react(model, message, parts), parts);
  const next = afterClosedPane(model, step.model);
  const told = inTurn(withLeftAt(model, next), newsFor(model, next), (now, event) =>
    toEntry(now, pageOf(next).key, event, parts),
  );
  const answer = commandAnswer(told.model, parts);
  const last = answer && react({ ...told.model, awaited: undefined }, answer, parts);
  return {
    model: (last ?? told).model,
    effects: [...step.effects, ...told.effects, ...(last?.effects ?? [])],
  };
}

function react(model: AppModel, message: AppMessage, parts: AppParts): AppStep {
  switch (message.kind) {
    case 'key':
      return keyPressed(model, message.key, parts);
    case 'paste':
      return pasted(model, message.text, parts);
    case 'mouse':
      return moused(model, message, parts);
    case 'resize':
      return toAll({ ...model, size: message.size }, { kind: 'resized' }, parts);
    case 'data':
      return toEntry(model, message.page, { kind: 'data', want: message.want, data: message.data }, parts);
    case 'answer':
      return toEntry(model, message.page, { kind: 'answer', id: message.id, value: message.value }, parts);
    case 'failed':
      return toEntry(model, message.page, { kind: 'failed', id: message.id, error: message.error }, parts);
    case 'status':
      return { model: withStatus(model, message, parts), effects: [] };
    case 'connection':
      return { model: { ...model, connection: message.connection }, effects: [] };
    case 'flash':
      return { model: flashed(model, message.level, message.text, message.hint), effects: [] };
    case 'libraryOutput':
      return only({ ...flashed(model, 'info', message.text), flash: model.flash });
    case 'paneGone':
      return { model: clampWorkspace(model, message.pane), effects: [] };
    case 'tick':
      return ticked({ ...model, now: message.now }, parts);
  }
}

function ticked(model: AppModel, parts: AppParts): AppStep {
  const { flash } = model;
  const over = flash !== undefined && flash.level !== 'error' && model.now - flash.at >= flashMs;
  const workspace = workspaceTick(model.workspace, model.now);
  const next = { ...model, workspace, ...(over ? { flash: undefined } : {}) };
  return toEntry(next, topOf(next).key, { kind: 'tick' }, parts);
}

function pasted(model: AppModel, text: string, parts: AppParts): AppStep {
  if (model.prompt !== undefined) return prompted(promptPaste(model, text, parts), parts);
  if (model.inPanes) {
    const turn = workspacePaste(model.workspace, text);
    return {
      model: { ...model, workspace: turn.workspace },
      effects: turn.effects.map((pane) => ({ pane })),
    };
  }
  return toEntry(model, topOf(model).key, { kind: 'paste', text }, parts);
}

function moused(model: AppModel, message: Extract<AppMessage, { kind: 'mouse' }>, parts: AppParts): AppStep {
  if (model.settings.mouse !== true || model.prompt !== undefined) return { model, effects: [] };
  if (model.inPanes) return mouseInPanes(model, message, parts);

  const click = clickAt(model, message.mouse, parts);
  if (click && 'key' in click) return keyPressed(model, { name: click.key, text: '', bytes: '' }, parts);
  if (click && 'command' in click) return openPage(model, click.command, parts);

  const { model: next, events } = mouseEvents(model, message, contextOf(model), click?.control);
  return inTurn(next, events, (now, event) => toEntry(now, topOf(now).key, event, parts));
}

function keyPressed(model: AppModel, key: Key, parts: AppParts): AppStep {
  if (key.afterEscape !== undefined && !isAlt(model, key, parts))
    return inTurn(model, [escapeKey, key.afterEscape], (next, each) => keyPressed(next, each, parts));
  const seen = (model.flash?.level ?? 'info') === 'info' ? model : { ...model, flash: undefined };
  if (seen.prompt !== undefined) return prompted(promptKey(seen, key, parts), parts);
  if (model.inPanes) return paneKey(seen, key, parts);
  const { key: page, page: top } = topOf(seen);
  const action = actionOfKey(seen, key.name, parts);
  const step = action && !(top.typing && key.text !== '') ? doAction(seen, action, parts) : undefined;
  if (top.kind === 'dialog') return step ?? toEntry(seen, page, { kind: 'key', key }, parts);
  return step ?? only(refuseKey(seen, key.name, parts));
}

function prompted({ model, filter, command }: PromptTurn, parts: AppParts): AppStep {
  const { key } = pageOf(model);
  if (filter !== undefined) return toEntry(model, key, { kind: 'filter', text: filter }, parts);
  if (command === undefined) return { model, effects: [] };
  const step = runEffects(model, key, parts.runCommand(command, model), parts);
  // Show a page opened by a command, even if the command was entered from a console.
  const isShown = step.model.stack !== model.stack || step.model.dialogs !== model.dialogs;
  return isShown ? { ...step, model: { ...step.model, inPanes: false } } : step;
}

/** Runs an action. Returns undefined if it currently does nothing on this page. */
export function doAction(model: AppModel, action: ActionId, parts: AppParts): AppStep | undefined {
  const { key, page } = topOf(model);
  const refusal = refusalOf(model, action);
  if (refusal) return { model: flashed(model, 'warn', refusal.message, refusal.hint), effects: [] };
  if (page.actions(contextOf(model)).includes(action))
    return toEntry(model, key, { kind: 'action', action }, parts);
  const does = pageKeys(page, parts.pages, contextOf(model))[action];
  return does === undefined
    ? globalAction(model, action, parts)
    : runEffects(model, key, perform(does), parts);
}

function globalAction(model: AppModel, action: ActionId, parts: AppParts): AppStep | undefined {
  const inDialog = model.dialogs.length > 0;
  switch (action) {
    case 'quit':
      // In a dialog, Ctrl-C closes the dialog, not the UI.
      if (inDialog) return toEntry(model, topOf(model).key, { kind: 'action', action: 'escape' }, parts);
      return { model, effects: [{ page: pageOf(model).key, effect: { do: 'quit' } }] };
    case 'suspend':
      return { model, effects: [{ page: pageOf(model).key, effect: { do: 'suspend' } }] };
    case 'redraw':
    case 'refresh':
      return { model, effects: [{ app: action }] };
    case 'escape':
      return toEntry(model, topOf(model).key, { kind: 'action', action }, parts);
    case 'showCommand':
      return copyCommand(model);
    default:
      return inDialog ? undefined : pageAction(model, action, parts);
  }
}

function pageAction(model: AppModel, action: ActionId, parts: AppParts): AppStep | undefined {
  const { page } = pageOf(model);
  switch (action) {
    case 'filter':
      if (page.noFilter !== undefined)
        return only(flashed(model, 'info', 'this page cannot be filtered', page.noFilter));
      return only(startPrompt(model, action));
    case 'command':
      return only(startPrompt(model, action));
    case 'help':
      return shown(pushed(model, parts.helpPage(model)), parts);
    case 'menu': {
      const menu = parts.menuPage(model);
      return menu
        ? shown(pushed(model, menu), parts)
        : only(flashed(model, 'warn', 'no actions available here', 'press ? for help'));
    }
    case 'problems':
      return runEffects(model, pageOf(model).key, parts.runCommand('problems', model), parts);
    case 'setTime':
      return only(startPrompt(model, 'command', 'at '));
    case 'messages':
      return shown(pushed(model, parts.messagesPage(model)), parts);
    case 'back':
    case 'historyBack':
      return shown(gone(model), parts);
    case 'historyForward':
      return shown(forwarded(model), parts);
    case 'lastPage':
      return shown(model.forward.length > 0 ? forwarded(model) : gone(model), parts);
    case 'times':
      return only(switchTimes(model));
    case 'readOnly':
      return only(switchReadOnly(model));
    case 'mouse':
      return only(switchMouse(model));
    case 'panes':
      return only(enterPanes(model));
    case 'save': {
      const text = `${page.lines(contextOf(model)).join('\n')}\n`;
      return {
        model,
        effects: [{ page: pageOf(model).key, effect: { do: 'save', id: 'save', name: page.crumb, text } }],
      };
    }
    default: {
      const tab = action === 'openHome' ? homeTab(model) : tabs.find((each) => each.action === action);
      return tab && openPage(model, tab.crumb, parts);
    }
  }
}

/** Returns to a tab as it was left, or runs the command that opens the page. */
function openPage(model: AppModel, crumb: string, parts: AppParts): AppStep {
  const { key } = pageOf(model);
  const open = atTab(model, crumb);
  return open === undefined
    ? runEffects(model, key, parts.runCommand(crumb, model), parts)
    : shown(open, parts);
}

function copyCommand(model: AppModel): AppStep {
  const { key, page } = topOf(model);
  const text = page.command(contextOf(model));
  if (text === '') return { model: flashed(model, 'warn', 'no equivalent command'), effects: [] };
  return { model, effects: [{ page: key, effect: { do: 'copy', text, what: text } }] };
}

function shown(model: AppModel, parts: AppParts): AppStep {
  return toEntry(model, pageOf(model).key, { kind: 'shown' }, parts);
}

// Sends events to pages, and runs the effects that they return.

function toAll(model: AppModel, event: PageEvent, parts: AppParts): AppStep {
  const keys = [pageOf(model), ...model.dialogs].map(({ key }) => key);
  return inTurn(model, keys, (next, key) => toEntry(next, key, event, parts));
}

function inTurn<T>(model: AppModel, all: readonly T[], run: (model: AppModel, one: T) => AppStep): AppStep {
  return all.reduce<AppStep>(
    (before, one) => {
      const step = run(before.model, one);
      return { model: step.model, effects: [...before.effects, ...step.effects] };
    },
    { model, effects: [] },
  );
}

/** Sends an event to the page with this key. If the page is closed, nothing happens. */
function toEntry(model: AppModel, key: PageKey, event: PageEvent, parts: AppParts): AppStep {
  const entry = [...model.stack, ...model.dialogs].find((each) => each.key === key);
  if (entry === undefined) return { model, effects: [] };
  const turn = entry.page.on(event, contextOf(model));
  return runEffects(replaced(model, key, turn.page), key, turn.effects ?? [], parts);
}

function replaced(model: AppModel, key: PageKey, page: Page): AppModel {
  const swap = (entries: readonly Entry[]): readonly Entry[] =>
    entries.map((entry) => (entry.key === key && entry.page !== page ? { ...entry, page } : entry));
  return { ...model, stack: swap(model.stack), dialogs: swap(model.dialogs) };
}

function runEffects(model: AppModel, key: PageKey, effects: readonly Effect[], parts: AppParts): AppStep {
  const out: ShellEffect[] = [];
  let next = model;
  for (const effect of effects) {
    // Effects after `back` target the previous page, so skip them if there is none.
    const isLast = effect.do === 'back' && isAtHome(next);
    const step = runEffect(next, key, effect, parts);
    next = step.model;
    out.push(...step.effects);
    if (isLast) break;
  }
  return { model: next, effects: out };
}

function runEffect(model: AppModel, key: PageKey, effect: Effect, parts: AppParts): AppStep {
  switch (effect.do) {
    case 'open':
      return shown(pushed(model, effect.page), parts);
    case 'replace':
      return shown(replaced(model, key, effect.page), parts);
    case 'back':
      return shown(gone(model, isAtHome(model)), parts);
    case 'dialog': {
      const entry = { key: `p${model.nextKey}`, page: effect.dialog };
      // Clear an earlier info message, so the bottom line shows the dialog's keys.
      const flash = model.flash?.level === 'info' ? undefined : model.flash;
      const next = { ...model, flash, dialogs: [...model.dialogs, entry], nextKey: model.nextKey + 1 };
      return toEntry(next, entry.key, { kind: 'shown' }, parts);
    }
    case 'close':
      return closeDialog(model, key, parts);
    case 'flash':
      return only(flashed(model, effect.level, effect.text, effect.hint));
    case 'setting':
      return only(withSettings(model, effect.change));
    case 'prompt':
      return only(startPrompt(model, 'command', effect.text));
    case 'command':
      return runEffects(model, key, parts.runCommand(effect.line, model), parts);
    case 'action': {
      return doAction(model, effect.action, parts) ?? only(refuseAction(model, effect.action));
    }
    case 'call':
      return callOrRefuse(model, key, effect, parts);
    case 'console':
      return openConsole(model, key, effect);
    case 'focusConsole': {
      const workspace = focusSession(model.workspace, effect.session, parts.screens);
      return only(workspace === undefined ? enterPanes(model) : { ...model, workspace, inPanes: true });
    }
    default:
      return { model, effects: [{ page: key, effect }] };
  }
}

function closeDialog(model: AppModel, key: PageKey, parts: AppParts): AppStep {
  const dialogs = model.dialogs.filter((entry) => entry.key !== key);
  const next = { ...model, dialogs };
  return toEntry(next, topOf(next).key, { kind: 'shown' }, parts);
}

function callOrRefuse(
  model: AppModel,
  key: PageKey,
  effect: Extract<Effect, { do: 'call' }>,
  parts: AppParts,
): AppStep {
  const lock = effect.changes ? lockOf(model.settings) : undefined;
  if (lock === undefined) return { model, effects: [{ page: key, effect }] };
  const error = { code: 'Unauthorized' as const, message: lock.message, hint: lock.hint };
  return toEntry(model, key, { kind: 'failed', id: effect.id, error }, parts);
}
