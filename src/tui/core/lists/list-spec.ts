/**
 * Describes a list. Either the server sorts the rows and sends a window of them, or the UI builds them from API
 * responses.
 */

import type { ViewColumn } from '../../../api/views/view-columns.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import type { ErrorBody } from '../../../base/core/errors.ts';
import type { Facts } from '../facts.ts';
import type { CallEffect, Keys, Page, PageContext, Row, Want } from '../page.ts';
import type { ListRequest } from '../pages.ts';
import type { Resource } from '../resource.ts';
import type { Glyphs } from '../screen/theme.ts';
import type { TextLine } from '../text-line.ts';

export interface Content {
  readonly above?: readonly TextLine[];
  /** More lines above the table, for Ctrl-S and `--plain` only. */
  saved?(): readonly string[];
  readonly columns: readonly ViewColumn[];
  readonly rows: readonly Row[];
  /** The message shown when there are no rows. */
  readonly none: string;
  /** Default key handlers, which a row can override. */
  readonly keys?: Keys;
  readonly resource?: Resource;
}

export interface RowsContext extends PageContext {
  readonly glyphs: Glyphs;
  /** The data from all feeds. */
  readonly facts: Facts;
  /** The result of the last `more` call. Unset while it is in flight. */
  readonly more?: { readonly value: unknown } | { readonly error: ErrorBody } | undefined;
}

/** A data source for a list. `T` is the response type of `want`. */
export interface Source<T> {
  /** The main feed. Omit if the rows need no data. */
  readonly want?: Want;
  /** Additional feeds. Rows are shown without waiting for them. */
  others?(facts: Facts, turned: ReadonlySet<string>): readonly Want[];
  /** The ID of the view that filters on the server. If unset, the UI filters the rows. */
  readonly filtered?: string;
  /** `want` polls infrequently, so also refresh after each dialog. */
  readonly isSlow?: true;
  /** The rows form a diagram, so they use the theme's glyphs and keep their order. */
  readonly isDrawing?: true;
  /** An additional call that is too expensive to poll. It is made once per ID. */
  more?(answer: T): CallEffect | undefined;
  content(answer: T, context: RowsContext): Content;
}

export interface ListSpec extends Pick<Page, 'kind' | 'crumb' | 'title' | 'hintWords' | 'noFilter'> {
  readonly command: string | ((row: Row | undefined) => string);
  /** The key of the initially selected row. */
  readonly cursor?: string | undefined;
  /** Exactly one of `request` and `source` is set. */
  readonly request?: ListRequest;
  readonly source?: Source<unknown>;
  /** Adds the resource and key handlers to a row from the server. */
  complete?(row: ViewRow): Row;
}
