/** Below the text of an update: the newest output of the new instances, because it says why an update fails. */

import { factsUnder } from '../facts.ts';
import type { Page, PageContext } from '../page.ts';
import { resourceOf } from '../resources/resource.ts';
import { logPart } from '../split/log-part.ts';
import type { Shared } from '../split/with-part.ts';

/** A page with fewer rows shows only the text. */
const fromRows = 27;
/** The text gets at most this part of the page. */
const textShare = 0.6;

/** @param definition undefined: no instance runs it yet */
export function outputBelow(
  guid: string,
  definition: number | undefined,
  context: PageContext,
  text: Page,
): Shared | undefined {
  const { columns, rows } = context.size;
  if (definition === undefined || rows < fromRows) return undefined;
  const y = Math.min(text.lines(context).length + 1, Math.floor(rows * textShare));
  const log = logPart(resourceOf({ kind: 'lrp', guid }), { definition });
  // Each definition has its own id, so that late lines of another one are not taken for its own.
  const scope = `output ${definition} `;
  return {
    page: { x: 0, y: 0, columns, rows: y },
    area: { x: 0, y, columns, rows: rows - y },
    part: {
      wants: log.wants.map((want) => ({ ...want, id: scope + want.id })),
      draw(canvas, facts, drawing) {
        const { theme } = drawing;
        canvas.fill({ x: 0, y: 0, columns, rows: 1 }, theme.glyphs.horizontal, theme.attr('border'));
        canvas.text(2, 0, ` logs of version ${definition} `, theme.attr('title'));
        return (
          1 + log.draw(canvas.within({ x: 0, y: 1, columns, rows }), factsUnder(facts, scope, ''), drawing)
        );
      },
    },
  };
}
