/** Keeps consoles from changing anything in read-only mode, whichever key, page or command leads to them. */
import { isReadOnly, type PaneId, paneOf, typing, withMode } from '../consoles/workspace-model.ts';
import type { ConsoleRequest } from '../page.ts';
import { type AppModel, type AppParts, type AppStep, flashed, type ShellEffect } from './app-model.ts';

/** The step, or a refusal if it opens, feeds or ends a console that is not known only to read. */
export function guardConsoles(before: AppModel, step: AppStep, { isReading }: AppParts): AppStep {
  if (!step.model.settings.readOnly) return step;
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
    model: flashed(model, 'warn', 'read-only mode allows no shell', '":ro" switches it off'),
    effects: [],
  };
}
