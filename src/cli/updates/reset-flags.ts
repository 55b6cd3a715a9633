/** The `--no-…` flags of `skep update`, which reset `skep run` options to their defaults. */
import { type Command, Option } from '../parsing/command.ts';
import { flagFields } from '../workloads/lrp-flags.ts';

/** The command is not a `skep run` option, but it can be reset too. */
const fields: Readonly<Record<string, string | readonly string[]>> = {
  ...flagFields,
  command: 'action.args',
};

/** Adds `--no-memory` for `--memory`, and so on. Help describes them in one sentence, because there are many. */
export function withResetFlags(command: Command): Command {
  const options = command.options.filter((one) => one.attributeName() in fields);
  for (const { long = '' } of [...options, new Option('--command')]) {
    const reset = new Option(long.replace('--', '--no-')).hideHelp();
    // Otherwise Commander merges it with the positive option, and `--no-env -e A=1` fails.
    reset.negate = false;
    command.addOption(reset);
  }
  return command;
}

/** Returns the fields to reset to their defaults. */
export function resetFields(flags: object): string[] {
  const isReset = new Set(Object.keys(flags));
  return Object.entries(fields).flatMap(([name, field]) =>
    isReset.has(`no${name.charAt(0).toUpperCase()}${name.slice(1)}`) ? [field].flat() : [],
  );
}
