/** A question that needs an answer of the cluster: it asks the cluster first, then becomes the dialog about the answer. */

import type { RouteInput, RouteName, RouteOutput } from '../../../api/endpoints.ts';
import type { ErrorBody } from '../../../base/core/errors.ts';
import { call, type Page, type PageContext, type PageEvent, type Turn } from '../page.ts';
import { wrap } from '../screen/text.ts';
import { problemText } from '../subject.ts';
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

/** A reason is often longer than the last line of the screen. */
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
  /** Absent: the dialog shows the reason. */
  failed?(error: ErrorBody): Turn;
  /** Where Escape leads. Absent: to the page below. */
  back?(): Page;
}

/** For the effect `dialog`: it asks when it is shown. */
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
  // The late answer to an earlier text must not pass for this one.
  const id = JSON.stringify(input);
  const page = notePage(title, waiting, (event, context) => {
    if (isEscape(event)) return back ? { page: back() } : { page, effects: [{ do: 'close' }] };
    if (event.kind === 'failed' && event.id === id)
      return failed?.(event.error) ?? { page: refusalPage(title, problemText(event.error)) };
    // The client does not check answers. routes.ts says what each route returns.
    if (event.kind === 'answer' && event.id === id) return answered(event.value as RouteOutput<N>, context);
    return { page };
  });
  return { page, effects: [call(id, route, input)] };
}
