/** Builds the `AppParts` that give app.ts access to pages, keys and commands. */

import type { Keymap } from '../actions/keymap.ts';
import type { PageFactories } from '../pages.ts';
import { type AppParts, pageOf } from './app-model.ts';
import { commandLanguage } from './commands.ts';
import { helpPage, menuPage } from './help-page.ts';
import { messagesPage } from './messages-page.ts';
import { offersOf } from './offers.ts';
import { isReading, type ShellLanguage } from './shell-language.ts';

export function appParts(
  pages: PageFactories,
  keymap: Keymap,
  shell: ShellLanguage,
): Omit<AppParts, 'screens'> {
  return {
    ...keymap,
    ...commandLanguage(pages, shell),
    isReading: (words) => isReading(shell, words),
    pages,
    helpPage: (model) => helpPage(pageOf(model).page, offersOf(model, { ...keymap, pages })),
    menuPage: (model) => menuPage(pageOf(model).page, offersOf(model, { ...keymap, pages })),
    messagesPage: ({ messages }) => messagesPage(messages),
  };
}
