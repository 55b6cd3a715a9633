/** A command that can be typed after `:`. */

import type { AppModel } from './app/app-model.ts';
import type { ShellLanguage } from './app/shell-language.ts';
import type { Effect } from './page.ts';
import type { PageFactories } from './pages.ts';

export interface CommandInput {
  /** The words after the name of the command, without the filter. */
  readonly words: readonly string[];
  /** The text after `/`; undefined when there is no `/`. */
  readonly filter: string | undefined;
  readonly model: AppModel;
  readonly pages: PageFactories;
  readonly shell: ShellLanguage;
}

export interface Command {
  /** The first name is shown in help. The rest are aliases. */
  readonly names: readonly string[];
  /** The argument syntax, such as `[NAME] [/filter]`. */
  readonly takes: string;
  readonly help: string;
  /** The flags that the command takes here. With other flags, the real `skep` command runs in a pane. */
  readonly flags?: readonly string[];
  /** If given more arguments than the UI supports, the real `skep` command runs in a pane. */
  readonly passesOn?: true;
  /** Completions for the first argument. Defaults to the names on the open pages. */
  readonly choices?: (model: AppModel) => readonly string[];
  run(input: CommandInput): readonly Effect[];
}
