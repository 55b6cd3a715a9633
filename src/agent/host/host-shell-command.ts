/**
 * The command for a shell on this host: the login shell of the agent's user, with a fresh environment.
 *
 * With systemd it runs as its own unit. A child of the agent would have the agent's restrictions, such as a read-only
 * /usr, and nobody could repair a host with that. The unit ends together with the agent.
 */
import { existsSync, readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { isUnderSystemd } from '../../base/systemd.ts';
import { consoleVariable } from '../console/program.ts';

export interface HostCommand {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly folder: string;
  /** The name of the systemd unit, if it gets one. */
  readonly unit?: string | undefined;
}

export interface HostCommandFacts {
  readonly user: string;
  readonly home: string;
  readonly shell: string;
  readonly language: string;
  /** The unit of the agent. Undefined: it has none. */
  readonly agentUnit: string | undefined;
  readonly isUnderSystemd: boolean;
}

const path = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

export function hostCommand(session: string, facts: HostCommandFacts = factsOfHost()): HostCommand {
  const { user, home, shell, language, agentUnit } = facts;
  const env = {
    PATH: path,
    HOME: home,
    USER: user,
    LOGNAME: user,
    SHELL: shell,
    LANG: language,
    TERM: 'xterm-256color',
    [consoleVariable]: session,
  };
  if (!facts.isUnderSystemd) {
    // The agent hides the files that it writes. A user's files get the usual rights.
    return { file: '/bin/sh', args: ['-c', 'umask 022; exec "$0" -l', shell], env, folder: home };
  }
  const unit = `skep-shell-${session.slice(session.lastIndexOf('.') + 1)}.service`;
  const bound = agentUnit === undefined ? [] : [`BindsTo=${agentUnit}`, `After=${agentUnit}`];
  const properties = [...bound, 'SendSIGHUP=yes', 'TimeoutStopSec=2'];
  const args = [
    '--quiet',
    '--collect',
    '--wait',
    '--pty',
    '--no-ask-password',
    `--unit=${unit}`,
    `--working-directory=${home}`,
    `--description=Skep host shell for console ${session}`,
    ...properties.map((property) => `--property=${property}`),
    ...Object.entries(env).map(([name, value]) => `--setenv=${name}=${value}`),
    '--',
    shell,
    '-l',
  ];
  return { file: 'systemd-run', args, env, folder: '/', unit };
}

function factsOfHost(): HostCommandFacts {
  const { username, homedir, shell } = userInfo();
  return {
    user: username,
    home: existsSync(homedir) ? homedir : '/',
    shell: shell !== null && existsSync(shell) ? shell : '/bin/sh',
    language: process.env['LANG'] ?? 'C.UTF-8',
    agentUnit: unitOf(readFileSync('/proc/self/cgroup', 'utf8')),
    isUnderSystemd: isUnderSystemd(),
  };
}

/** Reads cgroups(7), such as `0::/system.slice/skep.service`. */
function unitOf(cgroups: string): string | undefined {
  return /\/([^/\n]+\.service)(?:\/|$)/m.exec(cgroups)?.[1];
}
