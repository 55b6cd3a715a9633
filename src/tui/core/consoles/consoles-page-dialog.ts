/** Prompts before closing a console and stopping its program. */
import { type ConsoleInfo, cellOfConsole } from '../../../api/cells/console-shapes.ts';
import { isEscape, notePage } from '../dialogs/ask-first.ts';
import { choiceDialog } from '../dialogs/choice.ts';
import type { Effect, Page, PageEvent } from '../page.ts';

export function endConsoleDialog({ session, target, clients }: ConsoleInfo): Page {
  const title = `Close the console for ${target}`;
  const looking =
    clients === 0 ? 'No users are attached.' : `Attached users (${clients}) will see who closed it.`;
  const ending: Page = notePage(title, [{ text: 'waiting for the host…', role: 'warn' }], (event) => ({
    page: ending,
    effects: effectsOf(event, target),
  }));
  return choiceDialog({
    title,
    text: `Processes in this console on ${cellOfConsole(session)} will receive SIGHUP, then SIGKILL. ${looking}`,
    verb: 'Close it',
    danger: true,
    command: `skep console close ${session}`,
    chosen: () => ({ page: ending, effects: [{ do: 'endConsole', id: 'end', session }] }),
  });
}

function effectsOf(event: PageEvent, target: string): Effect[] {
  if (event.kind === 'answer')
    return [{ do: 'close' }, { do: 'flash', level: 'info', text: `closed the console for ${target}` }];
  if (event.kind !== 'failed') return isEscape(event) ? [{ do: 'close' }] : [];
  const { message, hint } = event.error;
  return [{ do: 'close' }, { do: 'flash', level: 'error', text: message, hint }];
}
