/** `skep volume add`: creates a volume on a specific host or with a driver. Other volumes are created on first use. */

import { SkepError } from '../../base/core/errors.ts';
import { Command, Option } from '../parsing/command.ts';
import { collect, withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { inFlags } from '../workload-flags/spec-flags.ts';
import { findVolume, parseVolume, volumeArgument } from './find.ts';

interface Flags {
  readonly host?: string;
  readonly driver?: string;
  readonly opt?: readonly string[];
  readonly standby?: boolean;
  readonly empty?: boolean;
}

const manual = `
You only need this command to choose a volume's host, to start empty despite existing data
under the same name, or to use shared storage. Shared storage is not tied to a host, and
Skep does not copy it or back it up.

Examples:
  $ skep volume add data --host host-b
  $ skep volume add shop/media --opt type=nfs --opt o=addr=nas.example.com --opt device=:/media`;

export function volumeCreateCommand(host: CliProcess): Command {
  const command: Command = new Command('add')
    .alias('create')
    .summary('create a volume on a specific host or with a driver')
    .description('Creates a volume. Does nothing if an identical volume already exists.')
    .argument(...volumeArgument)
    .option('--host <name>', 'host to store the volume on (default: where it is first used)')
    .option('--driver <name>', 'Docker volume driver (default with --opt: local)')
    .option('--opt <name=value>', 'driver option (repeatable)', collect)
    .addOption(new Option('--standby', 'keep a standby copy on another host').conflicts(['driver', 'opt']))
    .addOption(
      new Option(
        '--empty',
        'create an empty volume, even if data already exists under the same name',
      ).conflicts(['driver', 'opt']),
    )
    .details(manual)
    .plannable()
    .action((text: string, flags: Flags) => runCli(host, command, (cli) => create(cli, text, flags)));
  return withGlobals(command);
}

function parseOption(text: string): [string, string] {
  const [, name, value = ''] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  if (name !== undefined) return [name, value];
  // Do not echo the text, since it may contain a password.
  throw new SkepError('InvalidRequest', '--opt expects NAME=VALUE', {
    field: '--opt',
    hint: 'for example --opt type=nfs',
  });
}

async function create(
  cli: Cli,
  text: string,
  { host: cell, driver: name = 'local', opt = [], standby, empty }: Flags,
): Promise<undefined> {
  // As in Docker, the driver `local` without options is an ordinary volume.
  const isPlain = name === 'local' && opt.length === 0;
  const driver = isPlain ? undefined : { name, options: Object.fromEntries(opt.map(parseOption)) };
  const request = { params: parseVolume(text), body: { home: cell, driver, empty } };
  const { volume, isNew } = await inFlags(cli.client.call('createVolume', request, { signal: cli.signal }));
  if (standby === true) await cli.client.call('setStandby', { ...request, body: {} }, { signal: cli.signal });
  if (isMachineOutput(cli)) await printData(cli, standby === true ? await findVolume(cli, text) : volume);
  else if (cli.format === 'name') cli.print(volume.text);
  const place = volume.home ? ` on ${volume.home}` : isPlain ? '. Its host is chosen on first use' : '';
  cli.note(
    isNew ? `Created volume ${volume.text}${place}.` : `Volume ${volume.text} already exists${place}.`,
  );
}
