/** Wraps a page so that it shares the screen, and its data, with a part. */

import { type Facts, factsFor, factsWith, noFacts } from '../facts.ts';
import type { Page, PageContext } from '../page.ts';
import type { Rect } from '../screen/frame.ts';
import type { Part } from './part.ts';

export interface Shared {
  readonly page: Rect;
  readonly area: Rect;
  readonly part: Part;
}

/** Splits the screen, or returns undefined to give the page all of it. */
type Share = (facts: Facts, context: PageContext, page: Page) => Shared | undefined;

const inside = <C extends PageContext>(context: C, shared: Shared | undefined): C =>
  shared ? { ...context, size: shared.page } : context;

export function withPart(page: Page, share: Share, came = noFacts, shared?: Shared): Page {
  const wants = [...page.wants, ...(shared?.part.wants ?? [])];
  const facts = factsFor(came, wants);
  return {
    ...page,
    wants,
    place: (context) => page.place?.(inside(context, shared)) ?? (page.filter && `/${page.filter}`),
    on(event, context) {
      const known = event.kind === 'data' ? factsWith(facts, event.want, event.data) : facts;
      const next = share(known, context, page);
      const moved =
        event.kind === 'mouse'
          ? { ...event, mouse: { ...event.mouse, y: event.mouse.y - (next?.page.y ?? 0) } }
          : event;
      const turn = page.on(moved, inside(context, next));
      return { page: withPart(turn.page, share, known, next), effects: turn.effects };
    },
    draw(canvas, context) {
      const now = share(facts, { ...context, size: canvas }, page);
      page.draw(now ? canvas.within(now.page) : canvas, inside(context, now));
      now?.part.draw(canvas.within(now.area), facts, context);
    },
  };
}
