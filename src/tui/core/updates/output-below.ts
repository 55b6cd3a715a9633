/** Shows the new instances' latest logs below the update details, since they explain why an update fails. */

import { factsUnder } from '../facts.ts';
import type { Page, PageContext } from '../page.ts';
import { resourceOf } from '../resource.ts';
import { logPart } from '../split/log-part.ts';
import type { Shared } from '../split/with-part.ts';

/** A page with fewer rows shows only the text. */
const fromRows = 27;
/** Maximum fraction of the page used for the text. */
const textShare = 0.6;

/** @param definition undefined if no instance runs the new definition yet */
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
  // Each definition gets its own ID, so late lines from another one are ignored.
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
