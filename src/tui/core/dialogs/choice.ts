/** A two-button dialog for local UI actions. Cluster changes use `actionDialog`. */
import type { Page, Turn } from '../page.ts';
import { wrap } from '../screen/text.ts';
import { isEscape, notePage } from './ask-first.ts';
import { confirmKeys, drawBox, drawButtons } from './box.ts';

interface Choice {
  readonly title: string;
  readonly text: string;
  /** The label of the confirm button. */
  readonly verb: string;
  readonly danger: boolean;
  readonly command: string;
  chosen(page: Page): Turn;
}

const moves: readonly string[] = ['left', 'right', 'tab', 'shift-tab'];

export function choiceDialog(choice: Choice, isOnVerb?: boolean): Page {
  const { title, text, verb, danger } = choice;
  const page: Page = {
    ...notePage(title, [{ text, role: 'text' }], (event) => {
      const input =
        event.kind === 'key' ? event.key.name : event.kind === 'mouse' ? (event.control ?? '') : '';
      const isEnter = input === 'enter';
      if (moves.includes(input) || (isEnter && isOnVerb === undefined))
        return { page: choiceDialog(choice, !isOnVerb) };
      if ((isEnter && isOnVerb) || input === 'y' || input === 'button 1') return choice.chosen(page);

      const isCancel = isEnter || input === 'n' || input === 'button 0' || isEscape(event);
      return { page, effects: isCancel ? [{ do: 'close' }] : [] };
    }),
    ownKeys: confirmKeys(isOnVerb === undefined ? 'continue' : isOnVerb ? 'confirm' : 'cancel'),
    draw(canvas, { theme }) {
      const lines = wrap(text, Math.min(76, canvas.columns - 8));
      const inner = drawBox(canvas, theme, { title, rows: lines.length + 2, danger });
      for (const [y, line] of lines.entries()) inner.text(0, y, line, theme.attr('text'));
      drawButtons(
        inner,
        lines.length + 1,
        ['Cancel', verb],
        isOnVerb === undefined ? -1 : Number(isOnVerb),
        theme,
      );
    },
    command: () => choice.command,
  };
  return page;
}
