/** `skep mesh rekey`: rotates a host's WireGuard key. */

import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { formatDuration } from '../core/format.ts';
import { parseDurationMs } from '../core/quantity.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
The key is generated on the host, and the private key never leaves it. Existing connections
stay open. If the host's disk may be compromised, revoke the host with
'skep cert revoke HOST'.

Examples:
  $ skep mesh rekey office-1`;

const lookEveryMs = 250;

export function rekeyCommand(host: CliProcess): Command {
  const command = new Command('rekey')
    .summary("rotate a host's WireGuard key")
    .description(
      'Generates a new WireGuard key pair on a host and waits for the cluster to receive the public key.',
    )
    .argument('<host>', 'host name')
    .addOption(
      new Option('--timeout <time>', 'how long to wait for the key rotation')
        .argParser((text) => parseDurationMs('--timeout', text))
        .default(30_000, '30s'),
    )
    .details(manual)
    .plannable()
    .action((name: CellId, { timeout }: { readonly timeout: number }) =>
      runCli(host, command, (cli) => rekey(cli, name, timeout)),
    );
  return withGlobals(command);
}

async function rekey(cli: Cli, name: CellId, timeoutMs: number): Promise<undefined> {
  const { client, signal } = cli;
  const { clock } = cli.io;
  await client.call('rekeyMeshHost', { params: { name } }, { signal });
  for (const until = clock.monotonic() + timeoutMs; clock.monotonic() < until; ) {
    const { rows } = await client.call('listMeshHosts', {}, { signal });
    const host = rows.find((one) => one.name === name);
    if (host === undefined) throw new SkepError('ResourceNotFound', `${name} is no longer in the mesh`);
    if (host.needsNewKey !== true) {
      if (isMachineOutput(cli)) await printData(cli, host);
      cli.note(`${name} has a new key: ${host.publicKey}`);
      return;
    }
    await clock.sleep(lookEveryMs, signal);
  }
  throw new SkepError(
    'Timeout',
    `${name} still has its old WireGuard key after ${formatDuration(timeoutMs)}`,
    {
      hint: "the key will be rotated once the agent can reach a server's public IP. For details: skep doctor",
    },
  );
}
