/** `skep user grant`: gives an application's users access to resources outside it. */

import { didYouMean } from '../../base/core/words.ts';
import type { GrantLists } from '../../model/grants.ts';
import { grantFlags, grantKinds } from '../../wording/auth/grant-flags.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { inFlags } from '../workload-flags/spec-flags.ts';

const manual = `
Grants apply to every Skep user who is restricted to the application with --app. Every flag
is repeatable, and names may end with a * wildcard. Revoking a grant does not affect running
services, but those users can no longer deploy anything that requires it.

Examples:
  $ skep user grant shop --host shop.example.com --port 8080
  $ skep user grant shop --rm --port 8080
  $ skep user grant shop`;

const optionOf = (kind: keyof GrantLists): Option => {
  const { flag, value, help } = grantFlags[kind];
  return new Option(`--${flag} <${value}>`, help).argParser((text, all?: string[]) => [...(all ?? []), text]);
};

/** Grants can be added before the application exists, so an unknown name is not an error. */
async function warnOfUnknown(cli: Cli, name: string): Promise<void> {
  // Ignore failures: the grant is already saved, and a cluster without TLS cannot list users.
  const lists = await Promise.allSettled([
    cli.client.call('listApplications', {}, cli).then(({ rows }) => rows.map((one) => one.name)),
    cli.client.call('listFollows', {}, cli).then(({ rows }) => rows.map((one) => one.name)),
    cli.client.call('listUsers', {}, cli).then(({ rows }) => rows.flatMap((one) => one.application ?? [])),
  ]);
  const known = lists.flatMap((list) => (list.status === 'fulfilled' ? list.value : []));
  if (known.includes(name)) return;
  cli.warn(
    `skep: application ${name} does not exist yet, and no Skep users are restricted to it. The grants will apply once the application is created`,
  );
  const hint = didYouMean(name, known);
  if (hint !== undefined) cli.warn(`  hint: ${hint}`);
}

export function grantCommand(host: CliProcess): Command {
  const command = new Command('grant')
    .summary('grant permissions to application-scoped users')
    .description(
      'Shows or changes which other cluster resources are available to Skep users who are restricted to one application.',
    )
    .argument('<application>', 'application name')
    .option('--rm', 'revoke these grants');
  for (const kind of grantKinds) command.addOption(optionOf(kind));
  command
    .details(manual)
    .plannable()
    .action((name: string, flags: Record<string, string[] | undefined>) =>
      runCli(host, command, async (cli) => {
        const { client, signal } = cli;
        const given = grantKinds.flatMap((kind) => {
          const names = flags[optionOf(kind).attributeName()];
          return names === undefined ? [] : [[kind, names] as const];
        });
        const params = { name };
        const verb = flags['rm'] ? 'remove' : 'add';
        const body = { [verb]: Object.fromEntries(given) };
        const names = Object.fromEntries(
          given.map(([kind]) => [`${verb}.${kind}`, `--${grantFlags[kind].flag}`]),
        );
        const { grants } = await (given.length === 0
          ? client.call('getGrants', { params }, { signal })
          : inFlags(client.call('changeGrants', { params, body }, { signal }), names));
        await printListing(cli, {
          columns: [
            { title: 'GRANT', cell: (row) => row.grant },
            { title: 'NAME', cell: (row) => row.name },
          ],
          rows: grantKinds.flatMap((kind) =>
            grants[kind].map((one) => ({ grant: grantFlags[kind].flag, name: one })),
          ),
          nameOf: (row) => row.name,
          none: `No grants. Skep users who are restricted to ${name} can only access that application's resources.`,
        });
        if (given.length > 0 && verb === 'add') await warnOfUnknown(cli, name);
        return undefined;
      }),
    );
  return withGlobals(command);
}
