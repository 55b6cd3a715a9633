/**
 * Runs several agents on this machine, each with its own loopback address and data directory, all with the same ports.
 * For `skep dev`, end-to-end tests and benchmarks.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { secretDirectory } from '../../agent/host/secret-directory.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { AgentConfigInput } from '../../daemon/core/agent-config.ts';
import { withPort } from '../../model/address.ts';

export interface LocalClusterOptions {
  /** The parent of each agent's directory. The caller creates and removes it. */
  readonly folder: string;
  readonly cells: number;
  readonly servers: number;
  readonly ports: { readonly api: number; readonly etcdClient: number; readonly etcdPeer: number };
  /** How to start this program: node and the path of main. */
  readonly program: readonly string[];
  readonly clock: Clock;
  /** Settings that override those of each agent. */
  readonly settings?: Partial<AgentConfigInput>;
}

export interface LocalAgent {
  readonly index: number;
  readonly name: string;
  readonly address: string;
  readonly folder: string;
  readonly configPath: string;
  readonly socket: string;
  /** `address:port` of its API. */
  readonly api: string;
  readonly isServer: boolean;
  process: ChildProcess | undefined;
}

export interface LocalCluster {
  readonly agents: readonly LocalAgent[];
  start(agent: LocalAgent): void;
  /** Sends a signal to one agent, and resolves when its process has ended. */
  kill(agent: LocalAgent, signal: NodeJS.Signals): Promise<void>;
  /** Pid of the agent's etcd, from its pid file; undefined if there is none. */
  etcdPid(agent: LocalAgent): number | undefined;
  /** The last lines of an agent's log. */
  logTail(agent: LocalAgent, lines?: number): string;
  /**
   * Sends SIGTERM to all agents, and SIGKILL to those that still run after `graceMs` and to each etcd that remains.
   */
  stop(graceMs: number): Promise<void>;
}

export function createLocalCluster(options: LocalClusterOptions): LocalCluster {
  const agents = Array.from({ length: options.cells }, (_, index) => layOut(options, index));
  const first = agents[0];
  if (first === undefined) throw new SkepError('InvalidRequest', 'a cluster requires at least one host');
  for (const agent of agents) writeFileSync(agent.configPath, stringify(settingsOf(agent, first, options)));

  async function kill(agent: LocalAgent, signal: NodeJS.Signals): Promise<void> {
    const child = agent.process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    child.kill(signal);
    await ended;
    agent.process = undefined;
  }

  return {
    agents,
    start: (agent) => startAgent(agent, options.program),
    kill,
    etcdPid,
    logTail: (agent, lines = 20) => tail(join(agent.folder, 'agent.log'), lines),
    async stop(graceMs) {
      await Promise.all(agents.map((agent) => stopAgent(agent, kill, options.clock, graceMs)));
      for (const agent of agents) {
        killEtcd(agent);
        // Secrets may be stored outside the directory that the caller removes.
        const secrets = secretDirectory({ socket: agent.socket, dataDir: join(agent.folder, 'data') });
        for (const owner of secrets.owners()) secrets.remove(owner);
      }
    },
  };
}

function layOut(options: LocalClusterOptions, index: number): LocalAgent {
  const name = `cell-${index + 1}`;
  const folder = join(options.folder, name);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const address = `127.0.0.${index + 1}`;
  return {
    index,
    name,
    address,
    folder,
    configPath: join(folder, 'agent.yaml'),
    socket: join(folder, 'skep.sock'),
    api: withPort(address, options.ports.api),
    isServer: index < options.servers,
    process: undefined,
  };
}

/** The cells share one machine's memory, so each advertises only its share. */
function settingsOf(agent: LocalAgent, first: LocalAgent, options: LocalClusterOptions): AgentConfigInput {
  const shareMb = Math.max(256, Math.floor(((totalmem() / 2 ** 20) * 0.8) / options.cells));
  return {
    name: agent.name,
    address: agent.address,
    dataDir: join(agent.folder, 'data'),
    socket: agent.socket,
    ports: options.ports,
    server: agent.isServer,
    join: agent === first ? [] : [first.api],
    // Loopback only: anyone who can connect has full access anyway.
    insecure: true,
    ...options.settings,
    cell: { memoryMb: shareMb, ...options.settings?.cell },
  };
}

function startAgent(agent: LocalAgent, program: readonly string[]): void {
  const [command, ...args] = program;
  if (command === undefined) throw new SkepError('Internal', 'no executable was specified for the agents');
  const log = openSync(join(agent.folder, 'agent.log'), 'a', 0o600);
  try {
    agent.process = spawn(command, [...args, 'agent', '--config', agent.configPath], {
      stdio: ['ignore', log, log],
      // See packaging/skep.service for these settings.
      env: {
        ...process.env,
        MALLOC_ARENA_MAX: '2',
        NODE_OPTIONS: `--max-semi-space-size=4 ${process.env['NODE_OPTIONS'] ?? ''}`,
      },
      // Use a separate process group, so Ctrl-C reaches only the parent, which stops the agents cleanly.
      detached: true,
    });
  } finally {
    closeSync(log);
  }
}

async function stopAgent(
  agent: LocalAgent,
  kill: LocalCluster['kill'],
  clock: Clock,
  graceMs: number,
): Promise<void> {
  const slow = (): Error => new SkepError('Timeout', `${agent.name} did not stop within ${graceMs} ms`);
  try {
    await withDeadline(clock, graceMs, new AbortController().signal, slow, () => kill(agent, 'SIGTERM'));
  } catch {
    await kill(agent, 'SIGKILL');
  }
}

function etcdPid(agent: LocalAgent): number | undefined {
  try {
    const file = join(agent.folder, 'data', 'etcd', 'etcd.pid.json');
    const { pid } = JSON.parse(readFileSync(file, 'utf8')) as { pid?: unknown };
    return typeof pid === 'number' && readFileSync(`/proc/${pid}/comm`, 'utf8').startsWith('etcd')
      ? pid
      : undefined;
  } catch {
    return undefined;
  }
}

function killEtcd(agent: LocalAgent): void {
  const pid = etcdPid(agent);
  if (pid !== undefined) process.kill(pid, 'SIGKILL');
}

function tail(path: string, lines: number): string {
  try {
    return readFileSync(path, 'utf8').trimEnd().split('\n').slice(-lines).join('\n');
  } catch {
    return '(no log)';
  }
}
