/** The line above the pane: the name of its subject, the views, and the keys for them. */
import { type ActionId, actions } from './actions/actions.ts';
import type { DrawContext } from './page.ts';
import type { Canvas } from './screen/frame.ts';
import { keyFromLabel, keyName } from './screen/key.ts';
import { clip, widthOf } from './screen/text.ts';

interface Bar {
  readonly name: string;
  readonly views: readonly string[];
  readonly view: string;
  /** The column where the vertical divider crosses the bar. */
  readonly wall: number | undefined;
  readonly context: DrawContext;
  readonly hints?: typeof paneHints;
}

const paneHints: readonly (readonly [ActionId, string])[] = [
  ['paneNext', 'next'],
  ['setTime', 'time'],
  ['paneHide', 'hide'],
];

export function drawBar(canvas: Canvas, { name, views, view, wall, context, hints }: Bar): void {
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
    const label = isOpen ? `[${each}]` : each;
    canvas.link(x, x + label.length, 0, { control: `tab ${each}` });
    x = canvas.text(x, 0, label, theme.attr(isOpen ? 'tab' : 'dim'));
  }
  x = canvas.text(x, 0, ' ', theme.attr('text'));
  const shown = (hints ?? paneHints).flatMap(([action, does]) => {
    const [key] = keysOf(action);
    return key === undefined || (!hints && views.length < 2 && action !== 'paneHide')
      ? []
      : [{ key: keyName(key), does }];
  });
  const width = (): number =>
    shown.reduce((sum, { key, does }) => sum + widthOf(key) + 1 + does.length + 2, 0);
  while (shown.length > 0 && x + width() + 3 > canvas.columns) shown.pop();
  let from = canvas.columns - width() - 2;
  for (const { key, does } of shown) {
    from = canvas.text(from, 0, ' ', theme.attr('text'));
    canvas.link(from, from + widthOf(key) + 1 + does.length, 0, { key: keyFromLabel(key) });
    from = canvas.text(from, 0, key, theme.attr('key'));
    from = canvas.text(from, 0, ` ${does} `, theme.attr('hint'));
  }
}
