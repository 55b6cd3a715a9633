/** `skep import`: writes Compose files for what Swarm or Docker runs. */

import { runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { type ImportFlags, importDocker, importSwarm } from './stacks.ts';

const after = `
Nothing that runs is changed, and no file is overwritten. Only you can read the files, because
variables may hold passwords. Review each one, and then type: skep up -f FILE --take-over`;

const kinds = [
  {
    name: 'swarm',
    what: 'stack',
    summary: "write a file for each stack of this host's Swarm",
    more: `Type it on a manager. After a question, Skep reads the values of secrets from running containers
on any cell, and keeps them as its own secrets. That needs the role console.`,
    run: importSwarm,
  },
  {
    name: 'docker',
    what: 'project or container',
    summary: 'write a file for each Compose project and container that runs on this host',
    more: 'If you still have the Compose file of a project, `skep up` reads that too.',
    run: importDocker,
  },
];

export function importCommand(host: Host): Command {
  const parent = new Command('import').description('Writes Compose files for what runs outside of Skep.');
  for (const { name, what, summary, more, run } of kinds) {
    const command: Command = new Command(name)
      .summary(summary)
      .description(`${summary.replace('write', 'Writes')}.`)
      .argument('[name...]', `only this ${what} (default: all)`)
      .option('--to <dir>', 'where the files go', '.')
      .details(
        `${after}\n${more}\n\nExamples:\n  $ skep import ${name}\n  $ skep import ${name} shop --to /srv/stacks`,
      )
      .action((names: string[], flags: ImportFlags) =>
        runCli(host, command, (cli) => run(cli, names, flags)),
      );
    parent.addCommand(withGlobals(command));
  }
  return parent;
}
