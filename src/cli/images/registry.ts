/** `skep registry`: manages registry credentials and connection settings for all cells. */

import { registryText } from '../../api/images/registry-change.ts';
import type { RegistryChange } from '../../api/images/registry-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { registryPlaceSchema } from '../../model/registry.ts';
import { readCa } from '../auth/ca-flag.ts';
import { formatAge } from '../core/format.ts';
import { wrongValue } from '../core/quantity.ts';
import { Command } from '../parsing/command.ts';
import { collect, withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, printListing, runCli } from '../session/cli.ts';
import { askFor, readPassword } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { inFlags } from '../workload-flags/spec-flags.ts';

/** Allows time for two cells to run the test in sequence. */
const testDeadlineMs = 40_000;
const hostHelp =
  'registry as it appears in image names, such as docker.io, registry.example.org:5000 or ghcr.io/team';

const manual = `
Log in once, and every host uses those credentials until you change them. Otherwise, each
host uses its own 'docker login' credentials. Mirrors have separate credentials and
settings. Credentials for HOST/PATH apply only to images under that path.

Examples:
  $ skep registry login ghcr.io -u ann
  $ skep registry login registry.local:5000 -u ci --ca ca.pem --password-stdin < token
  $ skep registry set 10.0.0.9:5000 --plain-http
  $ skep registry set docker.io --mirror 10.0.0.9:5000`;

export function registryCommand(host: CliProcess): Command {
  return new Command('registry')
    .description('Manages registry credentials and connection settings for all hosts.')
    .usage('COMMAND [OPTIONS]')
    .addCommand(loginCommand(host))
    .addCommand(listCommand(host))
    .addCommand(setCommand(host))
    .addCommand(logoutCommand(host))
    .details(manual);
}

interface SettingFlags {
  readonly ca?: string | false;
  readonly plainHttp?: boolean;
  readonly mirror?: string[] | false;
  readonly test: boolean;
}

interface LoginFlags extends SettingFlags {
  readonly username?: string;
  readonly passwordStdin?: boolean;
}

function withSettings(command: Command): Command {
  command
    .argument('<host>', hostHelp, parseHost)
    .option('--ca <file>', 'trust the private CA in this file, for this registry only')
    .option('--no-ca', "trust only the hosts' own CA certificates")
    .option('--plain-http', 'connect without TLS; the password is sent in plaintext')
    .option('--no-plain-http', 'connect with TLS (undoes --plain-http)')
    .option(
      '--mirror <host>',
      'try this mirror first, as HOST or HOST/PATH (repeatable)',
      (text, before?: readonly string[]) => collect(text, before || []),
    )
    .option('--no-mirror', 'remove all mirrors')
    .option('--no-test', 'save without testing the connection');
  return withGlobals(command);
}

/** Also accepts commonly pasted URLs such as `https://index.docker.io/v1/`. */
function parseHost(text: string): string {
  if (text.startsWith('http://'))
    throw wrongValue('HOST', text, 'a registry name without http://. Add --plain-http instead');
  const bare = text.toLowerCase().replace(/^https:\/\/|\/(?:v[12]\/?)?$/g, '');
  const host = bare.replace(/^index\.docker\.io(?=\/|$)/, 'docker.io');
  if (registryPlaceSchema.safeParse(host).success) return host;
  throw wrongValue('HOST', text, 'a registry such as docker.io or registry.example.org:5000');
}

function loginCommand(host: CliProcess): Command {
  const command = new Command('login')
    .summary('log in to a registry')
    .description('Prompts for the password, tests it from a host and stores it encrypted.')
    .option('-u, --username <name>', 'registry user name')
    .option('--password-stdin', 'read the password or token from standard input')
    .plannable()
    .action((registry: string, flags: LoginFlags) =>
      runCli(host, command, async (cli) =>
        save(cli, registry, { ...(await settingsOf(cli, flags)), login: await loginOf(cli, flags) }),
      ),
    );
  return withSettings(command);
}

async function loginOf(cli: Cli, flags: LoginFlags): Promise<RegistryChange['login']> {
  const username = flags.username ?? (await askFor(cli, 'Username:', '--username'));
  if (flags.passwordStdin === true || cli.io.stdin.isTTY === true)
    return { username, password: await readPassword(cli) };
  throw new SkepError('InvalidRequest', 'cannot prompt for the password without a terminal', {
    hint: 'add --password-stdin < FILE',
  });
}

function setCommand(host: CliProcess): Command {
  const command = new Command('set')
    .summary("configure a registry's CA, plain HTTP or mirrors")
    .description('Changes how hosts connect to a registry. Settings you omit are unchanged.')
    .plannable()
    .action((registry: string, flags: SettingFlags) =>
      runCli(host, command, async (cli) => {
        if ((flags.ca ?? flags.plainHttp ?? flags.mirror) !== undefined)
          return save(cli, registry, await settingsOf(cli, flags));
        throw new SkepError('InvalidRequest', 'specify at least one of --ca, --plain-http or --mirror');
      }),
    );
  return withSettings(command);
}

const settingsOf = async (
  cli: Cli,
  { ca, plainHttp, mirror, test }: SettingFlags,
): Promise<RegistryChange> => ({
  ca: ca === false ? null : await readCa(cli, ca),
  plainHttp,
  mirrors: mirror === false ? [] : mirror,
  test,
});

async function save(cli: Cli, host: string, body: RegistryChange): Promise<undefined> {
  const limits = { signal: cli.signal, deadlineMs: testDeadlineMs };
  const { registry, testedBy, replaced } = await inFlags(
    cli.client.call('setRegistry', { params: { host }, body }, limits),
  );
  if (isMachineOutput(cli)) await printData(cli, registry);
  const used = registryText(registry) || 'their own settings';
  const tested = testedBy === undefined ? '' : ` Tested from host ${testedBy}.`;
  cli.note(`Saved.${tested} For ${host}, hosts now use ${used}.`);
  if (replaced !== undefined)
    cli.warn(
      `This replaces the credentials for ${replaced}. To keep both accounts, log in to a separate repository path with each: skep registry login ${host}/PATH`,
    );
  if (registry.plainHttp && registry.username !== undefined)
    cli.warn('Without TLS, the password is sent to the registry in plaintext.');
}

function listCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list configured registries and their settings')
    .description('Lists configured registries and their settings. Passwords are never shown.')
    .watchable()
    .action(() => runCli(host, command, list));
  return withGlobals(command);
}

async function list(cli: Cli): Promise<undefined> {
  const { rows } = await cli.client.call('listRegistries', {}, { signal: cli.signal });
  await printListing(cli, {
    columns: [
      { title: 'REGISTRY', cell: (row) => row.host },
      { title: 'USER', cell: (row) => row.username ?? '' },
      { title: 'CONNECTION', cell: (row) => (row.plainHttp ? 'plain HTTP' : row.ca ? 'private CA' : 'TLS') },
      { title: 'MIRRORS', cell: (row) => row.mirrors.join(',') },
      { title: 'CHANGED', align: 'right', cell: (row) => formatAge(row.at, cli.io.clock.now()) },
      { title: 'BY', cell: (row) => row.by },
    ],
    rows,
    nameOf: (row) => row.host,
    none: 'No registries are configured. To add one: skep registry login HOST',
  });
}

function logoutCommand(host: CliProcess): Command {
  const command = new Command('logout')
    .summary('log out of a registry')
    .description(
      'Deletes the stored credentials. Running containers and other registry settings are not affected.',
    )
    .argument('<host>', hostHelp, parseHost)
    .plannable()
    .example('registry.example.com')
    .action((registry: string) => runCli(host, command, (cli) => logout(cli, registry)));
  return withGlobals(command);
}

async function logout(cli: Cli, host: string): Promise<undefined> {
  const { registry } = await cli.client.call('logoutRegistry', { params: { host } }, { signal: cli.signal });
  if (isMachineOutput(cli)) await printData(cli, registry);
  cli.note(`Removed the credentials for ${host}.`);
  const rest = registryText(registry);
  if (rest !== '') cli.note(`Hosts still use ${rest}. To change that: skep registry set --help`);
}
