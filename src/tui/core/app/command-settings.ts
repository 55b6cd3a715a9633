/** The commands for settings and clusters: `:theme dark`, `:set times utc`, `:ctx prod`. */

import { messageOf } from '../../../base/core/errors.ts';
import { didYouMean, nearest } from '../../../base/core/words.ts';
import { type Command, type CommandInput } from '../command.ts';
import { inform, warn } from '../keys.ts';
import type { Effect, Settings } from '../page.ts';
import { themeChoices } from '../screen/palettes.ts';
import { contextDialog } from './context-dialog.ts';

const set = (change: Partial<Settings>): readonly Effect[] => [{ do: 'setting', change }];

const themes: readonly string[] = themeChoices;
const times = ['age', 'local', 'utc'] as const;

function setTheme(name: string | undefined, { theme }: Settings): readonly Effect[] {
  if (name === undefined) return inform(`theme ${theme}`, `available: ${themes.join(', ')}`);
  if (themes.includes(name)) return set({ theme: name });
  const near = nearest(name, themes);
  return warn(`unknown theme "${name}"`, near === undefined ? themes.join(', ') : `did you mean ${near}?`);
}

const onOff = (word: string | undefined): boolean | undefined =>
  word === 'on' || word === 'yes' ? true : word === 'off' || word === 'no' ? false : undefined;

function setSetting({ words: [name, value], model: { settings } }: CommandInput): readonly Effect[] {
  const isOn = onOff(value);
  switch (name) {
    case undefined: {
      const { readOnly, theme, times: written, wide } = settings;
      const say = (on: boolean): string => (on ? 'on' : 'off');
      return inform(`theme ${theme}, times ${written}, wide ${say(wide)}, readonly ${say(readOnly)}`);
    }
    case 'theme':
      return setTheme(value, settings);
    case 'times': {
      const found = times.find((each) => each === value);
      return found === undefined ? warn(`times must be one of ${times.join(', ')}`) : set({ times: found });
    }
    case 'wide':
      return isOn === undefined ? warn('wide must be on or off') : set({ wide: isOn });
    case 'readonly':
      return isOn === undefined ? warn('readonly must be on or off') : set({ readOnly: isOn });
    default:
      return warn(`unknown setting "${name}"`, 'theme, times, wide, readonly');
  }
}

function setTime({ words, model, shell }: CommandInput): readonly Effect[] {
  const text = words.join('T') || 'now';
  if (text === 'now') return [...set({ at: undefined }), ...inform('showing live data')];
  const now = Math.round(model.now + model.skewMs);
  const offsetMinutes = (at: number): number =>
    model.settings.times === 'utc' ? 0 : new Date(at).getTimezoneOffset();
  try {
    const at = Math.round(shell.parseTime('at', text, { now, offsetMinutes }));
    if (at < 0 || at > now) return warn(`${text} is not between 1970 and now`);
    return [
      ...set({ at }),
      ...inform('read-only while viewing historical data', 'press @, then Enter, for live data'),
    ];
  } catch (error) {
    return warn(messageOf(error));
  }
}

export const settingCommands: readonly Command[] = [
  {
    names: ['at'],
    takes: '[DAY] [TIME]',
    help: 'View logs, charts and diagnostics from an earlier time (15m, 03:12); omit it for live data',
    choices: () => [],
    run: setTime,
  },
  {
    names: ['theme', 'skin'],
    takes: '[NAME]',
    help: 'Change the colour theme',
    choices: () => themes,
    run: ({ words: [name], model }) => setTheme(name, model.settings),
  },
  {
    names: ['set'],
    takes: '[theme | times | wide | readonly] [VALUE]',
    help: 'Show or change a setting',
    choices: () => ['theme', 'times', 'wide', 'readonly'],
    run: setSetting,
  },
  {
    names: ['ctx', 'context'],
    takes: '[NAME]',
    help: 'List contexts, or switch to NAME',
    choices: ({ contexts }) => contexts,
    run: goToContext,
  },
];

function goToContext({ words: [name], model }: CommandInput): readonly Effect[] {
  const { context, contexts, connection, workspace } = model;
  const others = contexts.filter((each) => each !== context);
  const hint =
    others.length === 0
      ? "add another context with 'skep ctx add FILE'"
      : `use ":ctx NAME" to switch to ${others.join(', ')}`;
  if (name === undefined) return inform(`cluster ${context}, via server ${connection.server}`, hint);
  if (name === context) return inform(`already using ${context}`, hint);
  if (!contexts.includes(name))
    return warn(`context "${name}" not found`, didYouMean(name, contexts) ?? hint);
  const consoles = workspace.panes.length;
  if (consoles === 0) return [{ do: 'context', name }];
  return [{ do: 'dialog', dialog: contextDialog({ name, from: context, consoles }) }];
}
