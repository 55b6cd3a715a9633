/** Defines and parses the flags shared by many commands. */

import type { ColourMode } from '../core/format.ts';
import { parseDurationMs, parseOneOf } from '../core/quantity.ts';
import type { Io } from '../terminal/io.ts';
import { type Command, Option } from './command.ts';

export const defaultTimeoutMs = 5 * 60_000;

export interface WaitFlags {
  readonly detach?: boolean;
  readonly timeout: number;
}

export function withWaitFlags(command: Command): Command {
  return withTimeoutFlag(command.option('-d, --detach', 'return immediately without waiting'));
}

/** Adds `--timeout` without `--detach`, for commands that always wait. */
export function withTimeoutFlag(command: Command): Command {
  return command.addOption(
    new Option('--timeout <duration>', 'how long to wait, such as 90s or 1h30m')
      .argParser((text) => parseDurationMs('--timeout', text))
      .default(defaultTimeoutMs, '5m'),
  );
}

export interface GlobalFlags {
  readonly server?: string | undefined;
  readonly context?: string | undefined;
  readonly output?: string | undefined;
  readonly headers: boolean;
  readonly quiet?: boolean | undefined;
  readonly color: ColourMode;
  readonly input: boolean;
  readonly yes?: boolean | undefined;
}

/** Global flags may also precede the command name. These ones take a value. */
export const valuedGlobals = ['--server', '--context', '-o', '--output', '--color'] as const;
export const plainGlobals = ['--no-headers', '-q', '--quiet', '--no-input', '-y', '--yes'] as const;

export const formats = ['table', 'wide', 'json', 'yaml', 'name'] as const;
export type Format = (typeof formats)[number] | 'jsonl';

const colourModes: readonly ColourMode[] = ['auto', 'always', 'never'];

export const globalOptionsHeading = 'Global options:';

/** Adds the global flags as a group at the end of the command's help. */
export function withGlobals(command: Command, more: readonly Format[] = []): Command {
  const choices = [...formats, ...more].join(', ');
  command
    .optionsGroup(globalOptionsHeading)
    .option(
      '--server <address>',
      'HOST:PORT or socket (default: SKEP_SERVER, /run/skep/skep.sock, 127.0.0.1:7400)',
    )
    .option(
      '--context <name>',
      "context to use, from 'skep ctx ls' (default: SKEP_CONTEXT, or the current context)",
    )
    .option('-o, --output <format>', `output format: ${choices}`)
    .option('--no-headers', 'omit table headers')
    .option('-q, --quiet', 'suppress progress and informational messages')
    .addOption(
      choiceOption(
        '--color <when>',
        'when to use colour; NO_COLOR and FORCE_COLOR are also supported',
        colourModes,
      ).default('auto'),
    )
    .option('--no-input', 'disable prompts (same as SKEP_NO_INPUT=1)')
    .option('-y, --yes', 'answer yes to all prompts');

  // A `--json` meant for the container's program must remain an error instead of being consumed here.
  const runsProgram = command.registeredArguments.some((one) => one.name() === 'command');
  if (runsProgram || command.options.some((option) => option.is('--json'))) return command;
  return command.addOption(new Option('--json').hideHelp().implies({ output: 'json' }));
}

/** Creates a flag with a fixed set of choices. The error for an invalid value lists them. */
export function choiceOption(flags: string, description: string, choices: readonly string[]): Option {
  const option = new Option(flags, description).choices(choices);
  return option.argParser((text) => parseOneOf(option.long ?? flags, text, choices));
}

/** Returns the output format. Throws `InvalidRequest` if the command does not support it. */
export function formatOf(flags: GlobalFlags, more: readonly Format[] = []): Format {
  return parseOneOf('-o', flags.output ?? 'table', [...formats, ...more]);
}

export const mayAsk = ({ io, flags }: { readonly io: Io; readonly flags: GlobalFlags }): boolean =>
  flags.input && (io.env['SKEP_NO_INPUT'] ?? '') === '' && io.stdin.isTTY === true;

/** For flags that may be repeated: adds the value to the earlier ones. */
export function collect(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text];
}
