/**
 * Runs network health checks against the container's own address, because on host ports the engine accepts connections
 * even when nothing is listening.
 */

import { Agent, request } from 'node:http';
import { connect } from 'node:net';
import { isShortage } from '../../base/core/errno.ts';
import { messageOf } from '../../base/core/errors.ts';
import { withPort } from '../../model/address.ts';
import type { Check } from '../../model/check.ts';
import { shownPath } from '../../model/shown-command.ts';

export type NetworkCheck = Exclude<Check, { readonly kind: 'command' }>;

export type ProbeResult = { readonly ok: true } | { readonly ok: false; readonly output: string };

export interface Prober {
  /**
   * Runs one check and returns the result, pass or fail. Throws only if the host could not run it, such as when out of
   * memory, or if the signal aborts. The caller enforces the timeout through the signal.
   */
  probe(
    check: NetworkCheck,
    address: string,
    options: { readonly signal: AbortSignal },
  ): Promise<ProbeResult>;
}

export function networkProber(): Prober {
  const agent = new Agent({ keepAlive: false });
  return {
    probe: (check, address, { signal }) =>
      check.kind === 'tcp' ? probeTcp(check.port, address, signal) : probeHttp(agent, check, address, signal),
  };
}

/**
 * Formats an error such as `failed to make TCP connection to 172.17.0.2:8080: dial tcp 172.17.0.2:8080: connect:
 * connection refused`.
 */
export function tcpFailure(address: string, port: number, cause: string): string {
  const target = withPort(address, port);
  return `failed to make TCP connection to ${target}: dial tcp ${target}: connect: ${cause}`;
}

/** Formats an error such as `failed to make HTTP request to '/ping' on port 8080: connection refused`. */
export function httpFailure(path: string, port: number, cause: string): string {
  return `failed to make HTTP request to '${shownPath(path)}' on port ${port}: ${cause}`;
}

function probeTcp(port: number, host: string, signal: AbortSignal): Promise<ProbeResult> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, signal });
    socket.once('connect', () => {
      socket.destroy();
      resolve({ ok: true });
    });
    socket.once('error', (error) => {
      if (signal.aborted) reject(signal.reason as Error);
      else if (isShortage(error)) reject(error);
      else resolve({ ok: false, output: tcpFailure(host, port, causeOf(error)) });
    });
  });
}

function probeHttp(
  agent: Agent,
  check: Extract<Check, { readonly kind: 'http' }>,
  host: string,
  signal: AbortSignal,
): Promise<ProbeResult> {
  const { path, port, statuses = [200] } = check;
  const headers = { 'user-agent': 'skep-health', ...(check.host && { host: check.host }) };
  return new Promise((resolve, reject) => {
    const asked = request({ host, port, path, agent, signal, headers });
    asked.once('response', (answer) => {
      const status = answer.statusCode ?? 0;
      answer.destroy();
      const output = httpFailure(path, port, `received status code ${status}`);
      resolve(statuses.some((range) => isInRange(status, range)) ? { ok: true } : { ok: false, output });
    });
    asked.once('error', (error) => {
      if (signal.aborted) reject(signal.reason as Error);
      else if (isShortage(error)) reject(error);
      else resolve({ ok: false, output: httpFailure(path, port, causeOf(error)) });
    });
    asked.end();
  });
}

function isInRange(status: number, range: string | number): boolean {
  const [from = 0, to = from] = `${range}`.split('-').map(Number);
  return status >= from && status <= to;
}

const causes: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset by peer',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  ETIMEDOUT: 'connection timed out',
};

function causeOf(error: NodeJS.ErrnoException): string {
  return causes[error.code ?? ''] ?? messageOf(error);
}
