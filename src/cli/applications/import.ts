/** `skep import`: writes Compose files for what Swarm or Docker runs. */

import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { type ImportFlags, importDocker, importSwarm } from './stacks.ts';

const after = `
Running containers are not affected, and existing files are never overwritten. The files are
readable only by you, because environment variables may contain passwords. Review each file,
then run: skep up -f FILE --take-over`;

const kinds = [
  {
    name: 'swarm',
    what: 'stack',
    summary: 'generate a Compose file for each Swarm stack',
    more: `Run this on a Swarm manager. If you confirm, Skep reads secret values from running
containers on any of its hosts and stores them as Skep secrets. This requires the console
role.`,
    run: importSwarm,
  },
  {
    name: 'docker',
    what: 'project or container',
    summary: 'generate a Compose file for each project and container on this host',
    more: "If you still have a project's Compose file, you can pass it directly to 'skep up'.",
    run: importDocker,
  },
];

export function importCommand(host: CliProcess): Command {
  const parent = new Command('import').description(
    'Generates Compose files for workloads running outside Skep.',
  );
  for (const { name, what, summary, more, run } of kinds) {
    const command: Command = new Command(name)
      .summary(summary)
      .description(`${summary.replace('generate', 'Generates')}.`)
      .argument('[name...]', `import only this ${what} (default: all)`)
      .option('--to <dir>', 'output directory', '.')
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
