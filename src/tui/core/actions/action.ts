/** The type of an entry in the action table. */
import type { PageKind } from './subject.ts';

export interface Action {
  /** One or two words for the key hint bar. */
  readonly hint: string;
  /** A sentence, for help and docs. */
  readonly help: string;
  /** The default keys. Hints show the first. */
  readonly keys: readonly string[];
  /**
   * The pages where the keys are bound, if the page lists the action. If absent, they are bound everywhere. If empty,
   * wherever a row or its resource offers the action.
   */
  readonly pages?: readonly PageKind[];
  /** The action changes the cluster. Read-only mode refuses it. */
  readonly changes?: true;
  /** The required permission, if it is not write access. */
  readonly right?: 'console';
  /** The equivalent `:` command. */
  readonly command?: string;
}

/** Defines a mutating action, by default bound on rows and resources that offer it. */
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
