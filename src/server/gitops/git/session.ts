/** Runs git and ssh in a private directory, with resource limits and without the host's configuration. */
import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { parseGitUrl } from '../../../api/gitops/git-url.ts';
import type { Clock } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { formatBytes } from '../../../base/core/text.ts';
import { spanOf } from '../../../base/core/words.ts';
import { proxyVariables } from '../../../base/outgoing/proxy.ts';
import { type ProgramOptions, runProgram } from '../../../base/run-program.ts';
import { gitReason, isOverLimit } from '../core/git-errors.ts';
import type { Source } from '../git.ts';

export const gitLimits = {
  askMs: 30_000,
  fetchMs: 600_000,
  readMs: 120_000,
  /** Maximum size of a download, and of a commit's files in total. */
  bytes: 128 * 2 ** 20,
  files: 50_000,
};
export type GitLimits = typeof gitLimits;

const outputMaxBytes = 32 * 2 ** 20;

/**
 * `timeout` kills the process and its children even if the agent has died. Ignoring XFSZ turns an oversized file into
 * an error. The agent's umask would make mounted files unreadable in containers, and its OOM score would get containers
 * killed first, so both are reset.
 */
const limited = `umask 022; trap '' XFSZ; ulimit -f "$1"; [ "$3" != git ] || ulimit -v 1048576; shift
{ echo 1000 >/proc/self/oom_score_adj; } 2>/dev/null; exec timeout -k 2 "$@"`;

const ssh = [
  'ssh -F /dev/null -i "$SKEP_KEY"',
  ...[
    'BatchMode=yes',
    'IdentitiesOnly=yes',
    'IdentityAgent=none',
    'PreferredAuthentications=publickey',
    'StrictHostKeyChecking=yes',
    'UserKnownHostsFile=known_hosts',
    'GlobalKnownHostsFile=/dev/null',
    'HostKeyAlias=git-server',
    'CheckHostIP=no',
    'UpdateHostKeys=no',
    'ServerAliveInterval=15',
    'LogLevel=ERROR',
  ].map((option) => `-o ${option}`),
].join(' ');

const settings = {
  'core.hooksPath': '/dev/null',
  // Check out symlinks as plain files. Those that stay inside the checkout are created afterwards.
  'core.symlinks': 'false',
  'core.fsync': 'none',
  // Keep a single pack file, so that the file size limit caps the download.
  'fetch.unpackLimit': '1',
  'fetch.fsckObjects': 'true',
  'fetch.fsck.zeroPaddedFilemode': 'ignore',
  'fetch.fsck.badTimezone': 'ignore',
  'fetch.fsck.missingSpaceBeforeDate': 'ignore',
  'pack.threads': '1',
  'maintenance.auto': 'false',
  'gc.auto': '0',
  // A redirect would send the request and its token to an address that no admin configured.
  'http.followRedirects': 'false',
  'http.lowSpeedLimit': '100',
  'http.lowSpeedTime': '60',
};

/** A private in-memory directory, like those used for container secrets. */
export interface KeyDirectory {
  pathOf(owner: string, name: string): string;
  write(owner: string, name: string, content: Uint8Array): void;
  owners(): readonly string[];
  remove(owner: string): void;
}

export class Session {
  readonly folder: string;
  readonly limits: GitLimits;
  readonly #running: Pick<ProgramOptions, 'clock' | 'signal'>;
  readonly #keys: KeyDirectory;
  #env: Record<string, string> = {};
  #hidden: string[] = [];

  constructor(folder: string, keys: KeyDirectory, limits: GitLimits, clock: Clock, signal: AbortSignal) {
    this.folder = folder;
    this.#keys = keys;
    this.limits = limits;
    this.#running = { clock, signal };
  }

  write(name: string, text: string): Promise<void> {
    return writeFile(join(this.folder, name), text, { mode: 0o600 });
  }

  /** Stores a private key in memory, never on disk, and returns its path. */
  keep(name: string, text: string): string {
    this.#keys.write(basename(this.folder), name, Buffer.from(text));
    return this.#keys.pathOf(basename(this.folder), name);
  }

  /**
   * Passes the key in a file and the token in the environment, because any user on the host can read a command line.
   */
  async logIn({ url, key, token, hostKeys, ca }: Source): Promise<void> {
    await this.write('known_hosts', hostKeys.map((one) => `git-server ${one}\n`).join(''));
    if (ca !== undefined) await this.write('ca.pem', ca);
    const basic = token && Buffer.from(`${token.user}:${token.value}`).toString('base64');
    this.#hidden = token && basic ? [token.value, basic] : [];
    const config = Object.entries({
      ...settings,
      ...(basic && { 'http.extraHeader': `Authorization: Basic ${basic}` }),
      ...(ca !== undefined && { 'http.sslCAInfo': join(this.folder, 'ca.pem') }),
    });
    this.#env = {
      ...proxyVariables(process.env),
      HOME: this.folder,
      GIT_DIR: join(this.folder, 'repository'),
      GIT_CONFIG_NOSYSTEM: '1',
      GIT_ATTR_NOSYSTEM: '1',
      GIT_TERMINAL_PROMPT: '0',
      GIT_ALLOW_PROTOCOL: parseGitUrl(url).kind,
      GIT_SSH_COMMAND: ssh,
      ...(key !== undefined && { SKEP_KEY: this.keep('key', key) }),
      GIT_SSH_VARIANT: 'ssh',
      GIT_CONFIG_COUNT: String(config.length),
      ...Object.fromEntries(
        config.flatMap(([name, value], at) => [
          [`GIT_CONFIG_KEY_${at}`, name],
          [`GIT_CONFIG_VALUE_${at}`, value],
        ]),
      ),
    };
  }

  /** Throws on timeout or excess output, but not on a nonzero exit status. */
  async run(words: readonly string[], ms: number, more: Pick<ProgramOptions, 'input' | 'env'> = {}) {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const onOutput = (chunk: Buffer): void => {
      bytes += chunk.length;
      if (bytes > outputMaxBytes) throw this.tooLarge();
      chunks.push(chunk);
    };
    const args = [
      '-c',
      limited,
      'sh',
      String(Math.ceil(this.limits.bytes / 512)),
      String(ms / 1_000),
      ...words,
    ];
    const options = { ...this.#running, cwd: this.folder, env: this.#env, onOutput, ...more };
    const { status, stderr } = await runProgram('sh', args, options);
    if (status === 124) throw new SkepError('Timeout', `timed out after ${spanOf(ms)}`);
    const shown = this.#hidden.reduce((text, secret) => text.replaceAll(secret, '[token]'), stderr);
    return { status, stderr: shown, output: Buffer.concat(chunks).toString() };
  }

  async git(args: readonly string[], ms = this.limits.readMs): Promise<string> {
    const { status, stderr, output } = await this.run(['git', ...args], ms);
    if (status === 0) return output;
    throw isOverLimit(stderr) ? this.tooLarge() : new SkepError('Unavailable', gitReason(stderr));
  }

  tooLarge(): SkepError {
    const { bytes, files } = this.limits;
    return new SkepError(
      'TooLarge',
      `the commit exceeds the limit of ${formatBytes(bytes)} or ${files} files`,
      {
        hint: 'keep the Compose files in a smaller repository or on a separate branch',
      },
    );
  }
}
