/** Clients on a rig's hosts and in their containers, for connectivity tests. */
import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { CliResult } from '../e2e-cluster.ts';
import type { Rig } from '../rig.ts';
import type { LoadReport } from './connection-load.ts';

/** Where a command runs: on a host, on the machine outside (`client`), or in a container of an LRP on a host. */
export type NetworkEndpoint = string | { readonly host: string; readonly in: string };

/** A program that runs until it is stopped. */
export interface Running<T> {
  /** Closes its stdin and waits for its output. */
  stop(): Promise<T>;
}

export interface LoadOptions {
  /** The interval between request starts. */
  readonly everyMs?: number;
  readonly patienceMs?: number;
  /** The Host header, if it differs from the URL. */
  readonly name?: string;
}

const programs = {
  'connection-load': './connection-load.ts',
  'udp-talk': './udp-talk.ts',
  'stream-talk': './stream-talk.ts',
  receiver: './receiver.ts',
  'socket-echo': '../routes/socket-echo.ts',
  visitors: '../routes/clients.ts',
};
type Program = keyof typeof programs;

export interface Spots {
  /** A shell command. Never throws for an exit status. */
  at(spot: NetworkEndpoint, command: string): Promise<CliResult>;
  /** Sends requests from `spot`, using its resolver, until stopped. */
  load(spot: NetworkEndpoint, url: string, options?: LoadOptions): Promise<Running<LoadReport>>;
  /** Starts a test kit program with the network and resolver of `spot`. */
  start(spot: NetworkEndpoint, program: Program, ...args: string[]): Promise<Running<string>>;
}

export function spotsOf(rig: Rig): Spots {
  const containerOf = async (host: string, guid: string): Promise<string> => {
    const found = await rig.must(host, `docker ps -q --no-trunc --filter label=skep.guid=${guid}`);
    const [id = ''] = found.split('\n');
    if (id === '') throw new Error(`no container of ${guid} runs on ${host}`);
    return id;
  };
  const start: Spots['start'] = async (spot, program, ...args) => {
    const file = fileURLToPath(new URL(programs[program], import.meta.url));
    const command = [process.execPath, file, ...args];
    if (typeof spot === 'string') return running(['nsenter', `--net=${rig.networkOf(spot)}`, ...command]);
    const id = await containerOf(spot.host, spot.in);
    const pid = (await rig.must(spot.host, `docker inspect -f '{{.State.Pid}}' ${id}`)).trim();
    return running(asIn(`${rig.rootOf(spot.host)}/proc/${pid}`, command));
  };
  return {
    start,
    async at(spot, command) {
      if (typeof spot === 'string') return rig.shell(spot, command);
      const id = await containerOf(spot.host, spot.in);
      return rig.attempt(['exec', spot.host, 'docker', 'exec', id, 'sh', '-c', command]);
    },
    async load(spot, url, { everyMs = 50, patienceMs = 10_000, name = '' } = {}) {
      const load = await start(spot, 'connection-load', url, String(everyMs), String(patienceMs), name);
      return { stop: async () => JSON.parse(await load.stop()) as LoadReport };
    },
  };
}

/**
 * Wraps a local command to use a container's network and resolver, so that the image needs no client tools.
 * @param process the /proc directory of one of the container's processes
 */
function asIn(process: string, command: readonly string[]): string[] {
  // A file of another mount namespace cannot be mounted here, but its copy can.
  const script = `mount -t tmpfs tmpfs /mnt
for file in resolv.conf hosts; do
  cat "$0/root/etc/$file" >"/mnt/$file" && mount --bind "/mnt/$file" "/etc/$file" || exit
done
exec "$@"`;
  return [
    'unshare',
    '--mount',
    'nsenter',
    `--net=${process}/ns/net`,
    'sh',
    '-c',
    script,
    process,
    ...command,
  ];
}

function running([program = '', ...args]: readonly string[]): Running<string> {
  // By default Node resolves only two names at a time, so one slow lookup would delay many requests.
  const env = { ...process.env, UV_THREADPOOL_SIZE: '128' };
  const child = spawn(program, args, { env, stdio: ['pipe', 'pipe', 'pipe'] });
  child.stdin.on('error', () => undefined);
  const ended = outputOf(child);
  // A failure is rethrown by `stop`.
  ended.catch(() => undefined);
  return {
    stop() {
      child.stdin.end();
      return ended;
    },
  };
}

function outputOf(child: ChildProcess): Promise<string> {
  let text = '';
  let complaint = '';
  child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk;
  });
  child.stderr?.setEncoding('utf8').on('data', (chunk: string) => {
    complaint += chunk;
  });
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => {
      if (code === 0) resolve(text);
      else reject(new Error(`it ended with ${code}: ${complaint}`));
    });
  });
}
