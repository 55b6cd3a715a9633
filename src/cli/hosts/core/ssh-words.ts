/** What we tell `ssh`, and what its failures mean. */
import { type ErrorCode, SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';

/** The first line of a script's output. What stands before it is from the login, such as a talkative .bashrc. */
export const beginMark = 'skep-script-begins';

/** @throws InvalidRequest for a word that ssh would take for an option, or pass to a shell as a part of a proxy */
export function checkDestination(text: string): string {
  if (/^[\w[][\w.@:/%[\]+-]*$/.test(text) && !/@-|[@:]$/.test(text) && !/^[^:/]+:\d+$/.test(text))
    return text;
  throw new SkepError('InvalidRequest', `${JSON.stringify(text)} is not a host that ssh can log in to`, {
    field: 'HOST',
    hint: 'write USER@HOST, ssh://USER@HOST:PORT, or a name from ~/.ssh/config',
  });
}

/** They override only what would break a script in the user's config. A silent line counts as broken after a minute. */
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
 * The same words for every script, which any login shell can read. The script is the first line of the input, in
 * base64. The password of sudo is the second, if there is one.
 */
export function remoteCommand(hasPassword: boolean): string {
  const sudo = hasPassword ? 'sudo -k -S -p ""' : 'sudo -n';
  const read = 'read -r s; s=$(echo "$s" | base64 -d)';
  return `sh -c '${read}; [ "$(id -u)" = 0 ] && exec sh -c "$s"; LC_ALL=C exec ${sudo} sh -c "$s"'`;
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

/** Why a script did not begin, or did not end. The message does not name the host. */
export function sshFailure(destination: string, said: string, hasBegun: boolean): SshError {
  const host = shellWord(destination);
  const last = said.trim().split(/\r?\n/).at(-1) || 'ssh gave no reason';
  if (hasBegun) {
    const hint = 'run the same command again';
    return new SshError('broken', 'Unavailable', `the connection broke: ${last}`, hint);
  }
  const refuse = (kind: FailureKind, message: string, hint: string): SshError =>
    new SshError(kind, 'Unauthenticated', message, hint);
  if (/HOST IDENTIFICATION HAS CHANGED|REVOKED HOST KEY/.test(said)) {
    const remove = /ssh-keygen -f .* -R \S+/.exec(said)?.[0] ?? 'ssh-keygen -R NAME';
    const hint = `somebody may be intercepting the connection. If you have reinstalled the host: ${remove}`;
    return refuse('changedKey', 'its host key has changed', hint);
  }
  if (said.includes('Host key verification failed')) {
    return refuse(
      'unknownKey',
      'ssh does not know its host key',
      `compare and accept it once: ssh ${host} true`,
    );
  }
  if (/Permission denied \(.*(password|keyboard-interactive)/.test(said)) {
    const hint = `give it your key: ssh-copy-id ${host}`;
    return refuse('password', 'it takes none of your keys, and asks for a password', hint);
  }
  if (/Permission denied \(|Too many authentication failures/.test(said)) {
    const hint = `check the user, and load the key with ssh-add; to see which keys ssh tries: ssh -v ${host} true`;
    return refuse('refusedKey', 'it refuses your key', hint);
  }
  if (/sudo: .*(password is required|incorrect password)|Sorry, try again/.test(said)) {
    const ways = 'log in as root, or give the user NOPASSWD in sudoers';
    return /incorrect password|Sorry, try again/.test(said)
      ? refuse('sudoPassword', 'sudo refuses the password', `type that of the user on this host, ${ways}`)
      : refuse('sudoPassword', 'sudo asks for a password', `run this at a terminal and type it, ${ways}`);
  }
  if (said.includes('sudo')) {
    return refuse(
      'noSudo',
      `the user cannot become root: ${last}`,
      'log in as root, or let the user run sudo',
    );
  }
  // When a jump host fails, its own reason comes before the lines about the closed connection.
  const reason = /^(ssh: |channel \d+: open failed).*/m.exec(said)?.[0] ?? last;
  return new SshError('unreachable', 'Unavailable', reason, `check that this works: ssh ${host} true`);
}
