/**
 * The container engine: Docker from version 20.10, or Podman through its Docker API. Several agents can use one engine,
 * because labels tell their containers apart.
 */

import type Docker from 'dockerode';
import type { Clock } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { copyName } from '../images/core/copy-name.ts';
import type { Container, ContainerSpec, ListOptions, Runtime } from '../runtime.ts';
import { attachTo } from './attach.ts';
import { readContainerFile } from './container-file.ts';
import { readLogs } from './container-logs.ts';
import { withSharedResolvConf } from './container-names.ts';
import { createOptions } from './container-spec.ts';
import { containerFrom, identityOf, ownerFilter } from './container-view.ts';
import { resumeWithContainerd } from './containerd-resume.ts';
import { engineStatus } from './docker-errors.ts';
import { callDeadlineMs, connectEngine, type Engine, type EngineCall, findEngine } from './engine.ts';
import { followEvents } from './engine-events.ts';
import { type EngineInfo, readEngineInfo } from './engine-info.ts';
import { execIn } from './exec.ts';
import { endLeftExecs } from './exec-processes.ts';
import { ExposedPorts, heldImage, imageHealthcheck, listImages, removeImage } from './image-store.ts';
import { hasVolume, removeVolume } from './image-volumes.ts';
import { ensureImage } from './images.ts';
import { KnownContainers } from './known-containers.ts';
import { findLogPlace } from './log-place.ts';
import { MemoryKills } from './memory-kills.ts';
import { prepareMounts } from './mounts.ts';
import { withFreeOpenPorts } from './open-ports.ts';
import { PauseGate } from './pause-gate.ts';
import type { CreateHelper } from './podman-mounts.ts';
import { testSource } from './registry-sources.ts';
import { RegistryTags } from './registry-tags.ts';
import { stopStagger } from './stop-stagger.ts';
import { besideSwarm } from './swarm-share.ts';
import { unpauseWithFallback } from './unpause.ts';

/** Creating a container can be slow on a busy disk. */
const createDeadlineMs = 120_000;
/** How many containers are inspected concurrently. */
const listConcurrency = 16;

export interface DockerRuntimeOptions {
  /** A `unix://` or `tcp://` URL. Defaults to DOCKER_HOST, then the first well-known socket that exists. */
  readonly dockerHost?: string | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** Resumes a paused container without Docker. Uses containerd by default. */
  readonly resumeDirectly?: typeof resumeWithContainerd;
}

/** Connects lazily, so each call fails while the engine is down. Throws `InvalidConfig`. */
export function dockerRuntime(options: DockerRuntimeOptions): Runtime {
  const { dockerHost, clock, log, resumeDirectly = resumeWithContainerd } = options;
  const engine = connectEngine({ address: findEngine(dockerHost), clock, log });
  const swarm = besideSwarm(engine);
  const { info, noteName, engineName } = rememberedInfo(engine);
  const known = new KnownContainers();
  const kills = new MemoryKills();
  const ports = new ExposedPorts(engine);
  const tags = new RegistryTags(engine);
  const gate = new PauseGate(engine);
  const stagger = stopStagger(clock, engineName);
  return {
    ...swarm,
    ...copying(engine),
    info: (how) => swarm.info(how).then(noteName),
    list: async (owner) =>
      Promise.all((await listContainers(engine, known, owner)).map((one) => kills.completed(one))),
    inspect: async (id, { signal }) => {
      known.forget(id);
      const container = await inspectContainer(engine, id, signal);
      return container && kills.completed(container);
    },
    ensureImage: (image, pullOptions) =>
      ensureImage(engine, image, pullOptions, (found) => ports.learn(image, found)),
    exposedPorts: (image, { signal }) => ports.of(image, signal),
    imageHealthcheck: (id, { signal }) => imageHealthcheck(engine, id, signal),
    heldImage: (image, { signal }) => heldImage(engine, image, signal),
    registryImage: (image, { signal, sources = [] }) => tags.ask(image, sources, signal),
    imageNews: async (question, { signal }) =>
      (await import('./registry-watch.ts')).imageNews(engine, question, signal),
    testSource: (source, { signal }) => testSource(engine, source, signal),
    images: ({ signal }) => listImages(engine, signal),
    removeImage: (id, { signal }) => removeImage(engine, id, signal),
    create: async (spec, { signal }) =>
      createContainer(engine, await withFreeOpenPorts(spec), await info(), signal),
    start: (id, { signal }) =>
      onContainer(
        engine,
        { what: 'start', id, signal, deadlineMs: createDeadlineMs, harmless: [304] },
        (c, s) => c.start({ abortSignal: s }),
      ),
    stop: (id, { graceMs, signal }) => {
      kills.stopping(id);
      // The engine takes whole seconds. Round up so the process gets its full grace period.
      const t = Math.ceil(graceMs / 1_000);
      const call = { what: 'stop', id, signal, deadlineMs: t * 1_000 + callDeadlineMs, harmless: [304, 404] };
      return stagger(() => onContainer(engine, call, (c, abortSignal) => c.stop({ t, abortSignal })), signal);
    },
    kill: (id, name, { signal }) =>
      onContainer(engine, { what: 'signal', id, signal, harmless: [404, 409] }, (c, abortSignal) =>
        c.kill({ signal: name, abortSignal }),
      ).catch((error: unknown) => {
        // Podman 4 has no specific HTTP status for an exited container.
        if (!(error instanceof SkepError && error.code === 'NotRunning')) throw error;
      }),
    pause: (id, { signal }) => gate.pause(id, signal, () => pauseContainer(engine, id, signal)),
    unpause: (id, how) =>
      unpauseWithFallback(engine, id, how, { throughDocker: unpauseContainer, resumeDirectly }),
    remove: (id, { signal, keepsVolumes = false }) =>
      stagger(() => removeContainer(engine, id, !keepsVolumes, signal), signal),
    volumes: engineVolumes(engine, info),
    events: (owner, onEvent) => followEvents(engine, owner, onEvent),
    logs: (id, logOptions) => readLogs(engine, id, logOptions, info),
    logPlace: async (id, { signal }) => findLogPlace(engine, id, await info(), signal),
    exec: (id, execOptions) => gate.exec(id, () => execIn(engine, id, execOptions)),
    endExecs: (id, endOptions) => endLeftExecs(engine, id, endOptions),
    attach: (id, attachOptions) => attachTo(engine, id, attachOptions),
    readFile: (id, path, readOptions) => readContainerFile(engine, id, path, readOptions),
  };
}

function copying(engine: Engine): Pick<Runtime, 'files' | 'layers' | 'isCopying'> {
  const locks = new Set<{ readonly id: string }>();
  const lock = (held: { readonly id: string }) => {
    locks.add(held);
    return () => void locks.delete(held);
  };
  return {
    files: async (id) =>
      (await import('./container-archives.ts')).containerFiles(engine, id, () => lock({ id })),
    layers: async () => (await import('./layer-copy.ts')).engineLayers(engine),
    isCopying: (id) => [...locks].some((held) => held.id === id),
  };
}

function createContainer(
  engine: Engine,
  spec: ContainerSpec,
  info: EngineInfo,
  signal: AbortSignal,
): Promise<string> {
  const what = `create a container of ${spec.identity.guid}/${spec.identity.index}`;
  const { name, ...settings } = createOptions(spec, info);
  return engine.call({ what, signal, deadlineMs: createDeadlineMs }, async (docker, abortSignal) => {
    // Not cancellable: a copy in progress must finish before a container starts using the data.
    const create: CreateHelper = (...helper) => createOf(docker, spec.image, ...helper);
    const preparing = { docker, engineName: info.name, create, signal: abortSignal };
    await prepareMounts(spec.mounts ?? [], preparing, engine.address.kind === 'socket');
    const whole = await withSharedResolvConf(docker, spec, settings, abortSignal);
    return (await createOf(docker, spec.image, name, whole, abortSignal)).id;
  });
}

function engineVolumes(engine: Engine, info: () => Promise<EngineInfo>): NonNullable<Runtime['volumes']> {
  return {
    has: (name, { signal }) => hasVolume(engine, name, signal),
    remove: (name, { signal }) => removeVolume(engine, name, signal),
    async fill(image, mount, { signal }) {
      const { name: engineName } = await info();
      const call = { what: `populate ${mount.target}`, signal, deadlineMs: createDeadlineMs };
      await engine.call(call, (docker, within) => {
        const create: CreateHelper = (...helper) => createOf(docker, image, ...helper);
        return prepareMounts(
          [mount],
          { docker, engineName, create, signal: within },
          engine.address.kind === 'socket',
        );
      });
    },
  };
}

/** Falls back to the name that an image gets when it is copied from another cell. */
function createOf(
  docker: Docker,
  image: string,
  name: string | undefined,
  settings: Docker.ContainerCreateOptions,
  abortSignal?: AbortSignal,
): Promise<Docker.Container> {
  // Separate the query from the body, or docker-modem also puts everything in the URL, which may be too long and gets
  // logged.
  const create = (Image: string) => {
    const apart = { _query: { name }, _body: { ...settings, Image }, ...(abortSignal && { abortSignal }) };
    return docker.createContainer(apart as Docker.ContainerCreateOptions);
  };
  return create(image).catch((error: unknown) => {
    const copy = copyName(image);
    if (engineStatus(error) !== 404 || copy === undefined) throw error;
    return create(copy).catch((other: unknown) => {
      throw engineStatus(other) === 404 ? error : other;
    });
  });
}

/** Caches the engine info, which changes only with the engine's settings. Many containers may start at once. */
function rememberedInfo(engine: Engine) {
  let known: Promise<EngineInfo> | undefined;
  let name: string | undefined;
  // Callers share the request, so none of them may cancel it. It has its own deadline.
  const { signal } = new AbortController();
  return {
    info: (): Promise<EngineInfo> =>
      (known ??= readEngineInfo(engine, signal, true).catch((error: unknown) => {
        known = undefined;
        throw error;
      })),
    engineName: () => name,
    /** A different engine version may need different container options. */
    noteName: <T extends { readonly name: string }>(now: T): T => {
      if (name !== undefined && name !== now.name) known = undefined;
      name = now.name;
      return now;
    },
  };
}

interface ContainerCall extends EngineCall {
  readonly id: string;
  /** HTTP statuses that mean there was nothing to do. */
  readonly harmless: readonly number[];
}

function onContainer(
  engine: Engine,
  call: ContainerCall,
  work: (container: Docker.Container, abortSignal: AbortSignal) => Promise<unknown>,
): Promise<void> {
  const what = `${call.what} container ${call.id.slice(0, 12)}`;
  return engine.call({ ...call, what }, async (docker, abortSignal) => {
    try {
      await work(docker.getContainer(call.id), abortSignal);
    } catch (error) {
      if (!call.harmless.includes(engineStatus(error) ?? 0)) throw error;
    }
  });
}

/** Engines have no specific HTTP status for "not paused", so check the container's state on failure. */
function unpauseContainer(engine: Engine, id: string, signal: AbortSignal): Promise<void> {
  return onContainer(
    engine,
    { what: 'unpause', id, signal, harmless: [404] },
    async (container, abortSignal) => {
      try {
        await container.unpause({ abortSignal });
      } catch (error) {
        if ((await container.inspect({ abortSignal })).State.Paused) throw error;
      }
    },
  );
}

const pauseContainer = (engine: Engine, id: string, signal: AbortSignal): Promise<void> =>
  onContainer(engine, { what: 'pause', id, signal, harmless: [] }, (c, abortSignal) =>
    c.pause({ abortSignal }),
  );

/** If another call is removing the container, this waits for it, so that the name and the ports are free afterwards. */
function removeContainer(engine: Engine, id: string, v: boolean, signal: AbortSignal): Promise<void> {
  const call = { what: 'remove', id, signal, deadlineMs: createDeadlineMs, harmless: [404] };
  return onContainer(engine, call, async (container, abortSignal) => {
    try {
      await container.remove({ force: true, v, abortSignal });
    } catch (error) {
      if (engineStatus(error) !== 409) throw error;
      await container.wait({ condition: 'removed', abortSignal });
    }
  });
}

async function inspectContainer(
  engine: Engine,
  id: string,
  signal: AbortSignal,
): Promise<Container | undefined> {
  const what = `inspect container ${id.slice(0, 12)}`;
  return engine.call({ what, signal }, async (docker, abortSignal) => {
    try {
      const ask = () => docker.getContainer(id).inspect({ abortSignal });
      const info = await ask().catch((error: unknown) => {
        // Podman 4 fails if the process exits while it reads this file. Without a retry, a short task would be reported
        // as failed.
        if (!/\/proc\/\d+\/cgroup: no such process/.test(messageOf(error))) throw error;
        return ask();
      });
      const identity = identityOf(info.Config.Labels);
      return identity && containerFrom(info, identity);
    } catch (error) {
      if (engineStatus(error) === 404) return undefined;
      throw error;
    }
  });
}

async function listContainers(
  engine: Engine,
  known: KnownContainers,
  owner: ListOptions,
): Promise<readonly Container[]> {
  const { signal, only } = owner;
  const found = await engine.call({ what: 'list containers', signal }, (docker, abortSignal) =>
    docker.listContainers({ all: true, filters: { label: ownerFilter(owner) }, abortSignal }),
  );
  const waiting = found.filter(({ Labels }) => {
    const identity = only && identityOf(Labels);
    return identity === undefined || only?.(identity);
  });
  const containers: Container[] = [];
  known.keepOnly(found);
  async function worker(): Promise<void> {
    for (let listed = waiting.pop(); listed !== undefined; listed = waiting.pop()) {
      const recalled = known.recall(listed);
      const container = recalled ?? (await inspectContainer(engine, listed.Id, signal));
      // The container was removed after the listing, or something else uses our labels.
      if (container === undefined) engine.log.debug('container.skipped', { container: listed.Id });
      else containers.push(container);
      if (container !== undefined && recalled === undefined) known.learn(listed, container);
    }
  }
  await Promise.all(Array.from({ length: listConcurrency }, worker));
  return containers;
}
