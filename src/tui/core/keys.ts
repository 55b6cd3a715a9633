/** Common key handlers. */

import { commandText } from '../../base/core/advice.ts';
import type { Does, Effect, Page } from './page.ts';

export const opens = (page: () => Page) => (): readonly Effect[] => [{ do: 'open', page: page() }];
export const asks = (dialog: () => Page) => (): readonly Effect[] => [{ do: 'dialog', dialog: dialog() }];
export const copies =
  (text: string, what = text) =>
  (): readonly Effect[] => [{ do: 'copy', text, what }];

/** Prefills the command prompt for the operator to complete. */
export const prompts = (text: string) => (): readonly Effect[] => [{ do: 'prompt', text }];

export const warn = (text: string, hint?: string): readonly Effect[] => [
  { do: 'flash', level: 'warn', text, hint },
];

export const inform = (text: string, hint?: string): readonly Effect[] => [
  { do: 'flash', level: 'info', text, hint },
];

export const perform = (does: Does): readonly Effect[] => (typeof does === 'string' ? warn(does) : does());

/** Runs the real `skep` command in a pane. */
export const commandInPane = (args: readonly string[]) =>
  ({ do: 'console', open: { target: commandText(args), kind: 'command', args } }) as const;

export const runs =
  (...args: readonly string[]) =>
  (): readonly Effect[] => [commandInPane(args)];

export const takesOneRow = 'this action works on a single row: press U to clear marks';
