/** Makes the object with which app.ts reaches pages, keys and commands. */

import type { Keymap } from '../keymap.ts';
import type { PageFactories } from '../pages.ts';
import { contextOf } from './app.ts';
import { type AppModel, type AppParts, pageOf } from './app-model.ts';
import { commandLanguage } from './commands.ts';
import { helpPage } from './help-page.ts';
import { messagesPage } from './messages-page.ts';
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
    helpPage: (model: AppModel) => {
      const { page } = pageOf(model);
      return helpPage({
        kind: page.kind,
        title: page.title,
        actions: page.actions(contextOf(model)),
        readOnly: model.settings.readOnly,
        keysOf: keymap.keysOf,
      });
    },
    messagesPage: ({ messages }) => messagesPage(messages),
  };
}
