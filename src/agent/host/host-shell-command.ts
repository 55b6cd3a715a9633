/**
 * Builds the host shell command: the agent user's login shell, with a clean environment. Under systemd it runs in its
 * own unit, which stops with the agent. A child process would inherit the agent's restrictions, such as a read-only
 * /usr, making it useless for repairs.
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
  /** The agent's systemd unit, if any. */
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
    // Reset the agent's restrictive umask, so the user's files get normal permissions.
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

/** Extracts the unit from a cgroups(7) line such as `0::/system.slice/skep.service`. */
function unitOf(cgroups: string): string | undefined {
  return /\/([^/\n]+\.service)(?:\/|$)/m.exec(cgroups)?.[1];
}
