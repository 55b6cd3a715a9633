/** A page that is recreated when the operator selects a different time. */
import type { Page } from './page.ts';

/** @param make creates the page for a past time, or for the present if given undefined */
export function timedPage(make: (at: number | undefined) => Page, at?: number, shown = make(at)): Page {
  return {
    ...shown,
    on(event, context) {
      const wanted = context.settings.at;
      const { page, effects } =
        wanted === at ? shown.on(event, context) : make(wanted).on({ kind: 'shown' }, context);
      return { page: timedPage(make, wanted, page), effects };
    },
  };
}
