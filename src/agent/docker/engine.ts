/** The connection to the container engine. Every call has a deadline and a signal, and its errors are translated. */

import { existsSync } from 'node:fs';
import { Agent, type ClientRequest, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import type { Duplex, Readable } from 'node:stream';
import { inspect } from 'node:util';
import Docker from 'dockerode';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { mayWrite } from '../../base/may-write.ts';
import { withPort } from '../../model/address.ts';
import { engineError, engineHint } from './docker-errors.ts';
import type { RegistryLogin } from './registry-login.ts';

// The engine's address: the configured one, or the first well-known socket that exists.

type DirectAddress =
  | { readonly kind: 'socket'; readonly path: string }
  | { readonly kind: 'tcp'; readonly host: string; readonly port: number };

/** Agents connect directly. The CLI may reach the user's engine through a helper program. */
export type EngineAddress =
  | DirectAddress
  | { readonly kind: 'program'; readonly name: string; readonly connect: () => Duplex };

/** Docker comes first, because a host with both engines runs its workloads there. */
const wellKnownSockets = ['/var/run/docker.sock', '/run/podman/podman.sock'] as const;

/** The environment and file system access used to locate the engine. Tests replace them. */
interface EngineSurroundings {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly exists: (path: string) => boolean;
  /** An unprivileged user may see root's socket without having access to it. */
  readonly mayUse?: (path: string) => boolean;
}

/**
 * Finds the engine. If no socket exists, returns Docker's default path, because the engine may start later.
 * @param configured a `unix://` or `tcp://` URL. Defaults to DOCKER_HOST
 * @throws InvalidConfig for any other URL
 */
export function findEngine(
  configured: string | undefined,
  { environment, exists, mayUse }: EngineSurroundings = {
    environment: process.env,
    exists: existsSync,
    mayUse: mayWrite,
  },
): DirectAddress {
  const dockerHost = configured ?? environment['DOCKER_HOST'];
  if (dockerHost) return parseDockerHost(dockerHost);
  const runtimeDir = environment['XDG_RUNTIME_DIR'];
  const paths = [...wellKnownSockets, ...(runtimeDir ? [`${runtimeDir}/podman/podman.sock`] : [])];
  const found = paths.filter((path) => exists(path));
  return { kind: 'socket', path: found.find((path) => mayUse?.(path)) ?? found[0] ?? wellKnownSockets[0] };
}

/** Formats the address for messages. */
export function addressText(address: EngineAddress): string {
  if (address.kind === 'program') return address.name;
  return address.kind === 'socket' ? address.path : `tcp://${withPort(address.host, address.port)}`;
}

function parseDockerHost(dockerHost: string): DirectAddress {
  const path = /^unix:\/\/(\/.+)$/.exec(dockerHost)?.[1];
  if (path) return { kind: 'socket', path };
  const tcp = /^tcp:\/\/(?:\[([0-9a-fA-F:]+)\]|([^:/[\]]+))(?::(\d{1,5}))?\/?$/.exec(dockerHost);
  const host = tcp?.[1] ?? tcp?.[2];
  if (host) return { kind: 'tcp', host, port: Number(tcp?.[3] ?? 2375) };
  throw new SkepError('InvalidConfig', `invalid container engine address "${dockerHost}"`, {
    field: 'dockerHost',
    hint: 'use unix:///var/run/docker.sock or tcp://127.0.0.1:2375, or unset DOCKER_HOST',
  });
}

/** The deadline of short calls. */
export const callDeadlineMs = 30_000;

export interface EngineCall {
  /** Describes the call in messages, such as `start container 3f2a…`. */
  readonly what: string;
  readonly signal: AbortSignal;
  /** Default: `callDeadlineMs`. */
  readonly deadlineMs?: number | undefined;
}

export interface Engine {
  readonly clock: Clock;
  readonly log: Log;
  readonly address: EngineAddress;
  /**
   * Runs one call. `work` must pass the signal on to the engine.
   * @throws SkepError; `Unavailable` after the deadline; the caller's reason when its signal aborts
   */
  call<T>(call: EngineCall, work: (docker: Docker, abortSignal: AbortSignal) => Promise<T>): Promise<T>;
  /** Streams a response. dockerode's methods would buffer all of it in memory. */
  openStream(
    call: EngineCall,
    path: string,
    query: Readonly<Record<string, string | number>>,
  ): Promise<Readable>;
  /**
   * Fetches JSON, for calls whose dockerode method takes no signal.
   * @param login registry credentials
   */
  getJson<T>(call: EngineCall, path: string, login?: RegistryLogin): Promise<T>;
  /** Translates a stream error. */
  translate(error: unknown, what: string): SkepError;
}

interface GetOptions {
  readonly query?: object;
  readonly isStream?: boolean;
  readonly login?: RegistryLogin | undefined;
}

export function connectEngine(options: {
  readonly address: EngineAddress;
  readonly clock: Clock;
  readonly log: Log;
}): Engine {
  const docker = dockerodeAt(options.address);
  const where = addressText(options.address);

  async function call<T>(
    { what, signal, deadlineMs = callDeadlineMs }: EngineCall,
    work: (docker: Docker, abortSignal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const late = (): Error =>
      new SkepError(
        'Unavailable',
        `the container engine did not respond within ${deadlineMs / 1_000} s (${what}, at ${where})`,
        {
          hint: engineHint(
            "check the container engine's status and logs: systemctl status docker; journalctl -u docker",
            where,
          ),
        },
      );
    try {
      return await withDeadline(options.clock, deadlineMs, signal, late, (inner) => work(docker, inner));
    } catch (error) {
      if (signal.aborted) throw signal.reason;
      throw engineError(error, what, where);
    }
  }

  function get(path: string, abortSignal: AbortSignal, more: GetOptions): Promise<unknown> {
    const { query = {}, isStream = false, login } = more;
    return new Promise((resolve, reject) => {
      docker.modem.dial(
        {
          path: `${path}?`,
          method: 'GET',
          options: { ...query },
          abortSignal,
          isStream,
          ...(login && { authconfig: login }),
          statusCodes: { 200: true },
        },
        (error, answer) => (error ? reject(error) : resolve(answer)),
      );
    });
  }

  return {
    clock: options.clock,
    log: options.log,
    address: options.address,
    call,
    openStream: (request, path, query) =>
      call(request, (_, inner) => get(path, inner, { query, isStream: true }) as Promise<Readable>),
    getJson: <T>(request: EngineCall, path: string, login?: RegistryLogin) =>
      call(request, (_, inner) => get(path, inner, { login }) as Promise<T>),
    translate: (error, what) => engineError(error, what, where),
  };
}

/** Podman closes idle connections after 10 s, and a request sent at that moment would fail. */
const idleConnectionMs = 4_000;

/** Opens a raw connection, bypassing the HTTP agent. */
export function openConnection(address: EngineAddress): Duplex {
  if (address.kind === 'program') return address.connect();
  return address.kind === 'socket'
    ? connect(address.path)
    : connect({ host: address.host, port: address.port, noDelay: true });
}

type AddRequest = (request: ClientRequest, ...rest: unknown[]) => void;
/** Node calls this for every request, but it is missing from Node's types. */
const { addRequest } = Agent.prototype as unknown as { readonly addRequest: AddRequest };

/**
 * Works around problems in docker-modem:
 * - It deep-inspects every request's options for an unused debug line. With a busy agent's sockets, that dominates CPU
 * time.
 * - It follows redirects to any host, where an error crashes the process, so we strip the Location header.
 * - It parses the engine's address with a function that triggers a Node warning, so we pass it a socket path and
 * connect to the real address here.
 * - It hands over sockets without an error listener, and an unhandled error also crashes the process.
 */
export class QuietAgent extends Agent {
  readonly #address: EngineAddress | undefined;

  /**
   * @param idleMs how long an idle connection stays open
   * @param address where to connect, overriding the request's socket path
   */
  constructor(idleMs: number = idleConnectionMs, address?: EngineAddress) {
    // Each helper process may log in over SSH, and hosts limit concurrent logins.
    const maxSockets = address?.kind === 'program' ? 2 : Infinity;
    super({ keepAlive: true, maxSockets, maxFreeSockets: 16, timeout: idleMs });
    this.#address = address;
  }

  addRequest(request: ClientRequest, ...rest: unknown[]): void {
    request.prependOnceListener('response', ({ headers }: IncomingMessage) => {
      delete headers.location;
    });
    addRequest.call(this, request, ...rest);
  }

  override createConnection(...args: Parameters<Agent['createConnection']>): Duplex | null | undefined {
    const socket = this.#address ? openConnection(this.#address) : super.createConnection(...args);
    return socket?.on('error', () => undefined);
  }

  [inspect.custom](): string {
    return 'Agent';
  }
}

/**
 * Sets no API version, so each engine uses its latest. Direct connections are unlimited, because callers limit their
 * own requests. `host: undefined` stops docker-modem from reading DOCKER_HOST itself.
 */
function dockerodeAt(address: EngineAddress): Docker {
  const agent = new QuietAgent(idleConnectionMs, address.kind === 'socket' ? undefined : address);
  const socketPath = addressText(address);
  const options = { socketPath, host: undefined, port: undefined, protocol: 'http' as const, agent };
  return new Docker(options);
}
