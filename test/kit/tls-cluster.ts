/**
 * Real agents with TLS on this machine, each with its own address, directory and log. The first bootstraps the cluster,
 * and `close` cleans everything up. Used by the end-to-end certificate tests.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { wsDial } from '../../src/base/node/ws-socket.ts';
import { type Client, createClient } from '../../src/client/client.ts';
import { type CliResult, run } from './e2e-cluster.ts';
import { freePorts } from './ports.ts';
import { skepProgram } from './program.ts';
import { isRunning, settled } from './settled.ts';
import { eventually } from './wait.ts';

const addresses = ['127.0.0.1', '127.0.0.2', '127.0.0.3', '127.0.0.4'];

export interface TlsAgent {
  readonly name: string;
  readonly address: string;
  readonly folder: string;
  process: ChildProcess | undefined;
}

/** The contents of a host's `pki/host.json`. */
export interface TlsHost {
  readonly cluster: { readonly certificate: string; readonly key: string; readonly ca: string };
  readonly store?: { readonly ca: string; readonly certificate: string };
}

const clientOf = ({ folder }: TlsAgent): Client =>
  createClient({
    socketPath: join(folder, 's.sock'),
    dial: wsDial,
    clock: systemClock,
    prove: (file, text) => writeFileSync(file, text, { flag: 'wx', mode: 0o600 }),
  });

export class TlsCluster {
  readonly folder: string;
  readonly ports: { readonly api: number; readonly etcdClient: number; readonly etcdPeer: number };
  readonly agents: TlsAgent[] = [];
  /** The hosts that run no containers from their next start. */
  readonly withoutCell = new Set<string>();

  readonly #program: readonly string[];

  constructor(folder: string, ports: TlsCluster['ports'], program: readonly string[] = skepProgram) {
    this.#program = program;
    this.folder = folder;
    this.ports = ports;
  }

  /** Starts a host, or restarts it with its existing data. */
  start(name: string, address: string, more: readonly string[] = [], ports = this.ports): TlsAgent {
    const known = this.agents.find((agent) => agent.name === name);
    const agent = known ?? { name, address, folder: join(this.folder, name), process: undefined };
    if (known === undefined) this.agents.push(agent);
    mkdirSync(agent.folder, { recursive: true });
    const config = join(agent.folder, 'agent.yaml');
    const settings = {
      name,
      address,
      ports,
      dataDir: join(agent.folder, 'data'),
      socket: join(agent.folder, 's.sock'),
    };
    const cell = {
      enabled: !this.withoutCell.has(name),
      memoryMb: 512,
      backupFolders: [join(agent.folder, 'backups')],
      allowOptions: ['log-driver=*'],
    };
    writeFileSync(config, JSON.stringify({ ...settings, cell }));
    const log = openSync(join(agent.folder, 'agent.log'), 'a', 0o600);
    const [command = '', ...args] = this.#program;
    agent.process = spawn(command, [...args, 'agent', '--config', config, ...more], {
      stdio: ['ignore', log, log],
      detached: true,
    });
    closeSync(log);
    return agent;
  }

  agent(name: string): TlsAgent {
    const found = this.agents.find((one) => one.name === name);
    if (found === undefined) throw new Error(`no agent is called ${name}`);
    return found;
  }

  /** Stops the agent gracefully and waits for it to exit. */
  async stop(agent: TlsAgent): Promise<void> {
    await ended(agent, 'SIGTERM');
  }

  /** Kills the agent and its etcd, as in a power failure. */
  async kill(agent: TlsAgent): Promise<void> {
    const etcd = this.etcd(agent);
    await ended(agent, 'SIGKILL');
    try {
      process.kill(etcd.pid, 'SIGKILL');
    } catch (error) {
      // etcd may already have restarted or exited, which is fine: the tests check the recovery.
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }

  /** Waits until all running agents have caught up after a fault or restart. */
  settled(): Promise<void> {
    return settled(() =>
      this.agents.filter(isRunning).map((agent) => ({
        name: agent.name,
        client: this.roles(agent).includes('server') ? clientOf(agent) : undefined,
      })),
    );
  }

  /** Returns the etcd process that this host's agent recorded. */
  etcd(agent: TlsAgent): { readonly pid: number; readonly args: readonly string[] } {
    return this.#json(agent, 'etcd/etcd.pid.json') as { pid: number; args: string[] };
  }

  host(agent: TlsAgent): TlsHost {
    return this.#json(agent, 'pki/host.json') as TlsHost;
  }

  /** Returns the roles in the agent's certificate, such as `server+cell`. */
  roles(agent: TlsAgent): string {
    const names = new X509Certificate(this.host(agent).cluster.certificate).subjectAltName ?? '';
    return /skep:\/\/[^/]+\/([a-z+]+)\//.exec(names)?.[1] ?? names;
  }

  log(agent: TlsAgent): string {
    return readFileSync(join(agent.folder, 'agent.log'), 'utf8');
  }

  /** Runs `skep` through an agent's local socket. Defaults to the first agent. */
  skep(
    args: readonly string[],
    env: Readonly<Record<string, string>> = {},
    by = 'a',
    deadlineMs = 60_000,
  ): Promise<CliResult> {
    const [command, ...program] = skepProgram;
    const own = { SKEP_SERVER: join(this.folder, by, 's.sock'), HOME: this.folder, NO_COLOR: '1' };
    const { SKEP_CONTEXT: _context, XDG_CONFIG_HOME: _config, ...rest } = process.env;
    return run(command, [...program, ...args], { env: { ...rest, ...own, ...env }, deadlineMs });
  }

  /** Writes a new join token to a file and returns its path. */
  async token(role: 'server' | 'cell', file: string): Promise<string> {
    const { stdout } = await this.skep(['token', 'create', '--role', role]);
    const path = join(this.folder, file);
    writeFileSync(path, stdout, { mode: 0o600 });
    return path;
  }

  /** Lists an LRP's containers with their creation times. */
  async containers(guid: string): Promise<string> {
    const format = '{{.ID}} {{.Label "skep.cell"}} {{.CreatedAt}}';
    const filters = [...this.#filters(), '--filter', `label=skep.guid=${guid}`];
    const { stdout } = await run('docker', ['ps', '--no-trunc', ...filters, '--format', format], {
      deadlineMs: 30_000,
    });
    return stdout.split('\n').sort().join('\n');
  }

  /** Prints the agents' logs for a failed test. They are the only evidence a remote run leaves. */
  tell(): void {
    for (const agent of this.agents) {
      const lines = this.log(agent).trimEnd().split('\n');
      console.error(`--- ${agent.name}\n${lines.slice(-60).join('\n')}`);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.agents.map((agent) => this.stop(agent)));
    // If the first agent never started, there are no containers to remove.
    if (existsSync(join(this.folder, 'a/data/cluster.json'))) {
      const listed = await run('docker', ['ps', '-aq', ...this.#filters()], { deadlineMs: 30_000 });
      const ids = listed.stdout.split('\n').filter(Boolean);
      if (ids.length > 0) await run('docker', ['rm', '-f', ...ids], { deadlineMs: 60_000 });
    }
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  #filters(): string[] {
    const founded = readFileSync(join(this.folder, 'a/data/cluster.json'), 'utf8');
    const { clusterId } = JSON.parse(founded) as { clusterId: string };
    return ['--filter', `label=skep.cluster=${clusterId}`];
  }

  #json(agent: TlsAgent, path: string): unknown {
    return JSON.parse(readFileSync(join(agent.folder, 'data', path), 'utf8')) as unknown;
  }
}

/**
 * Starts the first agent, `a`, and waits until it is the leader.
 * @param address the address of that agent
 */
export async function tlsCluster(address = '127.0.0.1', program?: readonly string[]): Promise<TlsCluster> {
  const folder = mkdtempSync(join(tmpdir(), 'skep-tls-e2e-'));
  const all = address.includes(':') ? [address] : addresses;
  const [api, etcdClient, etcdPeer] = (await freePorts(3, all)) as [number, number, number];
  const cluster = new TlsCluster(folder, { api, etcdClient, etcdPeer }, program);
  cluster.start('a', address);
  try {
    await eventually('the founder leads', async () => {
      const { code, stdout, stderr } = await cluster.skep(['status']);
      if (code !== 0 || !stdout.includes('leader')) throw new Error(stdout + stderr);
    });
    return cluster;
  } catch (error) {
    cluster.tell();
    await cluster.close();
    throw error;
  }
}

/** Sends one request over TLS, and returns the response or the error. */
export function knock(
  port: number,
  holder: object,
  { path = '/health', host = '127.0.0.1' } = {},
): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, rejectUnauthorized: false, ...holder });
    let text = '';
    socket.setTimeout(10_000, () => socket.destroy(new Error('no answer')));
    socket.on('secureConnect', () =>
      socket.write(`GET ${path} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n`),
    );
    socket.on('data', (data) => {
      text += data.toString('latin1');
    });
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    socket.on('close', () => resolve(text));
  });
}

async function ended({ process: child }: TlsAgent, signal: NodeJS.Signals): Promise<void> {
  if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
  const over = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  child.kill(signal);
  // An agent suspended with SIGSTOP handles the signal only after it resumes.
  child.kill('SIGCONT');
  await over;
}
