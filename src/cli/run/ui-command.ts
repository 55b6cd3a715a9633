/** `skep ui`, and `skep` alone: opens the terminal UI. */

import { SkepError } from '../../base/core/errors.ts';
import { actionIds } from '../../tui/core/actions/actions.ts';
import { keymapOf } from '../../tui/core/actions/keymap.ts';
import { themeChoices } from '../../tui/core/screen/palettes.ts';
import { operatorFiles } from '../../tui/operator-files.ts';
import type { Verb } from '../command-list/verbs.ts';
import { verbatim } from '../core/escape.ts';
import { Command } from '../parsing/command.ts';
import { choiceOption, withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

interface Flags {
  readonly readOnly?: boolean;
  readonly theme?: string;
  readonly printKeymap?: boolean;
  readonly plain?: string | true;
  readonly watch?: boolean;
}

const manual = `
Many key bindings match k9s; press ? to list them all. To exit, type :quit or press Ctrl-C.
Open consoles keep running for ten minutes.

Files:
  ~/.config/skep/keys.yaml      key bindings, such as "describe: [d, f3]"; see --print-keymap
  ~/.local/state/skep/ui.json   theme, columns and command history
  ~/.local/state/skep/dumps/    output saved with Ctrl-S

Examples:
  $ skep
  $ skep ui --read-only
  $ skep ui --plain='instances web /state:CRASHED'
  $ skep ui --plain=cells --watch`;

/** @param verbs all commands of `skep`, which the UI completes and runs */
export function uiCommand(host: CliProcess, verbs: readonly Verb[]): Command {
  const command = new Command('ui')
    .description('Opens the terminal UI.')
    .option('--read-only', 'start in read-only mode; toggle it with :ro')
    .addOption(choiceOption('--theme <name>', 'colour theme', themeChoices))
    .option(
      '--plain [view]',
      'print a view as plain text for screen readers; VIEW is the name of a UI page (default: pulses)',
    )
    .option('-w, --watch', 'with --plain, keep running and print a line for each change')
    .option('--print-keymap', 'print the current key bindings in keys.yaml format and exit')
    .details(manual)
    .action((flags: Flags) =>
      runCli(host, command, (cli) => open(cli, verbs, flags), {
        forwardsInterrupt: flags.plain === undefined,
      }),
    );
  return withGlobals(command);
}

async function open(cli: Cli, verbs: readonly Verb[], flags: Flags): Promise<number> {
  const { io } = cli;
  if (flags.plain !== undefined) return await plain(cli, flags);
  if (flags.watch === true)
    throw new SkepError('InvalidRequest', '--watch requires --plain', {
      hint: 'the terminal UI always updates live',
    });
  const files = operatorFiles(io.env, () => io.clock.now());
  const { parse, stringify } = await import('../session/yaml.ts');
  const { keys, problem } = await files.keys(parse);
  const keyed = keymapOf(keys);
  const problems = [problem, ...keyed.problems].filter((text) => text !== '');
  if (flags.printKeymap === true) {
    for (const text of problems) cli.warn(text);
    const keys = Object.fromEntries(actionIds.map((id) => [id, keyed.keymap.keysOf(id)]));
    cli.print(verbatim(stringify(keys).trimEnd()));
    return 0;
  }
  const { runUi } = await import('./ui.ts');
  return await runUi({
    cli,
    verbs,
    readOnly: flags.readOnly === true,
    theme: flags.theme,
    files,
    keymap: keyed.keymap,
    yaml: { parse, stringify },
    problems,
  });
}

async function plain(cli: Cli, { plain: view, watch }: Flags): Promise<number> {
  if (isMachineOutput(cli))
    cli.warn(
      `--plain does not support ${cli.format} output. Use a list command instead, such as: skep ps -o ${cli.format}`,
    );
  const { parse, stringify } = await import('../session/yaml.ts');
  (await import('./ui-access.ts')).refuseLimited(cli.context);
  const { runPlain } = await import('./ui-plain.ts');
  return await runPlain({
    cli,
    view: typeof view === 'string' ? view : 'pulses',
    watch: watch === true,
    yaml: { parse, stringify },
  });
}
