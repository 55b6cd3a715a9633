/** `--no-…` of `skep update`: returns what an option of `skep run` sets to its default. */
import { type Command, Option } from '../command.ts';
import { flagFields } from '../workloads/lrp-flags.ts';

/** The command is no option of `skep run`, but it has a default, too. */
const fields: Readonly<Record<string, string | readonly string[]>> = {
  ...flagFields,
  command: 'action.args',
};

/** Adds `--no-memory` for `--memory`, and so on. Help describes them in one sentence, because there are many. */
export function withResetFlags(command: Command): Command {
  const options = command.options.filter((one) => one.attributeName() in fields);
  for (const { long = '', formerFlag } of [...options, new Option('--command')]) {
    const reset = new Option(long.replace('--', '--no-')).hideHelp();
    if (formerFlag !== undefined) reset.formerly(formerFlag.replace('--', '--no-'));
    // Otherwise commander takes it for the same option as the one without `no`, and `--no-env -e A=1` fails.
    reset.negate = false;
    command.addOption(reset);
  }
  return command;
}

/** The fields that return to their defaults. */
export function resetFields(flags: object): string[] {
  const isReset = new Set(Object.keys(flags));
  return Object.entries(fields).flatMap(([name, field]) =>
    isReset.has(`no${name.charAt(0).toUpperCase()}${name.slice(1)}`) ? [field].flat() : [],
  );
}
