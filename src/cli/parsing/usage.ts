/**
 * Formats command usage and converts Commander errors into Skep errors that show the bad argument and the correct
 * usage.
 */
import { type CommanderError } from 'commander';
import { SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import { nearest } from '../../base/core/words.ts';
import { wayForArguments, wayForFlag } from '../core/compose-words.ts';
import { type Command } from './command.ts';

/** The command with its parents: `skep task run`. */
export function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;
}

/** Like `pathOf`, but without the program name: `task run`. */
export const commandWords = (command: Command): string => pathOf(command).slice('skep '.length);

export const allCommands = (command: Command): Command[] => [
  command,
  ...command.commands.flatMap(allCommands),
];

export const subcommandOf = ({ commands }: Command, word: string): Command | undefined =>
  commands.find((sub) => sub.name() === word || sub.aliases().includes(word));

/** Turns a list command that accepts a name into a `show NAME` command. */
export function asShowCommand(list: Command, what: string): Command {
  list.registeredArguments[0]?.argRequired();
  return list
    .name('show')
    .aliases(['inspect', 'describe'])
    .summary(`show ${what}`)
    .description(`Shows ${what}.`);
}

/** Formats the usage in man page style: `skep stop [OPTIONS] NAME`. */
export function usageOf(command: Command): string {
  return `${pathOf(command)} ${command.usage()}`
    .replace(
      /<([a-z]+)(\.\.\.)?>/g,
      (_, name: string, more?: string) => name.toUpperCase() + (more ? '…' : ''),
    )
    .replace(/\[[a-z]+(\.\.\.)?\]/g, (part) => part.toUpperCase().replace('...', '…'));
}

/** Converts Commander errors to `InvalidRequest`. Exits for help and version pass through unchanged. */
export function usageError(command: Command, error: CommanderError): Error {
  if (error.exitCode === 0 || error.code === 'commander.help') return error;
  const [said = '', suggestion = ''] = error.message.replace(/^error: /, '').split('\n');
  const unknown = /^unknown option '(.*)'$/.exec(said)?.[1];
  const meant = unknown
    ? misspelledFlag(command, unknown)
    : /^\(Did you mean (.*)\?\)$/.exec(suggestion)?.[1];
  const way = unknown && wayForFlag(commandWords(command), unknown);
  if (way) return new SkepError('InvalidRequest', said, { hint: way });
  const hints = [
    ...(meant === undefined ? [] : [`did you mean ${meant}?`]),
    `usage: ${usageOf(command)}`,
    `(see ${pathOf(command)} --help)`,
  ];
  const hint = wayForArguments(commandWords(command), command.args) ?? hints.join(' ');
  return new SkepError('InvalidRequest', reasonOf(command, error.code, said), { hint });
}

/**
 * Finds the flag that `typed` is a typo of. Commander's own guess allows three edits, which turns one short word into
 * another, such as `--dir` into `--disk`. The dashes and `no-` do not count towards the length.
 */
function misspelledFlag({ options }: Command, typed: string): string | undefined {
  const [, prefix, name] = /^(--(?:no-)?)([^=]+)/.exec(typed) ?? [];
  if (prefix === undefined || name === undefined) return undefined;

  const flags = ['--help', ...options.flatMap(({ long, hidden }) => (hidden ? [] : (long ?? [])))];
  const names = flags.filter((flag) => flag.startsWith(prefix)).map((flag) => flag.slice(prefix.length));
  const found = nearest(name, names);
  return found && prefix + found;
}

function reasonOf(command: Command, code: string, said: string): string {
  switch (code) {
    case 'commander.excessArguments':
      return surplusOf(command);
    case 'commander.unknownCommand':
      return `unknown command ${JSON.stringify([...pathOf(command).split(' ').slice(1), command.args[0]].join(' '))}`;
    case 'commander.missingArgument':
      return missingArgument(command) ?? said;
    case 'commander.missingMandatoryOptionValue':
      return missingOption(command) ?? said;
    case 'commander.optionMissingArgument':
      return said.replace(/^option '(.*)' argument missing$/, '$1 requires a value');
    default:
      return said;
  }
}

function surplusOf(command: Command): string {
  const takes = command.registeredArguments.length;
  const surplus = command.args.slice(takes).map((word) => JSON.stringify(word));
  const most = takes === 0 ? 'no arguments, but got' : `at most ${plural(takes, 'argument')}; unexpected:`;
  return `${pathOf(command)} takes ${most} ${surplus.join(' ')}`;
}

function missingArgument({ registeredArguments, args }: Command): string | undefined {
  const missing = registeredArguments.find(
    (argument, index) => argument.required && args[index] === undefined,
  );
  if (missing === undefined) return undefined;
  const { description } = missing;
  const name = missing.name().toUpperCase();
  return description === '' || description === name
    ? `${name} is missing`
    : `${name} is missing: ${description}`;
}

function missingOption(command: Command): string | undefined {
  const missing = command.options.find(
    (option) => option.mandatory && command.getOptionValue(option.attributeName()) === undefined,
  );
  if (missing === undefined) return undefined;
  const { long, flags, argChoices, description } = missing;
  const right = argChoices === undefined ? description : `one of ${argChoices.join(', ')}`;
  return `${long ?? flags} is missing: ${right}`;
}
