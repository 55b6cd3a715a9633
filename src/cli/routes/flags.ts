/** The options of `skep route add` and `skep route set`. */

import { phrase } from '../../api/validation.ts';
import { SkepError } from '../../base/core/errors.ts';
import { ipRangeSchema, networkRange } from '../../model/ip.ts';
import { type Rewrite, rewriteSchema } from '../../model/route-rewrite.ts';
import { parseRouteTarget } from '../../wording/routes/route-text.ts';
import { parseDurationMs, parseWhole, sizeWithUnit, wrongValue } from '../core/quantity.ts';
import { type Command, Option } from '../parsing/command.ts';
import { choiceOption, collect } from '../parsing/flags.ts';
import type { Cli } from '../session/cli.ts';
import { type PasswordFlags, usersOf } from './passwords.ts';

type Login = { guid: string; port?: number; path: string };
type Headers = { name: string; value: string }[];

/** The parsed route flags. A `--no-…` flag sets its value to `false`. */
export interface RouteFlags extends PasswordFlags {
  readonly port?: number;
  readonly https?: 'redirect' | 'both' | 'off';
  readonly stripPath?: boolean;
  readonly sticky?: boolean;
  readonly perInstance?: boolean;
  readonly timeout?: number | false;
  readonly maxBody?: number | false;
  readonly rateLimit?: number | false;
  readonly userRm?: string[];
  readonly allowFrom?: string[] | false;
  readonly requestHeader?: Headers | false;
  readonly responseHeader?: Headers | false;
  readonly proxyProtocol?: 'v1' | 'v2' | false;
  readonly http2?: boolean;
  readonly trustedProxy?: string[] | false;
  readonly rewrite?: Rewrite[] | false;
  readonly forwardAuth?: Login | false;
  readonly forwardAuthHeader?: string[] | false;
}

export const withRouteFlags = (command: Command): Command =>
  withHeaderFlags(withAccessFlags(withProxyFlags(command)));

const withProxyFlags = (command: Command): Command =>
  command
    .option('-p, --port <port>', "container port (default: the service's only port)", (text) =>
      parseWhole('--port', text, 1, 65_535),
    )
    .addOption(
      choiceOption(
        '--https <mode>',
        'redirect to HTTPS (the default), serve both protocols, or serve only HTTP',
        ['redirect', 'both', 'off'],
      ),
    )
    .option('--strip-path', "strip the route's path prefix from requests")
    .option(
      '--rewrite <rule>',
      "rewrite the path with 'REGEX REPLACEMENT', such as '^/old/(.*) /new/$1' (repeatable)",
      collectRewrites,
    )
    .option('--http2', 'connect to instances with cleartext HTTP/2 (h2c), as required for gRPC')
    .option('--sticky', 'enable cookie-based sticky sessions')
    .option('--per-instance', 'also collect request metrics per instance')
    .option(
      '--timeout <duration>',
      'how long to wait for data from an instance (default: 60s, or 24h for TCP)',
      (text) => parseDurationMs('--timeout', text),
    )
    .option('--max-body <size>', 'maximum request body size, such as 512k or 10M', parseBytes)
    .option('--rate-limit <n>', 'maximum requests per second per client address, on each edge host', (text) =>
      parseWhole('--rate-limit', text, 1, 1_000_000),
    );

const withAccessFlags = (command: Command): Command =>
  command
    .option(
      '--user <name>',
      'require basic authentication and add this user; prompts for the password (repeatable)',
      collect,
    )
    .option('--password-stdin', 'read the password for --user from standard input')
    .option('--htpasswd <file>', 'add users from a file created with htpasswd -5 or -B')
    .option(
      '--forward-auth <service>',
      'authorise each request with a forward auth service, given as SERVICE[:PORT]/PATH',
      parseLogin,
    )
    .option(
      '--forward-auth-header <name>',
      'pass this header from the forward auth response to the instance (repeatable)',
      collectList,
    )
    .option(
      '--trusted-proxy <range>',
      'trust X-Forwarded-For and X-Forwarded-Proto from these addresses (repeatable)',
      collectProxies,
    )
    .option(
      '--allow-from <range>',
      'only allow clients from these addresses (repeatable)',
      collectRanges('--allow-from'),
    );

const withHeaderFlags = (command: Command): Command =>
  command
    .option(
      '--request-header <header>',
      "set a request header with 'NAME: VALUE', or remove it with 'NAME:' (repeatable)",
      collectHeaders('--request-header'),
    )
    .option(
      '--response-header <header>',
      'set or remove a response header; uses the same syntax as --request-header',
      collectHeaders('--response-header'),
    )
    .addOption(
      choiceOption(
        '--proxy-protocol <version>',
        'send client addresses to instances using this PROXY protocol version',
        ['v1', 'v2'],
      ),
    );

const resettable =
  'strip-path sticky per-instance timeout max-body rate-limit allow-from request-header response-header proxy-protocol http2 trusted-proxy rewrite forward-auth forward-auth-header';

export function withRouteResets(command: Command): Command {
  for (const flag of resettable.split(' ')) command.addOption(new Option(`--no-${flag}`).hideHelp());
  return command
    .option('--user-rm <name>', 'remove this user (repeatable)', collect)
    .addOption(
      new Option('--no-password', 'remove all users and disable basic authentication').conflicts([
        'user',
        'htpasswd',
      ]),
    );
}

function parseBytes(text: string): number {
  const bytes = sizeWithUnit(text);
  if (bytes === undefined) throw wrongValue('--max-body', text, 'a size with a unit, such as 512k or 10M');
  return Math.ceil(bytes);
}

export const collectRanges =
  (flag: string) =>
  (text: string, before?: string[] | false): string[] => {
    const ranges = text.split(',').map((range) => range.trim());
    if (ranges.every((range) => networkRange(range) !== undefined)) return [...(before || []), ...ranges];
    throw wrongValue(flag, text, 'an IPv4 address or range such as 10.0.0.0/8');
  };

const collectHeaders =
  (flag: string) =>
  (text: string, before?: Headers | false): Headers => {
    const [, name, value = ''] = /^([\w-]{1,64})[:=]([ -~]*)$/.exec(text) ?? [];
    if (name === undefined) throw wrongValue(flag, text, "'NAME: VALUE' in printable ASCII");
    return [...(before || []), { name, value: value.trim() }];
  };

const collectList = (text: string, before?: string[] | false): string[] => [
  ...(before || []),
  ...text.split(',').map((one) => one.trim()),
];

function collectProxies(text: string, before?: string[] | false): string[] {
  const ranges = collectList(text, before);
  if (ranges.every((range) => ipRangeSchema.safeParse(range).success)) return ranges;
  throw wrongValue('--trusted-proxy', text, 'an address or range such as 10.0.0.0/8 or 2001:db8::/32');
}

function collectRewrites(text: string, before?: Rewrite[] | false): Rewrite[] {
  const [from, to, more] = text.trim().split(/ +/);
  if (to === undefined || more !== undefined)
    throw wrongValue(
      '--rewrite',
      text,
      "a quoted regular expression and replacement, such as '^/old/(.*) /new/$1'",
    );
  const { data, error } = rewriteSchema.safeParse({ from, to }, { error: phrase });
  if (data !== undefined) return [...(before || []), data];
  const [issue] = error.issues;
  const part = issue?.path[0] === 'to' ? 'replacement' : 'expression';
  throw new SkepError('InvalidRequest', `the --rewrite ${part} ${issue?.message}`);
}

function parseLogin(text: string): Login {
  // The path has no default, because `/` is often the login page, whose 200 response would let everyone in.
  const [, place = '', path] = /^([^/=]*)(\/.*)?$/.exec(text.replace(/^http:\/\//, '')) ?? [];
  const target = parseRouteTarget(place);
  if (target !== undefined && path !== undefined) return { ...target, path };
  throw wrongValue(
    '--forward-auth',
    text,
    'a service and path, such as authelia:9091/api/authz/forward-auth',
  );
}

function loginOf({ forwardAuth, forwardAuthHeader: headers }: RouteFlags) {
  if (forwardAuth === false) return null;
  return headers === undefined ? forwardAuth : { ...forwardAuth, headers: headers || [] };
}

const orNull = <T>(value: T | false): T | null => (value === false ? null : value);

/** May prompt for passwords. */
export const routeFieldsOf = async (cli: Cli, flags: RouteFlags) => ({
  port: flags.port,
  https: flags.https,
  stripPath: flags.stripPath,
  sticky: flags.sticky,
  perInstance: flags.perInstance,
  timeoutMs: orNull(flags.timeout),
  maxBodyBytes: orNull(flags.maxBody),
  rateLimit: orNull(flags.rateLimit),
  users: await usersOf(cli, flags),
  removeUsers: flags.userRm,
  allowFrom: orNull(flags.allowFrom),
  requestHeaders: orNull(flags.requestHeader),
  responseHeaders: orNull(flags.responseHeader),
  proxyProtocol: orNull(flags.proxyProtocol),
  http2: flags.http2,
  trustedProxies: orNull(flags.trustedProxy),
  rewrite: orNull(flags.rewrite),
  forwardAuth: loginOf(flags),
});
