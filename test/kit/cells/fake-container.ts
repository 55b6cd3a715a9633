/** A container of the in-memory engine (fake-runtime.ts): its scripted behaviour, state and probe results. */

import type { Container, ContainerSpec, LogLine } from '../../../src/agent/runtime.ts';
import {
  httpFailure,
  type ProbeResult,
  type Prober,
  tcpFailure,
} from '../../../src/agent/workloads/prober.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import type { ExposedPort } from '../../../src/model/service.ts';
import type { FakeProcessOptions } from './fake-process.ts';

/** The scripted behaviour of an image. By default it runs forever and exits with 0 on SIGTERM. */
export interface ImageScript {
  /** Exits on its own after `afterMs`. */
  readonly exits?: { readonly afterMs: number; readonly code: number; readonly oom?: boolean };
  readonly ignoresSigterm?: boolean;
  readonly exitCodeOnSigterm?: number;
  readonly pullMs?: number;
  /** The error that pulling this image fails with. */
  readonly pullError?: SkepError;
  /** The digest that the registry returns after `registryMs`. If unset, the image is not in the registry. */
  readonly digest?: string;
  /** The newest tag of its series. */
  readonly later?: { readonly tag: string; readonly digest: string };
  readonly registryMs?: number;
  /** The image was loaded directly on the host. */
  readonly isLocal?: boolean;
  readonly volumes?: readonly string[];
  readonly exposes?: readonly ExposedPort[];
  readonly createMs?: number;
  readonly startMs?: number;
  readonly removeMs?: number;
  readonly createError?: SkepError;
  readonly startError?: SkepError;
  /** Lines logged at startup. */
  readonly writes?: readonly string[];
  /** Files that readFile finds. */
  readonly files?: Readonly<Record<string, string>>;
  /** Returns the HTTP status on a port at `sinceStartMs` after startup, or undefined to refuse the connection. */
  readonly answers?: (port: number, sinceStartMs: number) => number | undefined;
  /** The exit status of a command check or exec, and what it writes. */
  readonly execs?: (args: readonly string[], sinceStartMs: number) => FakeProcessOptions['outcome'];
}

export interface FakeContainer {
  readonly id: string;
  readonly spec: ContainerSpec;
  state: Container['state'];
  isPaused?: boolean;
  readonly imageVolumes?: NonNullable<Container['imageVolumes']>;
  exitCode: number | undefined;
  oomKilled: boolean;
  startedAt: number | undefined;
  finishedAt: number | undefined;
  pid: number;
  ipAddress: string;
  /** The number of times the container was started. */
  starts: number;
  readonly log: LogLine[];
}

/** A container that has been created but not started. */
export const newContainer = (id: string, spec: ContainerSpec): FakeContainer => ({
  id,
  spec,
  state: 'created',
  exitCode: undefined,
  oomKilled: false,
  startedAt: undefined,
  finishedAt: undefined,
  pid: 0,
  ipAddress: '',
  starts: 0,
  log: [],
});

/** Marks the container as running since `at`, assigns an address and PID, and logs `lines`. */
export function runFrom(container: FakeContainer, at: number, lines: readonly string[]): void {
  const number = Number(container.id.slice(1));
  Object.assign(container, {
    state: 'running',
    startedAt: at,
    finishedAt: undefined,
    exitCode: undefined,
    pid: 1_000 + number,
    hostname: container.spec.options?.hostname ?? container.id,
    ipAddress: container.spec.networkOf
      ? ''
      : (container.spec.place?.address ?? `172.17.${number >> 8}.${number & 255}`),
  });
  container.starts += 1;
  for (const text of lines) container.log.push({ at, stream: 'stdout', text });
}

/** Returns the container as the agent sees it. */
export function viewOf(container: FakeContainer): Container {
  const { spec, log: _log, starts: _starts, ...rest } = container;
  const { place, exposed = [] } = spec;
  const placed = place && { network: place.network, ipAddress: place.address, exposed };
  const devices = spec.devices && { deviceIds: spec.devices.map(({ id }) => id) };
  return { ...rest, identity: spec.identity, ports: spec.ports, ...placed, ...devices };
}

/** Returns the probe result for an HTTP status. An undefined status means that nothing is listening. */
export function probed(
  check: Parameters<Prober['probe']>[0],
  address: string,
  status: number | undefined,
): ProbeResult {
  if (check.kind === 'tcp') {
    if (status !== undefined) return { ok: true };
    return { ok: false, output: tcpFailure(address, check.port, 'connection refused') };
  }
  if (status === 200) return { ok: true };
  const cause = status === undefined ? 'connection refused' : `received status code ${status}`;
  return { ok: false, output: httpFailure(check.path, check.port, cause) };
}

/** The container that has the address, and those that share its network. */
export function atAddress(address: string, running: readonly FakeContainer[]): FakeContainer[] {
  const owner = running.find(({ ipAddress }) => ipAddress === address);
  return owner ? [owner, ...running.filter(({ spec }) => spec.networkOf?.id === owner.id)] : [];
}

export function refuseLostNetwork({ spec }: FakeContainer, all: ReadonlyMap<string, FakeContainer>): void {
  if (spec.networkOf !== undefined && all.get(spec.networkOf.id)?.state !== 'running')
    throw new SkepError('NotRunning', `cannot join network of a non running container: ${spec.networkOf.id}`);
}

/** Like Podman, rejects removing a container whose network is shared. Docker would allow it. */
export function refuseSharedNetwork(id: string, all: ReadonlyMap<string, FakeContainer>): void {
  if (all.has(id) && [...all.values()].some(({ spec }) => spec.networkOf?.id === id))
    throw new SkepError('Internal', `container ${id} has dependent containers`);
}

export const isTaken = (container: FakeContainer, port: number, running: readonly FakeContainer[]): boolean =>
  running.some(
    (other) =>
      other !== container &&
      other.spec.hostAddress === container.spec.hostAddress &&
      other.spec.ports.some(({ hostPort }) => hostPort === port),
  );
