/** Verifies and starts the original containers of a Compose project. */

import type { EngineContainer } from '../../../agent/foreign.ts';
import type { Clock } from '../../../base/clock.ts';
import { spanOf } from '../../../base/core/words.ts';
import { isPortInUse } from '../../../base/port-in-use.ts';
import { refusal, verifyContainer } from '../../../compose/hand-back/sources.ts';
import type { Container } from '../../../compose/import/engine.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { Migration, OriginalContainer } from '../../../model/migration.ts';
import { resolveLinks } from './locations.ts';

export type InspectedContainer = Container & {
  readonly State: {
    readonly StartedAt?: string;
    readonly Restarting?: boolean;
    readonly Paused?: boolean;
    readonly ExitCode?: number;
    readonly Health?: { readonly Status: string };
  };
};

export interface HostEngine {
  inspect(name: string): Promise<InspectedContainer | undefined>;
  /** The running containers, with their writable mounts. */
  running(): Promise<readonly { name: string; isManaged: boolean; mounts: readonly { source: string }[] }[]>;
  /** The Docker volumes. `path` is omitted if a driver or options determine where the files are. */
  volumes(): Promise<readonly { name: string; path?: string | undefined }[]>;
  setRestartPolicy(id: string, name: string, maxRetries: number): Promise<void>;
  start(id: string): Promise<void>;
  /** Includes stopped containers. */
  all(): Promise<readonly Pick<EngineContainer, 'id' | 'name' | 'mounts' | 'readOnlyMounts'>[]>;
  /** Fails if the container is running. Keeps its volumes. */
  remove(id: string): Promise<void>;
  removeVolume(name: string): Promise<void>;
}

export interface ContainerHost {
  readonly engine: HostEngine;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  note(text: string): void;
}

const pollMs = 250;
const releaseTimeoutMs = 120_000;
const healthTimeoutMs = 600_000;
/** Catches a container without a health check that exits as soon as it starts. */
const settleMs = 1_000;

/** Polls until `pending` returns undefined. Until then, it describes what has yet to happen. */
async function waitFor(host: ContainerHost, timeoutMs: number, pending: () => Promise<string | undefined>) {
  const { clock, signal } = host;
  const deadline = clock.monotonic() + timeoutMs;
  for (let last = '', what = await pending(); what !== undefined; last = what, what = await pending()) {
    if (clock.monotonic() > deadline)
      throw refusal(
        `timed out after ${spanOf(timeoutMs)} waiting for ${what}`,
        "check 'docker ps' on that host",
      );
    if (what !== last) host.note(`Waiting for ${what}`);
    await clock.sleep(pollMs, signal);
  }
}

export async function verifyContainers({ engine }: ContainerHost, migration: Migration) {
  const verified: { original: OriginalContainer; found: InspectedContainer }[] = [];
  for (const original of migration.containers)
    verified.push({
      original,
      found: verifyContainer(migration, original, await engine.inspect(original.name)),
    });

  // It would resume with an outdated view of the data.
  const frozen = verified.find(({ found }) => found.State.Paused)?.original.name;
  if (frozen !== undefined)
    throw refusal(`container ${frozen} is frozen`, `first run this on that host: docker kill ${frozen}`);
  return verified;
}

type Sources = readonly { readonly source: string }[];

async function writersOf({ engine }: ContainerHost, sources: Sources) {
  const writers: { name: string; isManaged: boolean; source: string }[] = [];
  for (const { name, isManaged, mounts } of await engine.running()) {
    const paths = await Promise.all(mounts.map(({ source }) => resolveLinks(source)));
    for (const { source } of sources)
      if ([...paths, ...mounts.map((mount) => mount.source)].some((path) => isWithin(path, source)))
        writers.push({ name, isManaged, source });
  }
  return writers;
}

/** Such a container would keep writing to the directory after it has been moved aside. */
export async function refuseOutsideWriters(host: ContainerHost, sources: Sources): Promise<void> {
  const writer = (await writersOf(host, sources)).find(({ isManaged }) => !isManaged);
  if (writer === undefined) return;
  throw refusal(
    `container ${writer.name} is running and can write to ${writer.source}, which would be replaced`,
    `to replace that data with Skep's, first run this on that host: docker stop ${writer.name}`,
  );
}

/** Asks the engine, because the cluster does not track every container, such as a mirror's follower. */
export const awaitSkepWriters = (host: ContainerHost, sources: Sources): Promise<void> =>
  waitFor(host, releaseTimeoutMs, async () => {
    const writer = (await writersOf(host, sources)).find(({ isManaged }) => isManaged);
    return writer && `container ${writer.name} to stop`;
  });

/** Skep releases a published port shortly after its service is removed. */
async function busyPort({ HostConfig }: Container): Promise<string | undefined> {
  for (const [port, bindings] of Object.entries(HostConfig.PortBindings ?? {})) {
    const protocol = port.endsWith('/udp') ? 'udp' : 'tcp';
    for (const { HostIp, HostPort } of bindings ?? []) {
      if (Number(HostPort) > 0 && (await isPortInUse(Number(HostPort), HostIp || '0.0.0.0', protocol)))
        return `port ${HostPort}/${protocol} to become free`;
    }
  }
  return undefined;
}

function awaitHealthy(host: ContainerHost, { name, restart }: OriginalContainer): Promise<void> {
  return waitFor(host, healthTimeoutMs, async () => {
    const state = (await host.engine.inspect(name))?.State;
    const hint = `for details, run this on that host: docker logs ${name}`;
    if (state?.Restarting) return `${name} to stop restarting`;

    if (!state?.Running) {
      const isFinished = state?.ExitCode === 0 && (restart === 'no' || restart === 'on-failure');
      if (isFinished) return undefined;
      throw refusal(`container ${name} exited with status ${state?.ExitCode ?? 'unknown'}`, hint);
    }
    if (state.Health?.Status === 'unhealthy') throw refusal(`container ${name} is unhealthy`, hint);
    return state.Health?.Status === 'starting' ? `${name} to become healthy` : undefined;
  });
}

/** Restores the restart policies, starts the containers in order, and waits until they are healthy. */
export async function startContainers(host: ContainerHost, migration: Migration): Promise<void> {
  const { engine, clock, signal } = host;
  const verified = await verifyContainers(host, migration);
  const wanted = migration.containers.filter(({ shouldRun }) => shouldRun);

  for (const { original, found } of verified) {
    if ((found.HostConfig.RestartPolicy?.Name || 'no') !== original.restart)
      await engine.setRestartPolicy(found.Id, original.restart, original.maxRetries);
  }

  for (const { original, found } of verified) {
    if (!original.shouldRun || found.State.Running) continue;
    for (const other of wanted)
      if (original.needsHealthy.includes(other.service)) await awaitHealthy(host, other);
    await waitFor(host, releaseTimeoutMs, () => busyPort(found));

    host.note(`Starting ${original.name}`);
    await engine.start(found.Id);
  }

  await clock.sleep(settleMs, signal);
  for (const original of wanted) await awaitHealthy(host, original);
}
