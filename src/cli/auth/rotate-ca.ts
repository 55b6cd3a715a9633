/** `skep cert rotate-ca`: rotates the cluster's CAs in stages, so that no healthy host is locked out. */

import type { Rotation } from '../../api/auth/auth-shapes.ts';
import { someOf } from '../../base/core/text.ts';
import { formatDuration } from '../core/format.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const manual = `
The rotation is controlled by four commands:
  start    Creates new CAs, which every host trusts alongside the old ones. The servers
           restart etcd one at a time, and the new CAs then sign all certificates. Hosts
           renew immediately, and contexts renew the next time they are used.
  status   Shows the progress and any pending hosts.
  finish   Removes the old CAs, invalidating their certificates and older join tokens.
           Also rotates the encryption key for secrets. Fails if a host still needs the
           old CAs.
  cancel   Rolls back to the old CAs.

Containers keep running throughout. Existing backups contain the old CAs, so create a new
one afterwards with 'skep backup save'.

Examples:
  $ skep cert rotate-ca start
  $ skep cert rotate-ca status
  $ skep cert rotate-ca finish`;

export function rotateCommand(host: CliProcess): Command {
  return new Command('rotate-ca')
    .summary("rotate the cluster's certificate authorities (CAs)")
    .description("Rotates the cluster's certificate authorities (CAs).")
    .usage('COMMAND [OPTIONS]')
    .addCommand(startCommand(host))
    .addCommand(statusCommand(host))
    .addCommand(finishCommand(host))
    .addCommand(abortCommand(host))
    .details(manual);
}

function startCommand(host: CliProcess): Command {
  const command = new Command('start')
    .summary('create new CAs and distribute them to all hosts')
    .description('Creates new CAs, which every host trusts alongside the old ones.')
    .plannable()
    .action(() =>
      runCli(host, command, async ({ client, signal, note }) => {
        await client.call('startRotation', {}, { signal });
        note(
          'Created new CAs, which are being distributed to all hosts. To check progress: skep cert rotate-ca status',
        );
        return undefined;
      }),
    );
  return withGlobals(command);
}

function statusCommand(host: CliProcess): Command {
  const command = new Command('status')
    .summary("show the rotation's progress and any pending hosts")
    .description("Shows the rotation's progress and any pending hosts.")
    .action(() =>
      runCli(host, command, async (cli) => {
        const rotation = await cli.client.call('getRotation', {}, { signal: cli.signal });
        if (isMachineOutput(cli)) await printData(cli, rotation);
        else for (const line of standing(rotation, cli.io.clock.now())) cli.print(line);
        return undefined;
      }),
    );
  return withGlobals(command);
}

function finishCommand(host: CliProcess): Command {
  const command = new Command('finish')
    .summary('remove the old CAs')
    .description('Removes the old CAs. Certificates they signed are no longer accepted.')
    .addOption(
      new Option(
        '--anyway',
        'finish even if some hosts still use the old CAs; those hosts must then rejoin with a join token',
      ).alias('--force'),
    )
    .plannable()
    .action((flags: { anyway?: boolean }) =>
      runCli(host, command, async (cli) => {
        await warnUsers(cli);
        const body = { force: flags.anyway === true };
        const { tokens } = await cli.client.call('finishRotation', { body }, { signal: cli.signal });
        const gone = tokens.length === 0 ? '' : ` These join tokens are now invalid: ${tokens.join(', ')}.`;
        cli.note(`The old CAs are no longer valid.${gone} Create a backup now: skep backup save`);
        return undefined;
      }),
    );
  return withGlobals(command);
}

/** Rotation does not wait for users, since they may never connect again. */
async function warnUsers({ client, signal, warn }: Cli): Promise<void> {
  const { users } = await client.call('getRotation', {}, { signal });
  if (users.length === 0) return;
  warn(
    `skep: these users did not renew their certificates and need a new context (skep user add): ${listed(users)}`,
  );
}

function abortCommand(host: CliProcess): Command {
  const command = new Command('cancel')
    .summary('roll back to the old CAs')
    .description(
      "Rolls back to the old CAs. If the new CAs have already signed a certificate, run 'skep cert rotate-ca finish' afterwards to remove them.",
    )
    .plannable()
    .action(() =>
      runCli(host, command, async ({ client, signal, note }) => {
        await client.call('abortRotation', {}, { signal });
        note('Rolling back to the old CAs. To check progress: skep cert rotate-ca status');
        return undefined;
      }),
    );
  return withGlobals(command);
}

const phases: Readonly<Record<Rotation['phase'], string>> = {
  spread: 'distributing the new CAs to all hosts',
  reissue: 'reissuing certificates from the new CAs; the old CAs are still valid',
  retire: 'the old CAs are no longer valid and are being removed from the servers',
  steady: 'no CA rotation in progress',
};

const shownMax = 10;

const listed = (names: readonly string[]): string => someOf(names, shownMax);

function standing(rotation: Rotation, now: number): string[] {
  const { phase, isBack, at, startedAt, startedBy, authority, waitsFor, away, users, tokens, next } =
    rotation;
  const lines = [`CA:         ${authority.slice(0, 32)}`];
  const since = at === undefined ? '' : `, for ${formatDuration(Math.max(0, now - at))}`;
  lines.push(
    `Phase:      ${phase}: ${isBack && phase === 'reissue' ? 'rolling back: reissuing certificates from the old CAs' : phases[phase]}${since}`,
  );
  if (phase === 'steady') return lines;
  if (startedAt !== undefined)
    lines.push(`Started:    ${new Date(startedAt).toISOString()} by ${startedBy ?? ''}`);
  if (waitsFor.length > 0) lines.push(`Pending:    ${listed(waitsFor)}`);
  if (away.length > 0)
    lines.push(`Down:       ${listed(away)} (skipped; hosts that miss the rotation must rejoin)`);
  if (users.length > 0)
    lines.push(
      `Users:      ${listed(users)} (certificates not renewed yet; each renews when its user next runs a command)`,
    );
  if (tokens.length > 0)
    lines.push(`Tokens:     ${listed(tokens)} (invalidated when you finish the rotation)`);
  lines.push(`Next:       ${nextText(next, phase)}`);
  return lines;
}

function nextText(next: Rotation['next'], phase: Rotation['phase']): string {
  if (next === 'finish') return 'skep cert rotate-ca finish';
  if (next === 'wait') return 'continues automatically once the pending hosts confirm';
  return phase === 'reissue' ? 'skep cert rotate-ca finish' : 'continues automatically';
}
