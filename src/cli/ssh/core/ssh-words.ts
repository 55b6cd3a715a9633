/** Builds `ssh` arguments and interprets SSH failures. */
import { type ErrorCode, SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';

/** Marks the start of a script's output. Anything earlier comes from the login, such as a noisy .bashrc. */
export const beginMark = 'skep-script-begins';
/**
 * Markers on stderr for sudo starting and prompting for a password. Messages vary between sudo implementations, so only
 * these are parsed.
 */
const sudoMark = 'skep-sudo-begins';
const promptMark = 'skep-sudo-asks';

export const statusOfSsh = 255;
const statusOfNoCommand = 127;

/** @throws InvalidRequest if ssh could treat the text as an option, or it is unsafe in a proxy's shell command */
export function checkDestination(text: string): string {
  if (/^[\w[][\w.@:/%[\]+-]*$/.test(text) && !/@-|[@:]$/.test(text) && !/^[^:/]+:\d+$/.test(text))
    return text;
  throw new SkepError('InvalidRequest', `invalid SSH destination ${JSON.stringify(text)}`, {
    field: 'HOST',
    hint: 'use USER@HOST, ssh://USER@HOST:PORT, or a name from ~/.ssh/config',
  });
}

/**
 * Overrides only the user's SSH settings that would break a script. An unresponsive connection times out after a
 * minute.
 */
export const sshOptions: readonly string[] = [
  '-T',
  ...[
    'RemoteCommand=none',
    'ClearAllForwardings=yes',
    'LogLevel=ERROR',
    'ConnectTimeout=30',
    'ServerAliveInterval=10',
    'ServerAliveCountMax=6',
  ].flatMap((option) => ['-o', option]),
];

/**
 * A fixed remote command that any login shell can parse. The first line of stdin is the base64-encoded script, and the
 * optional second line is the sudo password.
 */
export function remoteCommand(hasPassword: boolean): string {
  const sudo = hasPassword ? `sudo -k -S -p ${promptMark}` : 'sudo -n';
  const read = 'read -r s; s=$(echo "$s" | base64 -d)';
  return `sh -c '${read}; [ "$(id -u)" = 0 ] && exec sh -c "$s"; echo ${sudoMark} >&2; LC_ALL=C exec ${sudo} sh -c "$s"'`;
}

export type FailureKind =
  | 'changedKey'
  | 'unknownKey'
  | 'password'
  | 'refusedKey'
  | 'sudoPassword'
  | 'noSudo'
  | 'unreachable'
  | 'broken';

export class SshError extends SkepError {
  readonly kind: FailureKind;

  constructor(kind: FailureKind, code: ErrorCode, message: string, hint: string) {
    super(code, message, { hint });
    this.kind = kind;
  }
}

/** Whether the login might succeed if ssh could prompt the user. */
export const mayWorkWithPrompt = ({ kind }: SshError): boolean =>
  kind === 'unknownKey' || kind === 'password' || kind === 'refusedKey';

/** sudo asks a second time after a wrong password. */
export const isAskedAgain = (said: string): boolean => said.split(promptMark).length > 2;

const refuse = (kind: FailureKind, message: string, hint: string): SshError =>
  new SshError(kind, 'Unauthenticated', message, hint);

export const lastLine = (said: string): string => said.trim().split(/\r?\n/).at(-1) ?? '';

export interface FailedScript {
  readonly code: number;
  /** The script's stderr. */
  readonly said: string;
  readonly hasBegun: boolean;
  /** A password was passed to sudo. */
  readonly hasPassword: boolean;
}

/** Explains why a script failed to start or finish. The message does not name the host. */
export function scriptFailure(destination: string, failed: FailedScript): SshError {
  const { code, said, hasBegun, hasPassword } = failed;
  const afterMarks =
    said.split(new RegExp(`${sudoMark}|${beginMark}|${promptMark}(?:\\].*?: )?`)).at(-1) ?? '';
  if (code === statusOfSsh || !said.includes(sudoMark)) return sshFailure(destination, afterMarks, hasBegun);
  const last = lastLine(afterMarks) || `sudo exited with status ${code}`;
  const ways = 'log in as root, or give the user NOPASSWD in sudoers';
  if (isAskedAgain(said))
    return refuse(
      'sudoPassword',
      'incorrect sudo password',
      `enter the user's password on this host, ${ways}`,
    );
  if (hasPassword || code === statusOfNoCommand)
    return refuse(
      'noSudo',
      `the user cannot become root: ${last}`,
      'log in as root, or give the user sudo access',
    );
  return refuse(
    'sudoPassword',
    `sudo requires a password or does not allow this user: ${last}`,
    `run this in a terminal and enter the password, ${ways}`,
  );
}

/** Why ssh could not log in, or lost the connection. The message does not name the host. */
export function sshFailure(destination: string, said: string, hasBegun: boolean): SshError {
  const host = shellWord(destination);
  const last = lastLine(said) || 'no error output from ssh';
  if (hasBegun) {
    const hint = 'run the same command again';
    return new SshError('broken', 'Unavailable', `connection lost: ${last}`, hint);
  }
  if (/HOST IDENTIFICATION HAS CHANGED|REVOKED HOST KEY/.test(said)) {
    const remove = /ssh-keygen -f .* -R \S+/.exec(said)?.[0] ?? 'ssh-keygen -R NAME';
    const hint = `someone may be intercepting the connection. If you reinstalled the host, run: ${remove}`;
    return refuse('changedKey', 'the SSH host key has changed', hint);
  }
  if (said.includes('Host key verification failed')) {
    return refuse(
      'unknownKey',
      'unknown SSH host key',
      `connect once to verify and accept the host key: ssh ${host} true`,
    );
  }
  if (/Permission denied \(.*(password|keyboard-interactive)/.test(said)) {
    const hint = `copy your key to the host: ssh-copy-id ${host}`;
    return refuse('password', 'the host rejected your SSH keys and requires a password', hint);
  }
  if (/Permission denied \(|Too many authentication failures/.test(said)) {
    const hint = `check the username and load your key with ssh-add. To see which keys are tried: ssh -v ${host} true`;
    return refuse('refusedKey', 'the host rejected your SSH key', hint);
  }
  // When a jump host fails, its own reason comes before the lines about the closed connection.
  const reason = /^(ssh: |channel \d+: open failed).*/m.exec(said)?.[0] ?? last;
  return new SshError('unreachable', 'Unavailable', reason, `check that you can connect: ssh ${host} true`);
}
