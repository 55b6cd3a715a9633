/** Three getting-started commands, shown in the LRP list until the cluster has three LRPs. */
import type { ActionId } from '../actions/actions.ts';
import type { Effect } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, wrap } from '../screen/text.ts';
import type { Theme } from '../screen/theme.ts';

const commands = [
  ['run hello nginx:1.27 -n 2 -p 80', 'start two web servers'],
  ['logs hello', 'view their logs'],
  ['scale hello 4', 'scale to four; shows the plan first'],
] as const;

const inShell = 'In a shell, prefix these commands with skep: skep run hello nginx:1.27';
const howToTake =
  'Press Enter to copy the selected command to the prompt. Edit it if you like, then press Enter to run it.';

/** The commands are hidden once there are this many LRPs. */
export const tutorialLrpsMax = 3;

/** How many rows the commands take below a list, with a blank row above them. */
export const tutorialRows = 2 + commands.length + 2;

const commandColumns = 3 + Math.max(...commands.map(([command]) => command.length)) + 5;

/** @param at index of the selected command; undefined below a list, because the cursor is in the list then */
export function drawFirstCommands(canvas: Canvas, theme: Theme, at?: number): void {
  const say = (y: number, text: string): void =>
    void canvas.text(3, y, clip(text, canvas.columns - 3, theme.glyphs.more), theme.attr('text'));
  say(1, 'Three commands to get started:');
  let y = at === undefined ? 2 : 3;
  for (const [place, [command, does]] of commands.entries()) {
    const isMarked = place === at;
    if (isMarked) canvas.fill({ x: 0, y, columns: canvas.columns, rows: 1 }, ' ', theme.attr('cursorRow'));
    if (isMarked) canvas.text(0, y, '>', theme.attr('cursorRow'));
    canvas.text(3, y, `:${command}`, theme.attr(isMarked ? 'cursorRow' : 'strong'));
    canvas.text(commandColumns, y, does, theme.attr(isMarked ? 'cursorRow' : 'text'));
    y += 1;
  }
  const texts = at === undefined ? [inShell] : [howToTake, inShell];
  for (const text of texts) {
    y += 1;
    for (const line of wrap(text, canvas.columns - 4)) {
      say(y, line);
      y += 1;
    }
  }
}

/** Handles an action while the list shows only the tutorial. Returns undefined if it does not apply. */
export function tutorialAction(
  at: number,
  action: ActionId,
): { readonly at: number; readonly effects: readonly Effect[] } | undefined {
  const last = commands.length - 1;
  switch (action) {
    case 'up':
      return { at: Math.max(0, at - 1), effects: [] };
    case 'down':
      return { at: Math.min(last, at + 1), effects: [] };
    case 'enter':
      return { at, effects: [{ do: 'prompt', text: commands[at]?.[0] ?? '' }] };
    default:
      return undefined;
  }
}
