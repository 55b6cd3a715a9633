/** `skep completion`: prints the script with which a shell completes commands, flags and names. */
import { Argument } from 'commander';
import { Command } from '../command.ts';
import { parseOneOf } from '../core/quantity.ts';
import type { Host } from '../io.ts';
import { completionScripts } from './scripts.ts';

const manual = `
install.sh puts these scripts in place. After 'npm install', add the line for your shell to
~/.bashrc, to ~/.zshrc behind compinit, or to ~/.config/fish/config.fish.

Names come from the cluster. If no server answers within a second, none is offered.

Examples:
  $ eval "$(skep completion bash)"
  $ eval "$(skep completion zsh)"
  $ skep completion fish | source`;

const shells = ['bash', 'zsh', 'fish'] as const;

export const completionCommand = ({ io }: Host): Command =>
  new Command('completion')
    .description('Prints the script with which a shell completes commands, flags and names.')
    .addArgument(
      new Argument('<shell>', 'which one')
        .choices(shells)
        .argParser((text) => parseOneOf('SHELL', text, shells)),
    )
    .details(manual)
    .action((shell: (typeof shells)[number]) => void io.stdout.write(completionScripts[shell].text));
