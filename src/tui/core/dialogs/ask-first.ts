/** A dialog that queries the cluster first, then replaces itself with one built from the response. */

import type { RouteInput, RouteName, RouteOutput } from '../../../api/endpoints.ts';
import type { ErrorBody } from '../../../base/core/errors.ts';
import { problemText } from '../actions/subject.ts';
import { call, type Page, type PageContext, type PageEvent, type Turn } from '../page.ts';
import { wrap } from '../screen/text.ts';
import { waitingText } from '../waiting.ts';
import { dialogBase, drawBox } from './box.ts';
import type { Line } from './plan-lines.ts';

export const isEscape = (event: PageEvent): boolean =>
  (event.kind === 'key' && event.key.name === 'escape') ||
  (event.kind === 'action' && event.action === 'escape');

/** A small box with text. */
export function notePage(
  title: string,
  lines: readonly Line[],
  on: Page['on'],
  wants: Page['wants'] = [],
): Page {
  return {
    ...dialogBase(title),
    wants,
    ownKeys: [['Esc', 'close']],
    on,
    draw: (canvas, context) => {
      const { theme } = context;
      const shown =
        lines === waiting ? [{ text: waitingText(context, 'details'), role: 'dim' as const }] : lines;
      const width = Math.min(80, canvas.columns - 6);
      const rows = shown.flatMap(({ text, role }) => wrap(text, width).map((line) => ({ line, role })));
      const box = drawBox(canvas, theme, { title, rows: rows.length, danger: false });
      for (const [at, { line, role }] of rows.entries()) box.text(0, at, line, theme.attr(role));
    },
    command: () => '',
    lines: () => [title, ...lines.map(({ text }) => text)],
  };
}

/** Shows an error in a dialog, because errors are often too long for the bottom line. */
export function refusalPage(title: string, text: string): Page {
  const page = notePage(title, [{ text, role: 'bad' }], (event) => {
    const isRead = isEscape(event) || (event.kind === 'key' && event.key.name === 'enter');
    return { page, effects: isRead ? [{ do: 'close' }] : [] };
  });
  return page;
}

export interface Asking<N extends RouteName> {
  readonly title: string;
  readonly route: N;
  readonly input: RouteInput<N>;
  answered(value: RouteOutput<N>, context: PageContext): Turn;
  /** Handles an error. By default, the dialog displays it. */
  failed?(error: ErrorBody): Turn;
  /** The page Escape returns to. Defaults to the underlying page. */
  back?(): Page;
}

/** A page for the `dialog` effect. It sends its request once it is shown. */
export const askFirst = <N extends RouteName>(asking: Asking<N>): Page =>
  notePage(asking.title, waiting, () => askNow(asking));

export const waiting: readonly Line[] = [{ text: 'querying the cluster', role: 'dim' }];

export function askNow<N extends RouteName>({
  title,
  route,
  input,
  answered,
  failed,
  back,
}: Asking<N>): Turn {
  // Use the input as the ID, so a late response to earlier input is ignored.
  const id = JSON.stringify(input);
  const page = notePage(title, waiting, (event, context) => {
    if (isEscape(event)) return back ? { page: back() } : { page, effects: [{ do: 'close' }] };
    if (event.kind === 'failed' && event.id === id)
      return failed?.(event.error) ?? { page: refusalPage(title, problemText(event.error)) };
    // The client does not validate responses. routes.ts defines what each route returns.
    if (event.kind === 'answer' && event.id === id) return answered(event.value as RouteOutput<N>, context);
    return { page };
  });
  return { page, effects: [call(id, route, input)] };
}
