/** Blocks all changes in read-only mode and while viewing historical data, from any key, page or command. */

import { mayDo } from '../../../model/identity.ts';
import { type ActionId, actions } from '../actions/actions.ts';
import { isReadOnly, type PaneId, paneOf, typing, withMode } from '../consoles/workspace-model.ts';
import type { ConsoleRequest, Settings } from '../page.ts';
import { type AppModel, type AppParts, type AppStep, flashed, type ShellEffect } from './app-model.ts';

interface Refusal {
  readonly message: string;
  readonly hint: string;
  /** A short version for the help page and the menu. */
  readonly brief: string;
}

/** Returns undefined if changes are allowed. */
export function lockOf({ readOnly, at }: Settings): Refusal | undefined {
  if (readOnly)
    return {
      message: 'read-only mode: nothing was changed',
      hint: 'use ":ro" to leave read-only mode',
      brief: 'disabled in read-only mode',
    };
  if (at === undefined) return undefined;
  return {
    message: 'viewing historical data: nothing was changed',
    hint: 'press @, then Enter, to return to live data',
    brief: 'disabled while viewing historical data',
  };
}

/** The server also checks roles. Checking here tells the user before they fill in a dialog. */
export function refusalOf({ settings, roles }: AppModel, action: ActionId): Refusal | undefined {
  const { changes, right = changes && 'change' } = actions[action];
  if (right === undefined) return undefined;
  if (roles === undefined || mayDo(roles, right)) return changes && lockOf(settings);
  const hint = `requires the ${right === 'console' ? 'console' : 'operator'} role`;
  return { message: `permission denied for your role (${roles.join('+')})`, hint, brief: hint };
}

/**
 * While changes are blocked, rejects steps that open, write to or close a console, unless it is known to be read-only.
 */
export function guardConsoles(before: AppModel, step: AppStep, { isReading }: AppParts): AppStep {
  const { settings } = step.model;
  const lock = lockOf(settings);
  if (lock === undefined) return step;
  const reads = (request: ConsoleRequest): boolean =>
    request.kind === 'command' ? isReading(request.args ?? []) : isReadOnly({ request });
  const paneReads = (id: PaneId): boolean => {
    const pane = paneOf(before.workspace, id);
    return pane === undefined || reads(pane.request);
  };
  const isHarmless = (one: ShellEffect): boolean => {
    if ('effect' in one)
      return one.effect.do === 'console' ? reads(one.effect.open) : one.effect.do !== 'endConsole';
    if (!('pane' in one) || one.pane.do === 'flash' || one.pane.do === 'savePane') return true;
    return 'panes' in one.pane ? one.pane.panes.every(paneReads) : paneReads(one.pane.pane);
  };
  const opened = step.model.workspace.panes.filter(({ id }) => paneOf(before.workspace, id) === undefined);
  if (opened.every(({ request }) => reads(request)) && step.effects.every(isHarmless)) return step;
  const model = {
    ...before,
    prompt: undefined,
    commandHistory: step.model.commandHistory,
    workspace: withMode(before.workspace, typing),
  };
  return {
    model: flashed(
      model,
      'warn',
      `shells are disabled ${settings.readOnly ? 'in read-only mode' : 'while viewing historical data'}`,
      lock.hint,
    ),
    effects: [],
  };
}
