/** Prompts before switching clusters while consoles are open. */
import { choiceDialog } from '../dialogs/choice.ts';
import type { Page } from '../page.ts';

export interface ContextQuestion {
  readonly name: string;
  /** The current context. */
  readonly from: string;
  /** How many consoles are open here. */
  readonly consoles: number;
}

export function contextDialog({ name, from, consoles }: ContextQuestion): Page {
  const what = consoles === 1 ? 'Your console stays' : `Your ${consoles} consoles stay`;
  return choiceDialog({
    title: `Switch to cluster ${name}`,
    text: `${what} open on ${from} for ten minutes. To reattach, switch back and run :consoles.`,
    verb: 'Switch',
    danger: false,
    command: `skep --context ${name} ui`,
    chosen: (page) => ({ page, effects: [{ do: 'close' }, { do: 'context', name }] }),
  });
}
