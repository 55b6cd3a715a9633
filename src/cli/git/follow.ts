/** `skep app follow`: sets up deployment on Git push. */

import { followRoutes } from '../../api/gitops/follow-routes.ts';
import type { FollowView } from '../../api/gitops/follow-shapes.ts';
import { isSameServer, parseGitUrl } from '../../api/gitops/git-url.ts';
import { validate } from '../../api/validation.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { sourceText } from '../../wording/gitops/follow-text.ts';
import { withFollowFlags } from '../applications/follow-flags.ts';
import { textAt } from '../applications/project-files.ts';
import { readCa } from '../auth/ca-flag.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatDuration } from '../core/format.ts';
import { parseDurationMs } from '../core/quantity.ts';
import { Command } from '../parsing/command.ts';
import { collect, withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm, mayAsk, readPassword } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { inFlags } from '../workload-flags/spec-flags.ts';
import { settleFirstCommit } from './approve.ts';
import { followsOf, type WatchFlags } from './status.ts';

interface Flags extends WatchFlags {
  readonly branch?: string;
  readonly every?: number;
  readonly envFile?: string[];
  readonly profile?: string[];
  readonly rehearse?: boolean;
  readonly key?: string;
  readonly hostKey?: string[];
  readonly tokenStdin?: boolean;
  readonly user?: string;
  readonly ca?: string;
}

const manual = `
The cluster leader polls the repository, so no inbound port is needed. Only admins can set
this up. Commits are deployed with the permissions of the application's users; see
'skep user grant'. For SSH URLs, Skep generates and prints a deploy key, which only needs
read access.

If the first commit would change the running application, Skep shows the plan and asks for
confirmation. --yes skips the prompt, unless the commit removes a service, affects data or
drops a configuration value.

To change a setting, run the full command again. Credentials and host keys are preserved.

Examples:
  $ skep app follow shop git@git.example.com:ops/stacks.git shop
  $ skep app follow shop git@git.example.com:ops/shop.git compose.yml prod.yml --branch live
  $ skep app follow shop https://git.example.com/ops/shop.git --token-stdin < token.txt`;

const serverDeadlineMs = 60_000;

const fieldFlags = {
  name: 'NAME',
  paths: 'PATH',
  branch: '--branch',
  everyMs: '--every',
  envFiles: '--env-file',
  profiles: '--profile',
  'token.user': '--user',
  'token.value': 'the token',
};

export function followCommand(host: CliProcess): Command {
  const command = new Command('follow')
    .summary('automatically deploy new commits from a Git branch')
    .description('Polls a Git repository and deploys the Compose file from each new commit.')
    .argument('<name>', 'application name')
    .argument('<url>', 'git@HOST:PATH, ssh://git@HOST:PORT/PATH or https://HOST/PATH')
    .argument('[paths...]', 'directory or Compose files in the repository (default: its root)')
    .option('--branch <name>', 'branch or tag (default: main)')
    .option('--every <duration>', 'polling interval (default: 1m)', (text) =>
      parseDurationMs('--every', text),
    )
    .option('--env-file <path>', 'file in the repository to use instead of .env (repeatable)', collect)
    .option('--profile <name>', 'enable a Compose profile (repeatable)', collect)
    .option(
      '--rehearse',
      "test each update on a copy of the application's data, and deploy the update only if the test passes",
    )
    .option('--key <file>', 'use this SSH private key instead of generating one')
    .option(
      '--host-key <fingerprint>',
      'trust this SSH host key (SHA256:…) without prompting (repeatable)',
      collect,
    )
    .option('--token-stdin', 'read an HTTPS access token from standard input')
    .option('--user <name>', 'user name for the token (default: the previous value, or git)')
    .option('--ca <file>', 'trust this CA for HTTPS');
  withFollowFlags(command)
    .details(manual)
    .plannable()
    .action((name: string, url: string, paths: string[], flags: Flags) =>
      runCli(host, command, (cli) => setUp(cli, { name, url, paths }, flags)),
    );
  return withGlobals(command);
}

function fileText(flag: string, path: string | undefined): string | undefined {
  if (path === undefined) return undefined;
  try {
    const text = textAt(path);
    if (text === undefined) throw new Error('file not found');
    return text;
  } catch (cause) {
    throw new SkepError('InvalidRequest', `${flag}: cannot read the file: ${messageOf(cause)}`, {
      field: flag,
      cause,
    });
  }
}

/** The Skep server scans the host keys, because this machine may not be able to reach the Git server. */
async function trustedKeys(cli: Cli, url: string, wanted: readonly string[] | undefined): Promise<string[]> {
  const { host } = parseGitUrl(url);
  const limits = { signal: cli.signal, deadlineMs: serverDeadlineMs };
  const { keys } = await cli.client.call('scanGitHost', { body: { url } }, limits);
  if (wanted === undefined) {
    cli.warn(`Git server ${host} presented these host keys. Compare them with its published fingerprints:`);
    for (const { key, fingerprint } of keys) cli.warn(`  ${fingerprint} (${key.split(' ')[0]})`);
    if (cli.flags.yes !== true && !mayAsk(cli))
      throw new SkepError('InvalidRequest', 'cannot confirm the host keys without a terminal', {
        field: '--host-key',
        hint: "specify the server's published fingerprint: --host-key SHA256:…",
      });
    await confirm(cli, 'Trust these keys?');
    return keys.map(({ key }) => key);
  }
  const trusted = keys.filter(({ fingerprint }) => wanted.includes(fingerprint));
  if (trusted.length > 0) return trusted.map(({ key }) => key);
  throw new SkepError(
    'InvalidRequest',
    `host key mismatch: ${host} presented ${keys.map((one) => one.fingerprint).join(', ')}`,
    {
      field: '--host-key',
      hint: "ask the Git server's administrator for the correct fingerprint. Nothing was changed",
    },
  );
}

async function check(name: string, settings: object): Promise<void> {
  validate(followRoutes.setFollow.params, { name }, 'the name');
  validate(followRoutes.setFollow.body, settings, 'the settings');
}

/** Confirms resetting omitted options, since a forgotten --branch or --rehearse would take effect immediately. */
async function confirmDefaults(cli: Cli, before: FollowView, settings: Readonly<Record<string, unknown>>) {
  const usual = followRoutes.setFollow.body.parse({ url: before.url });
  const typed = [
    ['paths', before.paths],
    ['branch', [`--branch ${before.branch}`]],
    ['envFiles', before.envFiles.map((path) => `--env-file ${path}`)],
    ['profiles', before.profiles.map((name) => `--profile ${name}`)],
    ['everyMs', [`--every ${formatDuration(before.everyMs)}`]],
    ['rehearse', ['--rehearse']],
  ] as const;
  const dropped = typed.flatMap(([field, words]) =>
    settings[field] === undefined && String(before[field]) !== String(usual[field]) ? words : [],
  );
  if (dropped.length === 0) return;
  cli.warn(`This command omits options that ${before.name} currently uses: ${dropped.join(' ')}`);
  await confirm(cli, 'Reset these options to their defaults?');
}

async function setUp(
  cli: Cli,
  { name, url, paths }: Pick<FollowView, 'name' | 'url' | 'paths'>,
  flags: Flags,
): Promise<number> {
  const isSsh = parseGitUrl(url).kind === 'ssh';
  if (flags.user !== undefined && flags.tokenStdin !== true)
    throw new SkepError('InvalidRequest', '--user requires --token-stdin', { field: '--user' });
  const [key, ca] = [fileText('--key', flags.key), await readCa(cli, flags.ca)];
  const before = (await followsOf(cli)).find((one) => one.name === name);
  const isKnown = before !== undefined && isSameServer(before.url, url);
  const settings = {
    url,
    branch: flags.branch,
    paths: paths.length > 0 ? paths : undefined,
    envFiles: flags.envFile,
    profiles: flags.profile,
    everyMs: flags.every,
    rehearse: flags.rehearse,
    key,
    ca,
  };
  // Validate first, so the user does not verify host keys or enter a token only to hit a typo.
  await inFlags(check(name, settings), fieldFlags);
  if (before !== undefined) await confirmDefaults(cli, before, settings);
  const body = {
    ...settings,
    token: flags.tokenStdin
      ? { user: flags.user ?? (isKnown ? undefined : 'git'), value: await readPassword(cli, 'Token') }
      : undefined,
    hostKeys: flags.hostKey || (isSsh && !isKnown) ? await trustedKeys(cli, url, flags.hostKey) : undefined,
  };
  const limits = { signal: cli.signal, deadlineMs: serverDeadlineMs };
  // If the command does not wait, store `--yes` in the cluster.
  const returnsAtOnce = flags.detach === true || (isSsh && !isKnown && key === undefined);
  const approvesFirst = (cli.flags.yes && returnsAtOnce) || undefined;
  const sent = cli.client.call('setFollow', { params: { name }, body: { ...body, approvesFirst } }, limits);
  const { follow } = await inFlags(sent, fieldFlags);
  cli.note(`${name} now tracks ${sourceText(follow)}.`);
  if (key !== undefined || follow.publicKey === undefined || follow.publicKey === before?.publicKey)
    return await settleFirstCommit(cli, follow, flags);
  cli.note('Add this deploy key to the repository. It only needs read access:');
  if (isMachineOutput(cli)) await printData(cli, follow);
  else cli.print(follow.publicKey);
  cli.note(
    `Skep will fetch the latest commit once the Git server accepts the deploy key. To sync now and follow the progress: skep app sync ${name}`,
  );
  return exitCodes.done;
}
