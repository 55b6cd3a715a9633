/**
 * Translates container engine errors. They differ only by HTTP status and English text, and this is the only module
 * that parses that text. The patterns cover Docker 20.10 to 29 and Podman 4 and 5. The first matching rule wins.
 */
import { type ErrorCode, SkepError } from '../../base/core/errors.ts';
import type { CrashCode } from '../../model/crash-cause.ts';
import { StartError } from '../core/start-error.ts';

/** The fields that libraries put on their errors. */
interface ForeignError {
  readonly statusCode?: unknown;
  readonly code?: unknown;
  readonly message?: unknown;
  readonly json?: unknown;
}

interface Rule {
  readonly text?: RegExp;
  /** HTTP status. */
  readonly status?: number;
  /** Node's code for a failed connection. */
  readonly connection?: RegExp;
  readonly code: ErrorCode;
  /** The crash cause if the error prevented a container from starting. Default: `refused`. */
  readonly crash?: CrashCode;
  /** Builds the message from the engine's cleaned-up `text`. Default: `text` itself. */
  readonly say?: (text: string, address: string) => string;
  /** Uses Docker commands. `engineHint` rewrites them for Podman. */
  readonly hint?: string;
  /** Set only if Podman needs a different hint. */
  readonly podmanHint?: string;
}

const startEngine = 'start the container engine: systemctl start docker (or: systemctl start podman.socket)';
const startPodman = 'start the container engine: systemctl enable --now podman.socket';

const rules: readonly Rule[] = [
  {
    connection: /^(?:ENOENT|ECONNREFUSED|ENOTSOCK)$/,
    code: 'Unavailable',
    say: (_, address) => `cannot connect to the container engine at ${address}`,
    hint: startEngine,
    podmanHint: startPodman,
  },
  {
    connection: /^(?:EACCES|EPERM)$/,
    code: 'Unavailable',
    say: (_, address) => `permission denied while connecting to the container engine at ${address}`,
    hint: 'run the agent as root, or add its user to the docker group',
    podmanHint: 'run the agent as root',
  },
  {
    connection: /./,
    code: 'Unavailable',
    say: (text, address) => `the connection to the container engine at ${address} failed: ${text}`,
    hint: "check the container engine's status and logs: systemctl status docker; journalctl -u docker",
  },
  {
    text: /^(failed to set up container networking: )?address already in use$/i,
    code: 'ResourceConflict',
    say: () => 'its IP address is in use by another container',
    hint: "do not attach other containers to Skep's networks. To list those networks: docker network ls --filter label=skep.application",
  },
  {
    text: /no chain\/target\/match by that name/i,
    code: 'Internal',
    say: (text) => `the container engine's firewall rules have been removed: ${text}`,
    hint: 'restart Docker to recreate them: systemctl restart docker',
  },
  {
    text: /port is already allocated|address already in use/i,
    code: 'ResourceConflict',
    crash: 'port-taken',
    say: (text) => `a host port is already in use: ${text}`,
    hint: "find the process with 'ss -ltnp', and make sure that no other process listens in Skep's port range",
  },
  {
    text: /cannot assign requested address/i,
    code: 'InvalidRequest',
    say: (text) => `the bind address for host ports is not assigned to this host: ${text}`,
    hint: "set the host's address to one of those listed by 'ip address'",
  },
  {
    text: /error processing tar file.*unlinkat .*: device or resource busy/i,
    code: 'ResourceConflict',
    say: (text) => text.replace(/.*unlinkat (.*): device.*/s, '$1 is a mounted file and cannot be replaced'),
  },
  { text: /name .* is already in use/i, code: 'ResourceExists' },
  {
    text: /no space left on device|disk quota exceeded/i,
    code: 'InsufficientResources',
    crash: 'disk-full',
    hint: 'free up space: docker system df; docker image prune',
  },
  {
    text: /no such image|image not known|unable to find image/i,
    code: 'ResourceNotFound',
    crash: 'image-not-found',
    hint: 'check the image name and tag',
  },
  {
    text: /toomanyrequests|rate limit|too many requests/i,
    code: 'Unavailable',
    crash: 'image-login',
    hint: 'try again later, or log in to the registry: skep registry login HOST',
  },
  {
    text: /pull access denied|access to the resource is denied|unauthorized|authentication required|no basic auth credentials|(?:^|: )denied(?::|$)|invalid username\/password|403 forbidden|access forbidden|\(HTTP status 401\)/i,
    code: 'ResourceNotFound',
    crash: 'image-login',
    hint: "check the image name. For a private registry, run 'skep registry login HOST'. For ECR, set up its credential helper on each host instead",
  },
  {
    text: /no matching manifest|no match for platform|no image found in (?:manifest list|image index)|cannot be used on this platform/i,
    code: 'ResourceNotFound',
    crash: 'image-platform',
    hint: 'build the image for this CPU architecture, or choose other hosts with --arch',
  },
  {
    text: /manifest unknown|manifest .*not found|name unknown|repository .* not found|not found: .*manifest|failed to resolve reference .*: not found$/i,
    code: 'ResourceNotFound',
    crash: 'image-not-found',
    hint: 'check the image name and tag',
  },
  {
    text: /invalid reference format|invalid repository name|invalid tag|repository name must be/i,
    code: 'InvalidRequest',
    crash: 'image-name',
    hint: 'use an image reference such as "nginx:1.27" or "registry.example.org/team/app:2"',
  },
  {
    text: /executable file (?:\S+ )?not found|exec format error|open executable: |is not executable|exec: .*(?:no such file|permission denied|is a directory)/i,
    code: 'InvalidRequest',
    crash: 'command',
    say: (text) => `the command cannot be run in this image: ${text}`,
    hint: 'check the path, and that the file is executable and built for this CPU architecture',
  },
  {
    text: /unable to find (?:user|group)|no matching entries in (?:passwd|group)/i,
    code: 'InvalidRequest',
    crash: 'user',
    hint: "use a numeric UID, or a user from the image's /etc/passwd",
  },
  { text: /not a directory|too many (?:levels of symbolic )?links/i, code: 'InvalidRequest' },
  {
    text: /is not running|is paused|is restarting|is stopped|container state improper|not started|can only .* running/i,
    code: 'NotRunning',
  },
  // gVisor's errors end in EOF, so match them before the registry rule does.
  { text: /(?:cannot create|waiting for) sandbox/, code: 'Internal' },
  {
    text: /dial tcp|lookup \S+|i\/o timeout|tls handshake|connection refused|connection reset|x509|server misbehaving|https client|request canceled|unexpected eof|: eof|pinging container registry|returned an error page|deadline exceeded|failed to resolve reference|error from registry: |unexpected (?:HTTP )?status|httpReadSeeker|service unavailable/i,
    code: 'Unavailable',
    crash: 'image-unreachable',
    hint: 'check that this host can reach the registry, or load the image: docker load',
  },
  { status: 400, code: 'InvalidRequest' },
  { status: 404, code: 'ResourceNotFound' },
  { status: 409, code: 'ResourceConflict' },
  { status: 503, code: 'Unavailable' },
  { status: 500, code: 'Internal' },
];

/**
 * Translates any error from an engine call. A `SkepError` is returned unchanged.
 * @param what the call, such as `start container 3f2a…`
 * @param address the engine's address, for messages
 */
export function engineError(error: unknown, what: string, address: string): SkepError {
  if (error instanceof SkepError) return error;
  const foreign = (typeof error === 'object' && error !== null ? error : {}) as ForeignError;
  const status = typeof foreign.statusCode === 'number' ? foreign.statusCode : undefined;
  const connection = status === undefined ? connectionCode(foreign) : undefined;
  const own = withoutPage(readable(textOf(foreign, error)));
  const rule = rules.find((candidate) => matches(candidate, { status, connection, text: own }));
  const text = (rule?.crash === 'image-unreachable' && connectionAdvice(own)) || withGvisorAdvice(own);
  const said = rule?.say ? rule.say(text, address) : text;
  const port = rule?.crash === 'port-taken' ? takenPort.exec(text)?.[1] : undefined;
  const cause = { code: rule?.crash ?? 'refused', said: text, ...(port && { port: Number(port) }) };
  return new StartError(rule?.code ?? 'Internal', `cannot ${what}: ${said}`, cause, {
    hint: rule && hintOf(rule, address),
    cause: error,
  });
}

/** On recent kernels, Debian's gVisor mistakes every network namespace for the host's. */
const withGvisorAdvice = (text: string): string =>
  text.includes('cannot run with network enabled in root network namespace')
    ? 'this version of gVisor cannot set up networking on this kernel. Add "runtimeArgs": ["--network=host"] to its runtime in /etc/docker/daemon.json'
    : text;

export const errorPageText = (status: number | string | undefined): string =>
  `the registry returned an error page${status === undefined ? '' : ` (HTTP status ${status})`}`;

/** The engine quotes a proxy's entire error page, which could match any rule. */
function withoutPage(text: string): string {
  const isPage = /<!doctype|<html|invalid character '<'|(?:HTTP|with) status: (?:5\d\d|404)/i.test(text);
  return isPage ? errorPageText(/(?:HTTP|status:|StatusCode:) (\d{3})\b/.exec(text)?.[1]) : text;
}

/** Returns advice for connection errors that a registry setting can fix. Matches both Go's and Node's messages. */
export function connectionAdvice(reason: string): string | undefined {
  if (/unknown authority|self-signed cert|unable to (?:verify the first|get local issuer)/i.test(reason))
    return "the registry's certificate is signed by an unknown CA; add the CA with 'skep registry login --ca FILE'";
  if (/HTTP response to HTTPS|wrong version number|packet length too long/i.test(reason))
    return "the registry uses plain HTTP; to allow this, use 'skep registry set --plain-http'";
  return undefined;
}

/** Finds the port in `Bind for 0.0.0.0:80 failed`, `0.0.0.0:80: bind`, `0.0.0.0:80:172.17.0.2:8/tcp` or `0.0.0.0:80/tcp`. */
const takenPort = /:(\d{1,5})(?: failed|: bind|(?::[\d.]+:\d+)?\/(?:tcp|udp))/;

/**
 * Ignores errors from Node itself, such as an invalid path. The request never reached the engine, so a retry would not
 * help.
 */
function connectionCode({ code }: ForeignError): string | undefined {
  return typeof code === 'string' && !/^ERR_(?:INVALID|UNESCAPED|HTTP)_/.test(code) ? code : undefined;
}

function hintOf({ hint, podmanHint }: Rule, address: string): string | undefined {
  if (podmanHint !== undefined && isPodman(address)) return podmanHint;
  return hint === undefined ? undefined : engineHint(hint, address);
}

/** Rewrites Docker commands if the engine is Podman, which takes the same options. */
export function engineHint(hint: string, address: string): string {
  return isPodman(address) ? hint.replaceAll('docker', 'podman') : hint;
}

const isPodman = (address: string): boolean => address.includes('podman');

/** Returns the HTTP status of the engine's response, or undefined if there was no response. */
export function engineStatus(error: unknown): number | undefined {
  const status = (error as ForeignError | undefined)?.statusCode;
  return typeof status === 'number' ? status : undefined;
}

export function unlessMissing(error: unknown): void {
  if (engineStatus(error) !== 404) throw error;
}

function matches(
  rule: Rule,
  failure: { status: number | undefined; connection: string | undefined; text: string },
): boolean {
  if (rule.connection) return failure.connection !== undefined && rule.connection.test(failure.connection);
  if (rule.text) return rule.text.test(failure.text);
  return rule.status === failure.status;
}

function textOf(foreign: ForeignError, error: unknown): string {
  const said = (foreign.json as { message?: unknown; cause?: unknown } | null | undefined)?.message;
  if (typeof said === 'string' && said) return said;
  return typeof foreign.message === 'string' ? foreign.message : String(error);
}

/** Each layer of the engine adds a prefix to an error. Only the last part describes the problem. */
const wrappings =
  /^(?:\(HTTP code \d+\) [^-]*- |Error response from daemon: |failed to create (?:shim(?: task)?|task for container): |OCI runtime (?:create|exec|start) failed: |runc (?:create|run|exec) failed: |crun: |exec failed: |(?:container|process|standard_init)_linux\.go:\d+: |(?:starting|running exec setns process for|exec) container process caused: |unable to start container process: |error during container init: |driver failed programming external connectivity on endpoint \S+(?: \([0-9a-f]+\))?: )/;

/** Returns the engine's message on one line, without those prefixes. */
function readable(text: string): string {
  let line = text.replace(/\s+/g, ' ').trim();
  for (let next = line.replace(wrappings, ''); next !== line; next = line.replace(wrappings, '')) line = next;
  return line.replace(/: unknown$/, '');
}
