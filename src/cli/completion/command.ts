/** `skep completion`: prints a shell completion script for commands, flags and names. */
import { Argument } from 'commander';
import { parseOneOf } from '../core/quantity.ts';
import { Command } from '../parsing/command.ts';
import type { CliProcess } from '../terminal/io.ts';
import { completionScripts } from './scripts.ts';

const manual = `
install.sh installs these scripts automatically. If you installed Skep with npm, add the
example line for your shell to ~/.bashrc, ~/.zshrc (after compinit) or
~/.config/fish/config.fish.

Names are fetched from the cluster, and are only suggested if a server responds within one
second.

Examples:
  $ eval "$(skep completion bash)"
  $ eval "$(skep completion zsh)"
  $ skep completion fish | source`;

const shells = ['bash', 'zsh', 'fish'] as const;

export const completionCommand = ({ io }: CliProcess): Command =>
  new Command('completion')
    .description('Prints a shell completion script for commands, flags and names.')
    .addArgument(
      new Argument('<shell>', 'shell to generate the script for')
        .choices(shells)
        .argParser((text) => parseOneOf('SHELL', text, shells)),
    )
    .details(manual)
    .action((shell: (typeof shells)[number]) => void io.stdout.write(completionScripts[shell].text));
