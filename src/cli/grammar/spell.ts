/** Gives a loaded command the spellings of core/spellings.ts. */
import { type Command, Option } from 'commander';
import {
  flagsBesidePlans,
  guardedChanges,
  isList,
  otherVerbs,
  planCommands,
  respelledFlags,
} from '../core/spellings.ts';
import { planOption } from '../flags.ts';
import { wordsOf } from '../usage.ts';
import { Instead } from './instead.ts';

/** `-w` and `--watch`, as the help shows them. */
export const shownFlags = ({ flags }: Option): string[] =>
  flags.split(/[ ,]+/).filter((word) => word.startsWith('-'));

export const hasFlag = (option: Option, flag: string): boolean =>
  option.long === flag || shownFlags(option).includes(flag);

export function spell(command: Command): void {
  const path = wordsOf(command);
  const find = (flag: string) => command.options.find(({ long }) => long === flag);
  for (const { released, now, commands } of respelledFlags) {
    const option = commands?.includes(path) === false ? undefined : find(released);
    if (option === undefined) continue;
    if (now === undefined) option.hideHelp();
    else respell(option, released, now);
  }
  // A flag that is meant for the program in the container must stay an error.
  const runsProgram = command.registeredArguments.some((one) => one.name() === 'command');
  if (find('--output') && !find('--json') && !runsProgram)
    command.addOption(new Option('--json').hideHelp().implies({ output: 'json' }));
  const plan = planCommands.get(path);
  if (plan !== undefined) {
    const without = ['--plan', ...flagsBesidePlans];
    handOver(command, planOption(), () => new Instead([...plan.split(' '), ...command.args], { without }));
  }
  if (guardedChanges.has(path) && !find('--plan')) command.addOption(planOption().helpGroup('Options:'));
  if (isList(path) && !find('--watch')) {
    const option = new Option('-w, --watch', 'keep running and show changes');
    handOver(
      command,
      option,
      () => new Instead([...path.split(' '), ...command.args], { without: ['--watch'], repeats: true }),
    );
  }
  // In `skep console list`, the second word is the name of an LRP.
  if (command.registeredArguments.length === 0 && command.parent !== null)
    for (const sub of command.commands) sub.aliases(otherVerbs.get(sub.name()) ?? []);
}

/** Commander has no aliases of flags. It asks `is`, prints `flags`, and stores the value under the declared name. */
function respell(option: Option, released: string, now: string): void {
  Object.assign(option, {
    flags: option.flags.replace(released, now),
    is: (flag: string) => hasFlag(option, flag),
  });
}

function handOver(command: Command, option: Option, instead: () => Instead): void {
  command.addOption(option.helpGroup('Options:')).hook('preAction', () => {
    if (command.getOptionValue(option.attributeName()) === true) throw instead();
  });
}
