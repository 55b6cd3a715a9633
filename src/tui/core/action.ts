/** One row of the table of actions. */
import type { PageKind } from './subject.ts';

export interface Action {
  /** One or two words, for the line of keys. */
  readonly hint: string;
  /** A sentence, for help and docs. */
  readonly help: string;
  /** The default keys. Hints show the first. */
  readonly keys: readonly string[];
  /**
   * On which pages the keys are bound, if the page names the action. Absent: everywhere. Empty: wherever a row or its
   * thing has the action.
   */
  readonly pages?: readonly PageKind[];
  /** The action changes the cluster. Read-only mode refuses it. */
  readonly changes?: true;
  /** What a user needs for it, if that is not the right to change. */
  readonly right?: 'console';
  /** The word that does the same when typed after `:`. */
  readonly command?: string;
}

/** An action that changes something. By default it belongs to rows and things. */
export const change = (
  keys: readonly string[],
  hint: string,
  help: string,
  pages: readonly PageKind[] = [],
): Action => ({
  hint,
  help,
  keys,
  pages,
  changes: true,
});
