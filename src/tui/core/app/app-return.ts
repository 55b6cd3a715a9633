/** Only the visible page receives data, so a revisited page is marked stale until it refreshes. */

import { askingAgain } from '../lists/local-source.ts';
import { oldText } from '../lists/view-state.ts';
import type { PageEvent } from '../page.ts';
import { type AppModel, contextOf, type Entry, pageOf } from './app-model.ts';

/** For shorter absences, the stale marker would only flicker. */
const oldAfterMs = 5_000;

export function withLeftAt(before: AppModel, after: AppModel): AppModel {
  const { key } = pageOf(before);
  if (key === pageOf(after).key) return after;
  const noted = (entry: Entry): Entry => (entry.key === key ? { ...entry, leftAt: after.now } : entry);
  return { ...after, stack: after.stack.map(noted), forward: after.forward.map(noted) };
}

/** Events for the visible page after a step: it has been revisited, or the selected time has changed. */
export function newsFor(before: AppModel, after: AppModel): readonly PageEvent[] {
  const { key, page, leftAt = after.now } = pageOf(after);
  if (after.settings.at !== before.settings.at) return [{ kind: 'shown' }];
  if (key === pageOf(before).key || after.now - leftAt < oldAfterMs) return [];
  if (page.outline !== undefined) return [{ kind: 'resumed' }];
  const error = {
    code: 'Unavailable',
    message: oldText({ since: leftAt, reason: askingAgain }, contextOf(after)),
  } as const;
  return page.wants
    .filter(({ kind }) => kind === 'poll' || kind === 'view')
    .map(({ id }) => ({ kind: 'data', want: id, data: { kind: 'broken', error } }));
}
