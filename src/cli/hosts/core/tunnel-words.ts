/** What we tell `ssh` to reach the API of a server through a host, and what its failures mean. */
import { SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';
import { splitPort } from '../../../model/address.ts';
import { beginMark, isMendedByAsking, lastLine, type SshError, sshOptions } from './ssh-words.ts';

/** How long a connection waits for the next command. */
const persistSeconds = 60;

const options = (...all: string[]): string[] => all.flatMap((option) => ['-o', option]);

export interface LoginOptions {
  readonly socket: string;
  readonly mayAsk: boolean;
  readonly connectSeconds: number;
}

/** ssh ends when it has logged in, and leaves the connection in the background. Of two equal options the first counts. */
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

/** The ssh of a jump host is silent when the connection is to persist. It may have wanted a password too. */
export const mayNeedAnswer = (error: SshError): boolean =>
  isMendedByAsking(error) || /kex_exchange_identification|UNKNOWN port/.test(error.message);

/**
 * Options that use an open connection. With ours, ssh must not make a new one in its place: firewalls count them.
 * @param socket undefined: the one that the user's config shares
 */
export const sharingWords = (socket: string | undefined): string[] => [
  ...(socket === undefined ? [] : ['-F', '/dev/null', '-S', socket, ...options('ProxyCommand=false')]),
  ...options('ControlMaster=no', 'BatchMode=yes'),
  ...sshOptions,
];

/**
 * For an sshd that forbids TCP forwarding: a command that passes the bytes, after the line `beginMark`.
 * @throws InvalidRequest for an address that a shell could read as more than that
 */
export function relayCommand(address: string): string {
  const { host = '', port } = splitPort(address) ?? {};
  if (!/^[\w.:-]+$/.test(host))
    throw new SkepError('InvalidRequest', `invalid server address ${JSON.stringify(address)}`);
  const pass = 'cat <&3 & cat <&0 >&3 & wait -n; kill $(jobs -p)';
  return `bash -c 'exec 3<>/dev/tcp/${host}/${port} || exit; echo ${beginMark}; ${pass}'`;
}

/** @param said by the relay, after the forwarding has failed too */
export function noWayThrough(login: string, address: string, said: string): SkepError {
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

/** It is no `Unauthenticated`, because that would be about the certificate. */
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
