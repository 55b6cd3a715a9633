/** `skep user grant`: what the users of one application may use beyond its own things. */
import { Command, Option } from 'commander';
import { grantFlags, grantKinds } from '../../api/auth/grant-flags.ts';
import type { GrantLists } from '../../model/grants.ts';
import { printListing, runCli } from '../cli.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';

const manual = `
Grants count for all users of the application. Each flag may be repeated, and a name may end
with *. What runs stays when you take a grant back, but such users can no longer apply it.

Examples:
  $ skep user grant shop --host shop.example.com --port 8080
  $ skep user grant shop --remove --port 8080
  $ skep user grant shop`;

const optionOf = (kind: keyof GrantLists): Option => {
  const { flag, value, help } = grantFlags[kind];
  return new Option(`--${flag} <${value}>`, help).argParser((text, all?: string[]) => [...(all ?? []), text]);
};

export function grantCommand(host: Host): Command {
  const command = new Command('grant')
    .summary('say what the users of one application may use')
    .description('Shows or changes what the users of one application may use beyond its own things.')
    .argument('<application>', 'name of the application')
    .option('--remove', 'take these grants back');
  for (const kind of grantKinds) command.addOption(optionOf(kind));
  command.addHelpText('after', manual).action((name: string, flags: Record<string, string[] | undefined>) =>
    runCli(host, command, async (cli) => {
      const { client, signal } = cli;
      const given = grantKinds.flatMap((kind) => {
        const names = flags[optionOf(kind).attributeName()];
        return names === undefined ? [] : [[kind, names] as const];
      });
      const params = { name };
      const body = { [flags['remove'] ? 'remove' : 'add']: Object.fromEntries(given) };
      const { grants } = await (given.length === 0
        ? client.call('getGrants', { params }, { signal })
        : client.call('changeGrants', { params, body }, { signal }));
      await printListing(cli, {
        columns: [
          { title: 'GRANT', cell: (row) => row.grant },
          { title: 'NAME', cell: (row) => row.name },
        ],
        rows: grantKinds.flatMap((kind) =>
          grants[kind].map((one) => ({ grant: grantFlags[kind].flag, name: one })),
        ),
        nameOf: (row) => row.name,
        none: `The users of ${name} may use only its own things.`,
      });
      return undefined;
    }),
  );
  return withGlobals(command);
}
