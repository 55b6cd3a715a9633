/** `skep cert`: lists and revokes the certificates that the cluster has issued. */

import type { CertificateView } from '../../api/auth/auth-shapes.ts';
import { formatDuration } from '../core/format.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { rotateCommand } from './rotate-ca.ts';

const manual = `
Host certificates are valid for 30 days and renew automatically after 20. Revoking a host's
certificates disconnects it immediately, and it needs a new token to rejoin. To manage TLS
certificates for routes, use 'skep https'.

Examples:
  $ skep cert ls
  $ skep cert revoke host-c`;

export function certCommand(host: CliProcess): Command {
  return new Command('cert')
    .description('Lists and revokes host and user certificates.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(listCommand(host))
    .addCommand(revokeCommand(host))
    .addCommand(rotateCommand(host))
    .details(manual);
}

function listCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list certificates')
    .description('Lists certificates by name, oldest first.')
    .watchable()
    .action(() =>
      runCli(host, command, async (cli) => {
        const { rows } = await cli.client.call('listCertificates', {}, { signal: cli.signal });
        const now = cli.io.clock.now();
        const untilText = (at: number): string => (at <= now ? 'expired' : `in ${formatDuration(at - now)}`);
        await printListing(cli, {
          columns: [
            { title: 'NAME', cell: (row) => row.name },
            { title: 'ROLES', cell: (row) => row.roles.join('+') },
            {
              title: 'EXPIRES',
              cell: (row) => (row.revokedAt === undefined ? untilText(row.notAfter) : 'revoked'),
            },
            { title: 'RENEWS', cell: (row) => renewsText(row, now) },
            { title: 'CA', cell: (row) => row.authorityName },
            { title: 'SERIAL', cell: (row) => row.serial },
            { title: 'ISSUED BY', wideOnly: true, cell: (row) => row.issuedBy },
          ],
          rows,
          nameOf: (row) => row.serial,
          none: 'No certificates.',
        });
        return undefined;
      }),
    );
  return withGlobals(command);
}

/** Certificates renew after two thirds of their lifetime, unless the user's access has a fixed expiry. */
function renewsText({ renewsAt, isReplaced, revokedAt }: CertificateView, now: number): string {
  if (revokedAt !== undefined || renewsAt === undefined) return '-';
  if (isReplaced) return 'replaced';
  return renewsAt <= now ? 'due' : `in ${formatDuration(renewsAt - now)}`;
}

/** Every server has a copy of the store, which contains the signing keys. */
const heldKeys = (server: string): string =>
  `${server} is no longer a server, but it had access to the CA keys. If the keys may have been compromised, rotate them now: skep cert rotate-ca start`;

function revokeCommand(host: CliProcess): Command {
  const command = new Command('revoke')
    .alias('rm')
    .summary('revoke certificates immediately')
    .description('Revokes a certificate by serial number, or all certificates issued to a host.')
    .argument('<which>', 'serial number or host name')
    .addOption(
      new Option('--anyway', "revoke a server's certificates even if this reduces fault tolerance").alias(
        '--force',
      ),
    )
    .plannable()
    .action((which: string, { anyway: force = false }: { anyway?: boolean }) =>
      runCli(host, command, async (cli) => {
        const input = { params: { which }, query: { force: String(force) } };
        const { serials, wasServer } = await cli.client.call('revokeCertificates', input, {
          signal: cli.signal,
        });
        cli.note(`Revoked: ${serials.join(', ')}`);
        if (wasServer) cli.warn(heldKeys(which));
        return undefined;
      }),
    );
  return withGlobals(command);
}
