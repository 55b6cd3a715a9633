/**
 * `skep cert rotate-ca`: replaces the CAs of the cluster in steps, so that no host in good order is refused.
 */

import type { Rotation } from '../../api/auth/auth-shapes.ts';
import { someOf } from '../../base/core/text.ts';
import { type Cli, isData, printData, runCli } from '../cli.ts';
import { Command, Option } from '../command.ts';
import { formatDuration } from '../core/format.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';

const manual = `
start    makes new CAs. Every host learns to trust them beside the old ones.
         For this the servers restart their etcd, one at a time. Then the new ones
         sign everything: hosts renew at once, a context renews at its next use.
status   shows the progress, and which hosts the cluster waits for.
finish   drops the old CAs. From then on certificates that they signed are
         refused, and older join tokens stop working. Refused while a host still
         needs the old CAs. The secrets get a new key too.
abort    rolls back to the old CAs.

Containers run on all the time. Older backups hold the old CAs, so make a new
one afterwards: skep backup save

Examples:
  $ skep cert rotate-ca start
  $ skep cert rotate-ca status
  $ skep cert rotate-ca finish`;

export function rotateCommand(host: Host): Command {
  return new Command('rotate-ca')
    .summary('replace the CAs of the cluster')
    .description('Replaces the CAs that sign every certificate of the cluster.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(startCommand(host))
    .addCommand(statusCommand(host))
    .addCommand(finishCommand(host))
    .addCommand(abortCommand(host))
    .details(manual);
}

function startCommand(host: Host): Command {
  const command = new Command('start')
    .summary('make new CAs and let every host trust them')
    .description('Makes new CAs and lets every host trust them beside the old ones.')
    .plannable()
    .action(() =>
      runCli(host, command, async ({ client, signal, note }) => {
        await client.call('startRotation', {}, { signal });
        note(
          'There are new CAs, and the hosts learn to trust them. To see the progress: skep cert rotate-ca status',
        );
        return undefined;
      }),
    );
  return withGlobals(command);
}

function statusCommand(host: Host): Command {
  const command = new Command('status')
    .summary('show the progress, and which hosts the cluster waits for')
    .description('Shows the progress, and which hosts the cluster waits for.')
    .action(() =>
      runCli(host, command, async (cli) => {
        const rotation = await cli.client.call('getRotation', {}, { signal: cli.signal });
        if (isData(cli)) await printData(cli, rotation);
        else for (const line of standing(rotation, cli.io.clock.now())) cli.print(line);
        return undefined;
      }),
    );
  return withGlobals(command);
}

function finishCommand(host: Host): Command {
  const command = new Command('finish')
    .summary('drop the old CAs')
    .description('Drops the old CAs. Certificates that they signed are refused from then on.')
    .addOption(
      new Option('--anyway', 'even if hosts still need them; those must join again with a token').formerly(
        '--force',
      ),
    )
    .plannable()
    .action((flags: { force?: boolean }) =>
      runCli(host, command, async (cli) => {
        await warnUsers(cli);
        const body = { force: flags.force === true };
        const { tokens } = await cli.client.call('finishRotation', { body }, { signal: cli.signal });
        const gone = tokens.length === 0 ? '' : ` These join tokens stopped working: ${tokens.join(', ')}.`;
        cli.note(`The old CAs are no longer valid.${gone} Make a backup now: skep backup save`);
        return undefined;
      }),
    );
  return withGlobals(command);
}

/** The cluster does not wait for users: nobody knows whether they will ever come. */
async function warnUsers({ client, signal, warn }: Cli): Promise<void> {
  const { users } = await client.call('getRotation', {}, { signal });
  if (users.length === 0) return;
  warn(`skep: these users have not renewed and need a new context (skep user add): ${listed(users)}`);
}

function abortCommand(host: Host): Command {
  const command = new Command('cancel')
    .alias('abort')
    .summary('roll back to the old CAs')
    .description(
      'Rolls back to the old CAs. If the new ones have already signed something, type `finish` afterwards to drop them.',
    )
    .plannable()
    .action(() =>
      runCli(host, command, async ({ client, signal, note }) => {
        await client.call('abortRotation', {}, { signal });
        note('The cluster rolls back to the old CAs. To see the progress: skep cert rotate-ca status');
        return undefined;
      }),
    );
  return withGlobals(command);
}

const phases: Readonly<Record<Rotation['phase'], string>> = {
  spread: 'hosts learn to trust the new CAs beside the old ones',
  reissue: 'the new CAs sign everything; the old ones are still valid',
  retire: 'the old CAs are no longer valid; the servers drop them',
  steady: 'the CAs are not being replaced',
};

const shownMax = 10;

const listed = (names: readonly string[]): string => someOf(names, shownMax);

function standing(rotation: Rotation, now: number): string[] {
  const { phase, isBack, at, startedAt, startedBy, authority, waitsFor, away, users, tokens, next } =
    rotation;
  const lines = [`CA:         ${authority.slice(0, 32)}`];
  const since = at === undefined ? '' : `, for ${formatDuration(Math.max(0, now - at))}`;
  lines.push(
    `Phase:      ${phase}: ${isBack && phase === 'reissue' ? 'rolling back: the old CAs sign everything again' : phases[phase]}${since}`,
  );
  if (phase === 'steady') return lines;
  if (startedAt !== undefined)
    lines.push(`Started:    ${new Date(startedAt).toISOString()} by ${startedBy ?? ''}`);
  if (waitsFor.length > 0) lines.push(`Waits for:  ${listed(waitsFor)}`);
  if (away.length > 0)
    lines.push(
      `Away:       ${listed(away)} (the cluster does not wait for them; they must join again if they miss it)`,
    );
  if (users.length > 0)
    lines.push(`Users:      ${listed(users)} have not renewed; their next command does it`);
  if (tokens.length > 0) lines.push(`Tokens:     ${listed(tokens)} stop working when you type finish`);
  lines.push(`Next:       ${nextText(next, phase)}`);
  return lines;
}

function nextText(next: Rotation['next'], phase: Rotation['phase']): string {
  if (next === 'finish') return 'skep cert rotate-ca finish';
  if (next === 'wait') return 'continues by itself when these hosts have confirmed';
  return phase === 'reissue' ? 'skep cert rotate-ca finish' : 'continues by itself';
}
