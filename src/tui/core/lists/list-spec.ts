/** Describes a list. Either the server sorts its rows and sends a window of them, or the UI makes them from answers. */

import type { ViewColumn } from '../../../api/views/view-columns.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import type { ErrorBody } from '../../../base/core/errors.ts';
import type { Facts } from '../facts.ts';
import type { CallEffect, Keys, Page, PageContext, Row, Want } from '../page.ts';
import type { ListRequest } from '../pages.ts';
import type { Resource } from '../resources/resource.ts';
import type { Glyphs } from '../screen/theme.ts';
import type { TextLine } from '../text-line.ts';

export interface Content {
  readonly above?: readonly TextLine[];
  /** More lines above the table, for Ctrl-S and `--plain` only. */
  saved?(): readonly string[];
  readonly columns: readonly ViewColumn[];
  readonly rows: readonly Row[];
  /** What the page says while it has no row. */
  readonly none: string;
  /** For every row, unless it has its own. */
  readonly keys?: Keys;
  readonly resource?: Resource;
}

export interface RowsContext extends PageContext {
  readonly glyphs: Glyphs;
  /** The answers of all wants. */
  readonly facts: Facts;
  /** The answer to the last call of `more`; absent while it is on its way. */
  readonly more?: { readonly value: unknown } | { readonly error: ErrorBody } | undefined;
}

/** `T` is the answer of `want`. */
export interface Source<T> {
  /** Absent: the rows need no data. */
  readonly want?: Want;
  /** The rows do not wait for these. */
  others?(facts: Facts, turned: ReadonlySet<string>): readonly Want[];
  /** The id of a view that gets the filter. Absent: the UI filters the rows. */
  readonly filtered?: string;
  /** What a server does not know if it lacks the route. Absent: the route is about one thing, which may be gone. */
  readonly newIn?: string;
  /** `want` asks seldom, so the page also asks after each dialog. */
  readonly isSlow?: true;
  /** The rows are a picture. They need the glyphs of the screen, and keep their order. */
  readonly isDrawing?: true;
  /** A call that costs too much to repeat. It is made once for each id. */
  more?(answer: T): CallEffect | undefined;
  content(answer: T, context: RowsContext): Content;
}

export interface ListSpec extends Pick<Page, 'kind' | 'crumb' | 'title' | 'hintWords' | 'noFilter'> {
  readonly command: string | ((row: Row | undefined) => string);
  /** The key of the row on which the cursor begins. */
  readonly cursor?: string | undefined;
  /** One of these two is set. */
  readonly request?: ListRequest;
  readonly source?: Source<unknown>;
  /** Adds the thing and the keys to a row of the server. */
  complete?(row: ViewRow): Row;
}
