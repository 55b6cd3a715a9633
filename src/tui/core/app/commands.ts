/**
 * Parses and completes `:` commands, accepting unique prefixes. If the UI has no page for a command, it runs the real
 * `skep` command in a pane.
 */

import { didYouMean } from '../../../base/core/words.ts';
import type { Command } from '../command.ts';
import { warn } from '../keys.ts';
import type { Effect } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import type { AppModel, AppParts } from './app-model.ts';
import { commands } from './command-table.ts';
import { lockOf } from './read-only.ts';
import { isReading, type ShellLanguage, verbWords, wordsOf } from './shell-language.ts';

/** More completions than this are impractical to cycle through with Tab. */
const completionsMax = 100;

interface Line {
  readonly words: readonly string[];
  readonly filter: string | undefined;
}

/** In `:inst web /(5|6)`, the filter begins with the first word that starts with `/`, and ends with the line. */
function parseLine(text: string): Line {
  const [, before = '', filter] = /^(.*?)(?:(?:^|\s)\/(.*))?$/s.exec(text.trim()) ?? [];
  const [word = '', ...words] = before.trim().split(/\s+/);
  return { words: [word.replace(/^:/, '').toLowerCase(), ...words], filter };
}

/** The command that a line's first words resolve to. */
type Meaning =
  | { readonly kind: 'ui'; readonly command: Command; readonly length: 1 | 2 }
  | { readonly kind: 'shell'; readonly verb: readonly string[]; readonly length: 1 | 2 }
  | { readonly kind: 'unclear'; readonly names: readonly string[] };

const nameOf = ({ names }: Command): string => names[0] ?? '';
/** Commands of two words must be typed in full, as in a shell. */
const begins = ({ names }: Command, word: string): boolean =>
  names.some((name) => !name.includes(' ') && name.startsWith(word));

function meaningOf([first = '', second = '']: readonly string[], shell: ShellLanguage): Meaning {
  const named = (name: string): Command | undefined => commands.find(({ names }) => names.includes(name));
  const both = second === '' ? undefined : named(`${first} ${second}`);
  if (both !== undefined) return { kind: 'ui', command: both, length: 2 };
  const verb = verbWords(shell, [first, second]);
  if (verb.length === 2) return { kind: 'shell', verb, length: 2 };
  const exact = named(first);
  if (exact !== undefined) return { kind: 'ui', command: exact, length: 1 };
  if (verb.length === 1) return { kind: 'shell', verb, length: 1 };
  const begun = commands.filter((command) => begins(command, first));
  const [command] = begun;
  if (begun.length === 1 && command !== undefined) return { kind: 'ui', command, length: 1 };
  const verbs = shell.verbs.filter(({ name }) => name.startsWith(first)).map(({ name }) => name);
  const [only] = verbs;
  if (begun.length === 0 && verbs.length === 1 && only !== undefined)
    return { kind: 'shell', verb: [only], length: 1 };
  return { kind: 'unclear', names: [...new Set([...begun.map(nameOf), ...verbs])] };
}

/** Strips a leading `skep`, since users type full commands such as `skep why web` from the docs. */
const prefix = /^\s*:?\s*skep\s+/;

export function commandLanguage(
  pages: PageFactories,
  shell: ShellLanguage,
): Pick<AppParts, 'runCommand' | 'completeCommand'> {
  return {
    runCommand: (line, model) => runCommand(line.replace(prefix, ''), model, pages, shell),
    completeCommand(line, model) {
      const [written = ''] = prefix.exec(line) ?? [];
      return completeCommand(line.slice(written.length), model, shell).map((each) => written + each);
    },
  };
}

function runCommand(
  text: string,
  model: AppModel,
  pages: PageFactories,
  shell: ShellLanguage,
): readonly Effect[] {
  const { words, filter } = parseLine(text);
  const [typed = ''] = words;
  if (typed === '') return filter === undefined ? [] : warn('press / to filter this page');
  const meaning = meaningOf(words, shell);
  switch (meaning.kind) {
    case 'ui': {
      const { command, length } = meaning;
      const rest = words.slice(length);
      const isLonger = command.passesOn && (rest.length > 1 || filter !== undefined);
      const verb = isLonger || hasOtherFlags(command, rest) ? shellNameOf(command, words, shell) : undefined;
      if (verb !== undefined) return inShell(text, { verb, length }, model, shell);
      return surplus(command, rest, filter) ?? command.run({ words: rest, filter, model, pages, shell });
    }
    case 'shell':
      return inShell(text, meaning, model, shell);
    case 'unclear': {
      const { names } = meaning;
      if (model.stack.some(({ page }) => page.names?.().includes(text.trim())))
        return runCommand(`open ${text}`, model, pages, shell);
      if (names.length > 0)
        return warn(`"${typed}" is ambiguous: ${names.join(', ')}`, 'type more of the name');
      const known = [...commands.flatMap((command) => command.names), ...shell.verbs.map(({ name }) => name)];
      const hint = didYouMean(typed, known) ?? 'use ":help" for keys, or Tab for commands';
      return warn(`unknown command "${typed}"`, hint);
    }
  }
}

/** Whether the line has flags that only the CLI supports. */
const hasOtherFlags = ({ flags = [] }: Command, words: readonly string[]): boolean =>
  words.some((word) => word.startsWith('-') && !flags.includes(word));

/** Returns the equivalent CLI command: the typed name if it is valid there, or else an alias. */
function shellNameOf(
  { names }: Command,
  typed: readonly string[],
  shell: ShellLanguage,
): readonly string[] | undefined {
  const candidates = [typed, ...names.map((name) => name.split(' '))];
  return candidates
    .map((words) => verbWords(shell, words))
    .find(({ length }, at) => length > 0 && (at === 0 || length === candidates[at]?.length));
}

/** Runs the real `skep` command in a pane. */
function inShell(
  text: string,
  { verb, length }: { readonly verb: readonly string[]; readonly length: number },
  { settings }: AppModel,
  shell: ShellLanguage,
): readonly Effect[] {
  const name = verb.join(' ');
  const words = wordsOf(text.trim().replace(/^:/, ''));
  if (words === undefined) return warn('unterminated quote', text.trim());
  if (shell.verbs.some((each) => each.name === verb[0] && each.isProgram === true))
    return warn(`":${name}" is not available in the UI`, `run "skep ${name}" in a shell`);
  const lock = isReading(shell, verb) ? undefined : lockOf(settings);
  if (lock) return warn(lock.message, lock.hint);
  const args = [...verb, ...words.slice(length)];
  const target = `skep ${[...verb, text.trim().split(/\s+/).slice(length).join(' ')].join(' ')}`.trim();
  return [{ do: 'console', open: { target, kind: 'command', args } }];
}

/** Warns about words, flags or a filter that the command would ignore. */
function surplus(
  command: Command,
  words: readonly string[],
  filter: string | undefined,
): readonly Effect[] | undefined {
  const { takes, flags = [] } = command;
  const name = nameOf(command);
  const usage = takes === '' ? 'this command takes no arguments' : `:${name} ${takes}`;
  const flag = words.find((word) => word.startsWith('-') && !flags.includes(word));
  if (flag !== undefined) return warn(`":${name}" does not accept "${flag}"`, usage);
  if (filter !== undefined && !takes.includes('/filter'))
    return warn(`":${name}" does not accept a filter`, usage);
  if (takes.includes('…')) return undefined;
  // Counts `[NAME | NAME/INDEX] [-p]` as two words.
  const most = takes
    .replace(/ \| [^\s\]]+/g, '')
    .split(' ')
    .filter((each) => each !== '' && each !== '[/filter]').length;
  const over = words[most];
  return over === undefined ? undefined : warn(`":${name}" does not accept "${over}"`, usage);
}

/** Completes a line with commands, flags and names first, then history entries. */
function completeCommand(text: string, model: AppModel, shell: ShellLanguage): readonly string[] {
  const typed = text.trimStart();
  const before = [...model.commandHistory].reverse().filter((line) => typed !== '' && line.startsWith(typed));
  const found = typed.includes(' ') ? completeNext(typed, model, shell) : completeWord(typed, shell);
  return [...new Set([...found, ...before])].filter((line) => line !== typed).slice(0, completionsMax);
}

function completeWord(typed: string, shell: ShellLanguage): readonly string[] {
  const word = typed.toLowerCase();
  const verbs = shell.verbs.filter(({ isProgram }) => isProgram !== true).map(({ name }) => name);
  const known = [...new Set([...commands.map(nameOf).filter((name) => !name.includes(' ')), ...verbs])];
  const begun = known.filter((name) => name.startsWith(word));
  // Offer aliases only if no full name matches.
  if (begun.length > 0 || word === '') return begun;
  return commands.flatMap(({ names }) => names.filter((name) => name.startsWith(word)));
}

/** Completes a subcommand, flag or name. */
function completeNext(typed: string, model: AppModel, shell: ShellLanguage): readonly string[] {
  const at = typed.lastIndexOf(' ') + 1;
  const [head, last] = [typed.slice(0, at), typed.slice(at)];
  const { words } = parseLine(head);
  if (last.startsWith('/')) return [];
  const meaning = meaningOf(words, shell);
  if (meaning.kind === 'unclear') return [];
  const command = meaning.kind === 'ui' ? meaning.command : undefined;
  const verb = meaning.kind === 'shell' ? meaning.verb : shellNameOf(meaning.command, words, shell);
  // Start loading the flags now, so they are ready when the user types a hyphen.
  const flags = [...(command?.flags ?? []), ...(verb === undefined ? [] : (shell.flagsOf(verb) ?? []))];
  const isFirst = words.length === meaning.length;
  const subs = shell.verbs.find(({ name }) => words.length === 1 && name === words[0])?.commands ?? [];
  const names =
    command?.choices?.(model) ?? model.stack.toReversed().flatMap(({ page }) => page.names?.() ?? []);
  const shown = isFirst || command?.choices === undefined ? names : [];
  const all = last.startsWith('-') ? flags : [...subs, ...shown];
  return all.filter((name) => name.startsWith(last) && !/\s/.test(name)).map((name) => head + name);
}
