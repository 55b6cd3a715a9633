/** One line of a page of text. */

import type { Severity } from '../../api/views/view-columns.ts';
import { isPlain, wrap } from './screen/text.ts';
import type { Role } from './screen/theme.ts';

/** A styled line. `key` appears before the text, in its own column and colour. */
export interface TextLine {
  readonly text: string;
  readonly role?: Role | undefined;
  readonly key?: string | undefined;
  /** The line is part of a table. It is cut at the edge, never wrapped. */
  readonly table?: boolean | undefined;
  /** Coloured status icons drawn over spaces in the text. Only for table lines. */
  readonly signs?: readonly { readonly at: number; readonly severity: Severity }[] | undefined;
}

/** Wraps a line. Continuation lines keep the indent and have an empty key. */
export function wrapLine(line: TextLine, columns: number, keyColumns: number): readonly TextLine[] {
  const room = Math.max(10, columns - (line.key === undefined ? 0 : keyColumns));
  if (line.table === true || (line.text.length <= room && isPlain(line.text))) return [line];
  const indent = ' '.repeat(Math.min(line.text.search(/[^ ]|$/), Math.floor(room / 2)));
  return wrap(line.text.slice(indent.length), room - indent.length).map((part, at) => ({
    ...line,
    text: indent + part,
    ...(at > 0 && line.key !== undefined && { key: '' }),
  }));
}
