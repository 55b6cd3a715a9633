/** `skep secret` and `skep file`: versioned content that the cluster stores and provides to containers. */

import { SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import { type SecretKind, secretNameSchema } from '../../model/secret.ts';
import { type SecretId, secretText } from '../../model/secret-use.ts';
import {
  outdatedLines,
  secretInUseError,
  usersOfVersion,
  usersText,
  versionText,
} from '../../wording/secrets/secret-text.ts';
import { escapeText } from '../core/escape.ts';
import { formatAge } from '../core/format.ts';
import { parseWhole } from '../core/quantity.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { howToSet, readValue } from './input.ts';
import { findSecret, requestFor, type StoreFlags, store } from './store.ts';

const texts = {
  secret: {
    summary: 'manage secrets, such as passwords and keys',
    description:
      'Stores passwords and keys encrypted, and makes them available to containers. Skep never prints them.',
    examples: `
  $ skep secret set db-password
  $ skep run web shop:7 --secret db-password,uid=1000,mode=0400
  $ skep secret set tls.key < key.pem
  $ skep run edge nginx:1.27 --secret tls.key:/etc/nginx/tls.key,signal=HUP`,
  },
  file: {
    summary: 'manage configuration files for containers',
    description:
      "Stores files and makes them available to containers. Files are not encrypted, so use 'skep secret' for sensitive data.",
    examples: `
  $ skep file set nginx.conf < nginx.conf
  $ skep run edge nginx:1.27 --file nginx.conf:/etc/nginx/nginx.conf,signal=HUP
  $ skep file cat nginx.conf 3 | diff - nginx.conf`,
  },
};

const exampleNames = { secret: 'db-password', file: 'nginx.conf' };

const manual = (kind: SecretKind): string => `
'skep run', 'skep update' and 'skep task run' accept --${kind} NAME[:PATH][,OPTION…]. This
mounts a read-only, in-memory file in the container, at /run/${kind}s/NAME by default. Storing a
new version updates every service that uses it.

  uid=N, gid=N   file owner (default: root)
  mode=0400      file mode (default: 0444, or 0440 if an owner is set)
  signal=HUP     rewrite the file and send HUP, USR1, USR2 or WINCH instead of updating
  env=NAME       use an environment variable instead; Docker stores it in plaintext
  ref=NAME       substitute \${NAME} in the environment, command and checks instead

Examples:${texts[kind].examples}`;

export const secretCommand = (host: CliProcess): Command => commandFor(host, 'secret');
export const fileCommand = (host: CliProcess): Command =>
  commandFor(host, 'file').addCommand(catCommand(host));

function commandFor(host: CliProcess, kind: SecretKind): Command {
  const command = new Command(kind)
    .summary(texts[kind].summary)
    .description(texts[kind].description)
    .usage('COMMAND [OPTIONS]')
    .details(manual(kind));
  for (const make of [setCommand, listCommand, historyCommand, rollbackCommand, removeCommand]) {
    command.addCommand(withGlobals(make(host, kind)));
  }
  return command;
}

const withStoreFlags = (command: Command): Command =>
  command
    .option('--no-update', 'store the value without updating or reloading the services that use it')
    .option('-d, --detach', 'do not wait for the affected services to finish updating');

const parseVersion = (text: string): number => parseWhole('VERSION', text, 1, 999_999_999);

interface SetFlags extends StoreFlags {
  readonly allowEmpty?: boolean;
  readonly fromFile?: string;
}

function setCommand(host: CliProcess, kind: SecretKind): Command {
  const command: Command = withStoreFlags(new Command('set'))
    .summary('store a new version from standard input')
    .description(
      `Stores standard input verbatim (up to 500 KiB) and updates the services that use the ${kind}.`,
    )
    .usage('[OPTIONS] NAME < FILE')
    .argument('<name>', 'name (letters, digits, ".", "_" and "-")')
    .option('--from-file <file>', 'read this file instead of standard input')
    .option('--allow-empty', 'allow an empty value')
    // The default error for extra arguments would echo the value.
    .allowExcessArguments()
    .plannable()
    .action((name: string, flags: SetFlags) =>
      runCli(host, command, (cli) => {
        refuseWords(kind, command.args);
        return set(cli, { kind, name }, flags);
      }),
    );
  return command;
}

function refuseWords(kind: SecretKind, [name = '', ...more]: readonly string[]): void {
  const hint = howToSet({ kind, name: 'NAME' });
  if (more.length > 0 || name.includes('=')) {
    throw new SkepError('InvalidRequest', 'pass the value on standard input, not as an argument', {
      hint,
    });
  }
  const problem = secretNameSchema.safeParse(name).error?.issues[0]?.message;
  if (problem !== undefined)
    throw new SkepError('InvalidRequest', `the name ${JSON.stringify(name)} ${problem}`, { hint });
}

async function set(cli: Cli, id: SecretId, flags: SetFlags): Promise<number> {
  const value = await readValue(cli, id, flags.fromFile);
  // Empty input usually means that the previous command in the pipeline failed.
  if (value.length === 0 && flags.allowEmpty !== true) {
    throw new SkepError('InvalidRequest', `the value of ${secretText(id)} is empty: nothing was changed`, {
      hint: `${howToSet(id)}. To store an empty value, add --allow-empty`,
    });
  }
  if (id.kind === 'secret' && /^[^\n]*\n$/.test(value.toString())) {
    cli.note('The value was stored with a trailing newline. To avoid that, use printf %s instead of echo.');
  }
  return await store(cli, id, { base64: value.toString('base64') }, flags);
}

function rollbackCommand(host: CliProcess, kind: SecretKind): Command {
  const command: Command = withStoreFlags(new Command('rollback'))
    .summary('roll back to an earlier version')
    .description(`Stores an earlier value as a new version and updates the services that use the ${kind}.`)
    .argument('<name>', `name of the ${kind}`)
    .argument('[version]', 'version number (default: the previous version)', parseVersion)
    .plannable()
    .example(exampleNames[kind])
    .action((name: string, version: number | undefined, flags: StoreFlags) =>
      runCli(host, command, async (cli) => {
        const id = { kind, name };
        const { versions } = await findSecret(cli, id);
        const from = version ?? versions[1]?.number;
        if (from === undefined)
          throw new SkepError('ResourceNotFound', `${secretText(id)} has no earlier version`);
        await confirm(cli, `Roll back ${secretText(id)} to version ${from}?`);
        return await store(cli, id, { from }, flags);
      }),
    );
  return command;
}

function listCommand(host: CliProcess, kind: SecretKind): Command {
  const command: Command = new Command('ls')
    .alias('list')
    .summary(`list ${kind}s and where they are used`)
    .description(`Lists ${kind}s with their latest version and the services and tasks that use them.`)
    .watchable()
    .action(() =>
      runCli(host, command, async (cli) => {
        const { rows } = await cli.client.call('listSecrets', { query: { kind } }, { signal: cli.signal });
        const now = cli.io.clock.now();
        await printListing(cli, {
          columns: [
            { title: 'NAME', cell: (row) => row.name },
            { title: 'VERSION', cell: (row) => `${row.versions[0].number}`, align: 'right' },
            { title: 'AGE', cell: (row) => formatAge(row.versions[0].at, now), align: 'right' },
            { title: 'USED BY', cell: usersText },
          ],
          rows,
          nameOf: (row) => row.name,
          none: `No ${kind}s. To create one: ${howToSet({ kind, name: 'NAME' })}`,
        });
        return undefined;
      }),
    );
  return command;
}

function historyCommand(host: CliProcess, kind: SecretKind): Command {
  const command: Command = new Command('history')
    .summary('show the version history')
    .description(`Lists the versions of a ${kind}. Skep keeps the latest 20, plus any that are in use.`)
    .argument('<name>', `name of the ${kind}`)
    .example(exampleNames[kind])
    .action((name: string) => runCli(host, command, (cli) => history(cli, { kind, name })));
  return command;
}

async function history(cli: Cli, id: SecretId): Promise<undefined> {
  const secret = await findSecret(cli, id);
  const now = cli.io.clock.now();
  const rows = secret.versions.map((version) => ({
    ...version,
    users: usersOfVersion(secret, version.number),
  }));
  const size = {
    title: 'BYTES',
    cell: (row: (typeof rows)[number]) => `${row.bytes}`,
    align: 'right',
  } as const;
  await printListing(cli, {
    columns: [
      { title: 'VERSION', cell: (row) => versionText(row) },
      { title: 'AGE', cell: (row) => formatAge(row.at, now), align: 'right' },
      ...(id.kind === 'file' ? [size] : []),
      { title: 'SET BY', cell: (row) => row.by },
      { title: 'USED BY', cell: (row) => row.users.join(', ') },
    ],
    rows,
    nameOf: (row) => `${row.number}`,
    none: 'No versions.',
  });
  for (const line of outdatedLines(secret)) cli.note(line);
}

function removeCommand(host: CliProcess, kind: SecretKind): Command {
  const command: Command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary(`remove an unused ${kind}`)
    .description(`Removes a ${kind} and all its versions. Fails if a service or task is using it.`)
    .argument('<name>', `name of the ${kind}`)
    .plannable()
    .example(exampleNames[kind])
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        const secret = await findSecret(cli, { kind, name });
        const refusal = secretInUseError(secret);
        if (refusal !== undefined) throw refusal;
        const versions = plural(secret.versions.length, 'version');
        await confirm(
          cli,
          `Remove ${secretText(secret)} and its ${versions}? You will not be able to roll services back to versions that use it.`,
        );
        await cli.client.call('removeSecret', requestFor(secret), { signal: cli.signal });
        cli.note(`Removed ${secretText(secret)}.`);
        return undefined;
      }),
    );
  return command;
}

function catCommand(host: CliProcess): Command {
  const command: Command = new Command('cat')
    .summary('print a file')
    .description('Prints a file verbatim. Control characters are escaped in a terminal.')
    .argument('<name>', 'name of the file')
    .argument('[version]', 'version number (default: the latest)', parseVersion)
    .action((name: string, version: number | undefined) =>
      runCli(host, command, async (cli) => {
        const file = await cli.client.call(
          'readFile',
          { params: { name }, query: { version } },
          { signal: cli.signal },
        );
        const content = Buffer.from(file.base64, 'base64');
        const { stdout } = cli.io;
        if (isMachineOutput(cli)) await printData(cli, file);
        else
          stdout.write(
            stdout.isTTY === true
              ? String(content).replace(/[^\t\n]+/g, (text) => escapeText(text))
              : content,
          );
        return undefined;
      }),
    );
  return withGlobals(command);
}
