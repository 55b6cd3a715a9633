/**
 * Hosts, their containers, and the network between them as network namespaces: for tests that load real rules. They
 * reach nothing outside, and are gone when their processes end.
 */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { readlinkSync } from 'node:fs';
import { promisify } from 'node:util';
import { eventually } from '../wait.ts';

/** Returns the reason network namespaces are unavailable, or undefined if they work. */
export function noNamespaces(): string | undefined {
  try {
    execFileSync('unshare', ['--net', 'nft', 'list', 'tables'], { stdio: 'ignore' });
    return undefined;
  } catch {
    return 'this machine has no nft, or gives no right to make network namespaces';
  }
}

/** A TCP and UDP server that responds with its name and the client's address. */
const serverProgram = `
  const [name, ...ports] = process.argv.slice(1);
  const { createServer } = require('node:net');
  const { createSocket } = require('node:dgram');
  let left = 2 * ports.length;
  const ready = () => --left === 0 && console.log('ready');
  for (const port of ports.map(Number)) {
    createServer((client) => client.on('error', () => {}).write(name + ' hears ' + client.remoteAddress + '\\n')).listen(port, '0.0.0.0', ready);
    const udp = createSocket('udp4');
    udp.on('message', (_, { address, port }) => udp.send(name + ' hears ' + address + '\\n', port, address));
    udp.bind(port, ready);
  }`;

export class Namespace {
  readonly #pid: number;
  readonly #children: ChildProcess[];

  private constructor(holder: ChildProcess) {
    this.#pid = holder.pid ?? 0;
    this.#children = [holder];
  }

  static async open(): Promise<Namespace> {
    const holder = spawn('unshare', ['--net', 'sleep', 'infinity'], { stdio: 'ignore', detached: true });
    const space = new Namespace(holder);
    const ours = readlinkSync('/proc/self/ns/net');
    // Run nothing until the holder has left this machine's namespace.
    await eventually('the namespace is made', async () => {
      const theirs = await promisify(execFile)('readlink', [`/proc/${space.#pid}/ns/net`]);
      if (theirs.stdout.trim() === ours) throw new Error('it is still that of this machine');
    });
    await space.sh('ip link set lo up');
    return space;
  }

  /** Connects to another namespace with a veth pair. */
  async connect(device: string, other: Namespace, otherDevice: string): Promise<void> {
    await this.sh(`ip link add ${device} type veth peer name ${otherDevice} netns ${other.#pid}`);
  }

  /** Starts a program in the namespace. It is killed when the namespace closes. */
  spawn(command: string, args: readonly string[]): ChildProcess {
    const child = spawn('nsenter', ['--net', '--target', String(this.#pid), command, ...args], {
      stdio: ['pipe', 'pipe', 'inherit'],
      detached: true,
    });
    // The code under test may still write when the namespace has ended.
    child.stdin?.on('error', () => undefined);
    this.#children.push(child);
    return child;
  }

  /** Runs a bash script in the namespace. Throws if a command fails. */
  async sh(script: string): Promise<string> {
    const args = ['--net', '--target', String(this.#pid), 'bash', '--norc', '-ec', script];
    const { stdout } = await promisify(execFile)('nsenter', args);
    return stdout.trim();
  }

  /** Returns the first line from a TCP server, or `refused` or `silent`. */
  async tcp(address: string, port: number): Promise<string> {
    return meaningOf(await this.sh(`timeout 2 bash -c 'head -n1 </dev/tcp/${address}/${port}' 2>&1 || true`));
  }

  /** Returns a UDP server's response, or `refused` or `silent`. */
  async udp(address: string, port: number): Promise<string> {
    const ask = `exec 3<>/dev/udp/${address}/${port}; echo >&3; head -n1 <&3`;
    return meaningOf(await this.sh(`timeout 2 bash -c '${ask}' 2>&1 || true`));
  }

  async serve(name: string, ...ports: readonly number[]): Promise<void> {
    const child = this.spawn(process.execPath, ['-e', serverProgram, name, ...ports.map(String)]);
    await new Promise((resolve, reject) => {
      child.stdout?.once('data', resolve);
      child.once('close', () => reject(new Error(`the server ${name} has ended`)));
    });
  }

  close(): void {
    for (const { pid, exitCode, signalCode } of this.#children) {
      // Kill the whole process group, including children such as an nft monitor.
      if (pid !== undefined && exitCode === null && signalCode === null) process.kill(-pid, 'SIGKILL');
    }
  }
}

function meaningOf(text: string): string {
  if (text === '') return 'silent';
  return /refused|No route/.test(text) ? 'refused' : text;
}
