/** Asks before it ends a console and the program in it. */
import { type ConsoleInfo, cellOfConsole } from '../../../api/cells/console-shapes.ts';
import { isEscape, notePage } from '../dialogs/ask-first.ts';
import { choiceDialog } from '../dialogs/choice.ts';
import type { Effect, Page, PageEvent } from '../page.ts';

export function endConsoleDialog({ session, target, clients }: ConsoleInfo): Page {
  const title = `End the console of ${target}`;
  const looking =
    clients === 0
      ? 'Nobody is connected to it.'
      : `${clients} are connected to it, and will see who ended it.`;
  const ending: Page = notePage(title, [{ text: 'waiting for the cell…', role: 'warn' }], (event) => ({
    page: ending,
    effects: effectsOf(event, target),
  }));
  return choiceDialog({
    title,
    text: `The programs in this console on ${cellOfConsole(session)} get SIGHUP, then SIGKILL. ${looking}`,
    verb: 'End it',
    danger: true,
    command: `skep console close ${session}`,
    chosen: () => ({ page: ending, effects: [{ do: 'endConsole', id: 'end', session }] }),
  });
}

function effectsOf(event: PageEvent, target: string): Effect[] {
  if (event.kind === 'answer')
    return [{ do: 'close' }, { do: 'flash', level: 'info', text: `the console of ${target} has ended` }];
  if (event.kind !== 'failed') return isEscape(event) ? [{ do: 'close' }] : [];
  const { message, hint } = event.error;
  return [{ do: 'close' }, { do: 'flash', level: 'error', text: message, hint }];
}
