/**
 * Adds diagnostics to the crash reason of an instance that never became healthy: whether its process exists, its state
 * and its listening ports.
 */
import type { Container } from './container.ts';

/** The main process of a container. */
export interface SeenProcess {
  /** The name of the program, at most 15 characters. Its arguments are not read, because they may contain secrets. */
  readonly name: string;
  /** The kernel's state letter; see proc_pid_stat(5). */
  readonly state: string;
  /** The TCP ports on which something listens in the container: `8080`, or `127.0.0.1:8080` for loopback only. */
  readonly listens: readonly string[];
}

/** `gone` if the process does not exist, or undefined if the agent cannot see it. */
export type ProcessLookup = SeenProcess | 'gone' | undefined;

const doing: Readonly<Record<string, string>> = {
  R: 'computes',
  S: 'waits',
  D: 'is blocked on I/O or frozen',
  T: 'is stopped by a signal',
  t: 'is stopped by a debugger',
  Z: 'is a zombie',
};

/** Appends any diagnostics about the container's process to the failure reason. */
export function withFindings(verdict: string, container: Container, sight: ProcessLookup): string {
  const { pid, ipAddress } = container;
  if (sight === undefined) return verdict;
  if (sight === 'gone')
    return `${verdict}; the engine reports it as running, but process ${pid} does not exist`;
  const { name, state, listens } = sight;
  const where = listens.length === 0 ? 'not listening on any port' : `listening on ${listens.join(', ')}`;
  return `${verdict}; at ${ipAddress} process ${pid} (${name}) ${doing[state] ?? `is in state ${state}`}, ${where}`;
}

/** The listening sockets in /proc/PID/net/tcp and tcp6, by port; see proc_pid_net(5). */
export function parseListening(...tables: readonly string[]): string[] {
  const found = new Map<string, number>();
  for (const line of tables.flatMap((table) => table.split('\n').slice(1))) {
    const [, local = '', , state] = line.trim().split(/\s+/);
    const [address = '', hex = ''] = local.split(':');
    if (state !== listening || address === dockerResolver) continue;
    const port = Number.parseInt(hex, 16);
    found.set(`${loopbacks[address] ?? ''}${port}`, port);
  }
  return [...found].sort(([, a], [, b]) => a - b).map(([where]) => where);
}

const listening = '0A';
/** Docker's embedded DNS server listens on 127.0.0.11 in every container on an application network. */
const dockerResolver = '0B00007F';
/** Loopback addresses in host byte order, which is little-endian wherever Skep runs. */
const loopbacks: Readonly<Record<string, string>> = {
  '0100007F': '127.0.0.1:',
  // The same address on an IPv6 socket, which Java uses by default.
  '0000000000000000FFFF00000100007F': '127.0.0.1:',
  '00000000000000000000000001000000': '[::1]:',
};
