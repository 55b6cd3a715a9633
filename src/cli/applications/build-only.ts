/** `skep build`: builds the images of a Compose project without deploying them. */

import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { runCli } from '../session/cli.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli-parts.ts';
import type { CliProcess } from '../terminal/io.ts';
import { selectServices } from './bring-up.ts';
import { buildImages } from './build.ts';
import { printFindings } from './check.ts';
import { type FileOptions, loadApplication, withFileOptions, withProjectFlags } from './load.ts';

interface Flags extends FileOptions {
  readonly pull?: boolean;
  readonly cache?: boolean;
}

const manual = `
Images are built with the local Docker and pushed to the hosts, where 'skep up' and
'skep task run --build' reuse them. An image is skipped if its sources have not changed.

Examples:
  $ skep build
  $ skep build --no-cache web`;

export function buildCommand(host: CliProcess): Command {
  const command = new Command('build')
    .summary("build a Compose project's images")
    .description("Builds the images of a Compose project's services without deploying them.")
    .argument('[services...]', 'build only these services');
  withFileOptions(command)
    .option('-p, --project-name <name>', 'application name')
    .option('--pull', 'rebuild with newer versions of the base images')
    .option('--no-cache', "rebuild without Docker's build cache")
    .details(manual)
    .action((services: string[], flags: Flags) =>
      runCli(host, command, (cli) => build(cli, services, flags)),
    );
  return withGlobals(command);
}

async function build(cli: Cli, [name, ...services]: readonly string[], flags: Flags): Promise<undefined> {
  const options = withProjectFlags(cli, {
    projectName: '',
    ...flags,
    name,
    services,
    deps: false,
    input: undefined,
  });
  const project = await loadApplication(cli, options);
  printFindings(
    cli,
    project.findings.filter(
      ({ severity, key, isUnset }) => severity === 'refused' || isUnset || key.includes('.build'),
    ),
  );

  const selected = selectServices(project);
  const { spec } = await buildImages(cli, selected, flags, project.builds);

  const built = spec.services
    .flatMap((one) => [{ name: one.name, image: one.lrp.image }, ...(one.lrp.sidecars ?? [])])
    .filter((one) => selected.builds.some(({ service }) => service === one.name))
    .map((one) => ({ service: one.name, image: one.image }));
  if (built.length === 0) cli.note('No services to build.');
  if (isMachineOutput(cli)) await printData(cli, built);
  else
    for (const { service, image } of built) cli.print(cli.format === 'name' ? image : `${service}: ${image}`);
}
