/** Creates a list whose rows are built from API responses. */

import type { Page } from '../page.ts';
import type { PaneRoom } from '../split/layout.ts';
import { splitPage } from '../split/split-page.ts';
import type { ListSpec, Source } from './list-spec.ts';
import { listPage } from './view-page.ts';

export interface RowsSpec<T> extends Source<T>, Omit<ListSpec, 'request' | 'source' | 'complete'> {
  /** The size of the details pane. Omit if the rows have no details. */
  readonly pane?: PaneRoom;
}

export function rowsPage<T>(spec: RowsSpec<T>, filter = ''): Page {
  const list = listPage({ ...spec, source: spec }, filter);
  return spec.pane ? splitPage(list, spec.pane) : list;
}
