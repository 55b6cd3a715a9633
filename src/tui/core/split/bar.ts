/** The line above the pane: the name of its subject, the views, and the keys for them. */
import { type ActionId, actions } from '../actions.ts';
import type { DrawContext } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { keyName } from '../screen/key.ts';
import { clip, widthOf } from '../screen/text.ts';

interface Bar {
  readonly name: string;
  readonly views: readonly string[];
  readonly view: string;
  /** The column where the line between left and right crosses this one. */
  readonly wall: number | undefined;
  readonly context: DrawContext;
}

const hints: readonly (readonly [ActionId, string])[] = [
  ['paneNext', 'next'],
  ['setTime', 'time'],
  ['paneHide', 'hide'],
];

export function drawBar(canvas: Canvas, { name, views, view, wall, context }: Bar): void {
  const { theme, keysOf = (action) => actions[action].keys } = context;
  const { horizontal, more, unicode } = theme.glyphs;
  canvas.fill({ x: 0, y: 0, columns: canvas.columns, rows: 1 }, horizontal, theme.attr('border'));
  if (wall !== undefined) canvas.text(wall, 0, unicode ? '┼' : '+', theme.attr('border'));
  let x =
    name === ''
      ? 2
      : canvas.text(2, 0, ` ${clip(name, Math.floor(canvas.columns / 3), more)} `, theme.attr('title')) + 2;
  x = canvas.text(x, 0, ' ', theme.attr('text'));
  for (const [at, each] of views.entries()) {
    if (at > 0) x = canvas.text(x, 0, '  ', theme.attr('text'));
    const isOpen = each === view;
    x = canvas.text(x, 0, isOpen ? `[${each}]` : each, theme.attr(isOpen ? 'strong' : 'text'));
  }
  x = canvas.text(x, 0, ' ', theme.attr('text'));
  const shown = hints.flatMap(([action, does]) => {
    const [key] = keysOf(action);
    return key === undefined || (views.length < 2 && action !== 'paneHide')
      ? []
      : [{ key: keyName(key), does }];
  });
  const width = (): number =>
    shown.reduce((sum, { key, does }) => sum + widthOf(key) + 1 + does.length + 2, 0);
  while (shown.length > 0 && x + width() + 3 > canvas.columns) shown.pop();
  let from = canvas.columns - width() - 2;
  for (const { key, does } of shown) {
    from = canvas.text(from, 0, ' ', theme.attr('text'));
    from = canvas.text(from, 0, key, theme.attr('key'));
    from = canvas.text(from, 0, ` ${does} `, theme.attr('hint'));
  }
}
