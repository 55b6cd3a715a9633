/** `skep version`: shows the version of this program and of the server. */

import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
If no server responds, the command prints only the client version and exits with status 7.

Example:
  $ skep version`;

export function versionCommand(host: CliProcess): Command {
  const command = new Command('version')
    .description('Shows the client and server versions.')
    .details(manual)
    .action(() =>
      runCli(host, command, async (cli) => {
        const own = cli.io.version;
        if (!isMachineOutput(cli)) cli.print(`skep    ${own}`);
        const server = await cli.client.call('version', {}, { signal: cli.signal });
        if (isMachineOutput(cli)) await printData(cli, { version: own, server });
        else cli.print(`server  ${server.version} (${server.server}, API ${server.api})`);
        if (server.version !== own)
          cli.note('The client and server versions differ. Upgrade whichever is older.');
        return undefined;
      }),
    );
  return withGlobals(command);
}
