/** Builds the `ssh` arguments for tunnelling to a server's API and interprets failures. */
import { SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';
import { splitPort } from '../../../model/address.ts';
import { beginMark, lastLine, mayWorkWithPrompt, type SshError, sshOptions } from './ssh-words.ts';

/** How long an idle connection stays open for the next command. */
const persistSeconds = 60;

const options = (...all: string[]): string[] => all.flatMap((option) => ['-o', option]);

export interface LoginOptions {
  readonly socket: string;
  readonly mayAsk: boolean;
  readonly connectSeconds: number;
}

/**
 * ssh exits after login and keeps the connection open in the background. If an option is repeated, the first value
 * wins.
 */
export const loginWords = (login: string, { socket, mayAsk, connectSeconds }: LoginOptions): string[] => [
  ...options(`ConnectTimeout=${connectSeconds}`, 'ServerAliveInterval=5', 'ServerAliveCountMax=4'),
  ...options('ControlMaster=auto', `ControlPersist=${persistSeconds}`, ...(mayAsk ? [] : ['BatchMode=yes'])),
  ...sshOptions,
  '-S',
  socket,
  '--',
  login,
  'true',
];

/** With a persistent connection, the jump host's ssh prints no errors, so it may also have needed a password. */
export const mayNeedAnswer = (error: SshError): boolean =>
  mayWorkWithPrompt(error) || /kex_exchange_identification|UNKNOWN port/.test(error.message);

/**
 * Options for reusing an open connection. With Skep's socket, ssh must not fall back to a new one, because firewalls
 * rate-limit connections.
 * @param socket undefined to use the control socket from the user's SSH config
 */
export const sharingWords = (socket: string | undefined): string[] => [
  ...(socket === undefined ? [] : ['-F', '/dev/null', '-S', socket, ...options('ProxyCommand=false')]),
  ...options('ControlMaster=no', 'BatchMode=yes'),
  ...sshOptions,
];

/**
 * Builds a command that prints `beginMark` and then relays bytes, for an sshd that forbids TCP forwarding.
 * @throws InvalidRequest if the address is not shell-safe
 */
export function relayCommand(address: string): string {
  const { host = '', port } = splitPort(address) ?? {};
  if (!/^[\w.:-]+$/.test(host))
    throw new SkepError('InvalidRequest', `invalid server address ${JSON.stringify(address)}`);
  const pass = 'cat <&3 & cat <&0 >&3 & wait -n; kill $(jobs -p)';
  return `bash -c 'exec 3<>/dev/tcp/${host}/${port} || exit; echo ${beginMark}; ${pass}'`;
}

/** @param said error output of the relay, which runs after TCP forwarding has failed */
export function relayFailure(login: string, address: string, said: string): SkepError {
  const refuse = (why: string, hint: string): SkepError =>
    new SkepError('Unavailable', `${login} cannot reach ${address}: ${why}`, { hint });
  if (said.includes('Session open refused'))
    return refuse(
      'sshd has reached its session limit',
      'in sshd_config on that host, set "AllowTcpForwarding local" or increase MaxSessions',
    );
  const reason = /connect: (.*)/.exec(said)?.[1];
  if (reason !== undefined)
    return refuse(reason, 'check that the agent is running on that server: systemctl status skep');
  return refuse(
    lastLine(said) || 'connection closed',
    `check that the agent is running on that server, and that this SSH user can forward TCP or run bash: ssh ${shellWord(login)} bash --version`,
  );
}

/** Avoids `Unauthenticated`, which would imply a certificate problem. */
export function noLogin(failures: ReadonlyMap<string, SkepError>): SkepError {
  const reasons = [...failures].map(([login, { message }]) => `${login}: ${message}`);
  const first = [...failures.values()][0]?.hint;
  const other = 'To tunnel through other SSH hosts: skep ctx set --ssh USER@HOST';
  return new SkepError(
    'Unavailable',
    `this context requires SSH, but the login failed: ${reasons.join('; ')}`,
    {
      hint: first === undefined ? other : `${first}. ${other}`,
    },
  );
}
