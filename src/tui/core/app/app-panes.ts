/** Switches between the pages and the console panes. */

import { workspaceKey } from '../consoles/workspace.ts';
import { focusedPane, paneOf } from '../consoles/workspace-model.ts';
import { openTiles } from '../consoles/workspace-panes.ts';
import type { Effect } from '../page.ts';
import type { Key } from '../screen/key.ts';
import {
  type AppMessage,
  type AppModel,
  type AppParts,
  type AppStep,
  flashed,
  type PageKey,
  type ShellEffect,
} from './app-model.ts';
import { startPrompt } from './app-prompt.ts';

export function enterPanes(model: AppModel): AppModel {
  if (model.workspace.panes.length > 0) return { ...model, inPanes: true };
  return flashed(model, 'info', 'no open consoles', 'use ":shell" to open a console for the selected row');
}

export function openConsole(
  model: AppModel,
  key: PageKey,
  effect: Extract<Effect, { do: 'console' }>,
): AppStep {
  if (effect.open.full) return { model, effects: [{ page: key, effect }] };
  const workspace = openTiles(model.workspace, [effect.open, ...(effect.beside ?? [])]);
  const { id } = effect;
  const awaited =
    id === undefined ? model.awaited : { page: key, id, pane: String(model.workspace.nextPane) };
  return { model: { ...model, workspace, awaited, inPanes: true }, effects: [] };
}

/**
 * Returns the result for a form awaiting a command, or undefined if there is no such form or the command is still
 * running.
 */
export function commandAnswer(
  { awaited, workspace }: AppModel,
  { screens }: AppParts,
): AppMessage | undefined {
  if (awaited === undefined) return undefined;
  const { page, id, pane } = awaited;
  const screen = screens(pane);
  const hasEnded = screen?.state === 'ended';
  if (!hasEnded && paneOf(workspace, pane) !== undefined) return undefined;
  const message = hasEnded ? screen.failure : 'the command did not finish';
  return message === undefined
    ? { kind: 'answer', page, id, value: undefined }
    : { kind: 'failed', page, id, error: { code: 'InvalidRequest', message } };
}

export function paneKey(model: AppModel, key: Key, parts: AppParts): AppStep {
  const turn = workspaceKey(model.workspace, key, parts.screens);
  const next: AppModel = {
    ...model,
    workspace: turn.workspace,
    inPanes: turn.leave !== true && turn.workspace.panes.length > 0,
  };
  const effects = turn.effects.map((pane): ShellEffect => ({ pane }));
  return { model: turn.asks === true ? startPrompt(next, 'command') : next, effects };
}

/** Returns to the page when a command's pane closes, so the next keys do not go to another console. */
export function afterClosedPane(before: AppModel, after: AppModel): AppModel {
  const pane = before.inPanes ? focusedPane(before.workspace) : undefined;
  const isClosed = pane?.request.kind === 'command' && paneOf(after.workspace, pane.id) === undefined;
  return isClosed ? { ...after, inPanes: false } : after;
}
