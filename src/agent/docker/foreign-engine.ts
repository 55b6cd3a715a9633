/** Accesses the engine's Swarm and Compose resources. */

import { constants } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import type Docker from 'dockerode';
import { resolveBoundVolumes } from '../../api/applications/bound-volumes.ts';
import {
  containerStopMs,
  hasInheritedComposeLabels,
  inspectedContainerSchema,
  inspectedImageSchema,
} from '../../api/applications/compose-projects.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { keeperOf } from '../../model/docker-volume.ts';
import { secretMaxBytes } from '../../model/secret-use.ts';
import type { EngineContainer, Foreign } from '../foreign.ts';
import { composeCalls } from './compose-containers.ts';
import { layerOf, openDirectory } from './container-layer.ts';
import { identityOf } from './container-view.ts';
import { engineStatus, unlessMissing } from './docker-errors.ts';
import type { DockerRuntimeOptions } from './docker-runtime.ts';
import { connectEngine, type Engine, findEngine } from './engine.ts';
import { findImage } from './image-store.ts';

function containerOf({ Names, Id, State, Labels, Mounts }: Docker.ContainerInfo): EngineContainer {
  const isManaged = Object.keys(Labels ?? {}).some((key) => key.startsWith('skep.'));
  const label = (name: string) => Labels?.[`com.docker.compose.${name}`];
  const isService =
    !isManaged &&
    !hasInheritedComposeLabels(Labels) &&
    label('oneoff') !== 'True' &&
    Labels?.['com.docker.swarm.task.id'] === undefined;
  const mountsWith = (isWritable: boolean) =>
    (Mounts ?? [])
      .filter(({ RW, Type }) => RW === isWritable && (Type === 'bind' || Type === 'volume'))
      .map(({ Source, Destination, Name }) => ({
        source: Source,
        target: Destination,
        volume: Name || undefined,
      }));

  return {
    id: Id,
    name: (Names[0] ?? Id).replace(/^\//, ''),
    isRunning: ['running', 'paused', 'restarting'].includes(State),
    isPaused: State === 'paused',
    isManaged,
    composeProject: isService ? label('project') : undefined,
    composeService: isManaged || hasInheritedComposeLabels(Labels) ? undefined : label('service'),
    composeDirectory: label('project.working_dir'),
    swarmStack: Labels?.['com.docker.stack.namespace'] ?? Labels?.['com.docker.swarm.service.name'],
    mounts: mountsWith(true),
    readOnlyMounts: mountsWith(false),
  };
}

const listVolumes = (engine: Engine, signal: AbortSignal) =>
  engine.getJson<{ Volumes?: Docker.VolumeInspectInfo[] | null }>(
    { what: 'list volumes', signal },
    '/volumes',
  );

/** Docker's container list omits the paths of anonymous volumes, so an unmanaged container may need inspecting. */
async function withMountPaths(
  engine: Engine,
  info: Docker.ContainerInfo,
  signal: AbortSignal,
): Promise<Docker.ContainerInfo> {
  const listed = containerOf(info);
  if ([...listed.mounts, ...listed.readOnlyMounts].every(({ source }) => source)) return info;

  const inspected = await engine.call(
    { what: `inspect container ${listed.name}`, signal },
    (docker, abortSignal) => docker.getContainer(info.Id).inspect({ abortSignal }).catch(unlessMissing),
  );
  return inspected === undefined ? info : { ...info, Mounts: inspected.Mounts };
}

function containerCalls(
  engine: Engine,
): Pick<Foreign, 'containers' | 'allContainers' | 'inspect' | 'inspectImage' | 'setState'> {
  const list = async (query: Docker.ContainerListOptions, signal: AbortSignal) => {
    const listed = await engine.call({ what: 'list containers', signal }, (docker, abortSignal) =>
      docker.listContainers({ ...query, abortSignal }),
    );

    const { managed = [], others = [] } = Object.groupBy(listed, (info) =>
      containerOf(info).isManaged ? 'managed' : 'others',
    );
    const complete: Docker.ContainerInfo[] = [];
    for (const info of others) complete.push(await withMountPaths(engine, info, signal));
    return [...managed, ...(await resolveBoundVolumes(complete, () => listVolumes(engine, signal)))].map(
      containerOf,
    );
  };

  return {
    containers: (project, signal) =>
      list(
        project === undefined
          ? {}
          : { all: true, filters: { label: [`com.docker.compose.project=${project}`] } },
        signal,
      ),
    allContainers: (signal) => list({ all: true }, signal),
    async inspect(id, signal) {
      const found = await engine.call(
        { what: `inspect container ${id.slice(0, 12)}`, signal },
        (docker, abortSignal) => docker.getContainer(id).inspect({ abortSignal }).catch(unlessMissing),
      );
      const [resolved] = await resolveBoundVolumes(found ? [found] : [], () => listVolumes(engine, signal));
      return inspectedContainerSchema.optional().parse(resolved);
    },
    inspectImage: async (id, signal) =>
      inspectedImageSchema.optional().parse(await findImage(engine, id, signal)),
    setState({ id, shouldRun, restart, maxRetries }, signal) {
      const what = `${shouldRun ? 'start' : 'stop'} container ${id.slice(0, 12)}`;
      return engine.call({ what, signal, deadlineMs: containerStopMs }, async (docker, abortSignal) => {
        const container = docker.getContainer(id);
        await container.update({
          RestartPolicy: { Name: restart, MaximumRetryCount: maxRetries },
          abortSignal,
        });
        await (shouldRun ? container.start({ abortSignal }) : container.stop({ abortSignal })).catch(
          (error: unknown) => {
            if (engineStatus(error) !== 304) throw error;
          },
        );
      });
    },
  };
}

export function foreignEngine({ dockerHost, clock, log }: DockerRuntimeOptions): Foreign {
  const engine = connectEngine({ address: findEngine(dockerHost), clock, log });
  return {
    ...containerCalls(engine),
    layer: (id, signal) => layerOf(engine, id, signal),
    readDirectory: (id, path, signal) => openDirectory(engine, id, path, signal),
    ...composeCalls(engine),
    async node(signal) {
      const call = { what: "get the engine's name", signal };
      const info = await engine.getJson<{ Name?: string; Swarm?: { NodeID?: string } }>(call, '/info');
      return { hostname: info.Name ?? '', nodeId: info.Swarm?.NodeID || undefined };
    },
    async volumes(signal) {
      const { Volumes } = await listVolumes(engine, signal);
      return (Volumes ?? []).map(({ Name, Driver, Options, Mountpoint }) => ({
        name: Name,
        path: Driver === 'local' && !Object.values(Options ?? {}).some(Boolean) ? Mountpoint : undefined,
      }));
    },
    async users(volume, signal) {
      const what = `list the containers that use volume ${volume}`;
      const listed = await engine.call({ what, signal }, (docker, abortSignal) =>
        docker.listContainers({ filters: { volume: [volume] }, abortSignal }),
      );
      return listed
        .filter(({ Labels }) => identityOf(Labels) === undefined)
        .map(({ Names, Id, Labels }) => ({
          name: (Names[0] ?? Id).replace(/^\//, ''),
          service: Labels['com.docker.swarm.service.name'],
          slot: Number(/\.(\d+)\.\w+$/.exec(Labels['com.docker.swarm.task.name'] ?? '')?.[1]) || undefined,
        }));
    },
    release: (volume, signal) =>
      engine.call({ what: `release volume ${volume}`, signal }, (docker, abortSignal) =>
        docker.getContainer(keeperOf(volume)).remove({ v: true, abortSignal }).catch(unlessMissing),
      ),
    async secret(container, secret, signal) {
      const what = `inspect container ${container.slice(0, 12)}`;
      const { State, Config } = await engine.call({ what, signal }, (docker, abortSignal) =>
        docker.getContainer(container).inspect({ abortSignal }),
      );
      if (!State.Running || Config.Labels['com.docker.swarm.task.id'] === undefined)
        throw new SkepError(
          'ResourceNotFound',
          `container ${container.slice(0, 12)} is not a running Swarm task`,
        );
      return await readSecret(State.Pid, secret).catch((cause: unknown) => {
        const message = `cannot read the secret from container ${container.slice(0, 12)}: ${messageOf(cause)}`;
        throw new SkepError('ResourceNotFound', message);
      });
    },
  };
}

/**
 * Reads a secret through the process's mounts, because `docker cp` returns an empty file and the image may lack `cat`.
 */
async function readSecret(pid: number, secret: string): Promise<Uint8Array> {
  const mounts = (await readFile(`/proc/${pid}/mountinfo`, 'utf8'))
    .split('\n')
    .map((line) => line.split(' '));
  const [, , device, , escaped] = mounts.find(([, , , root]) => root === `/${secret}`) ?? [];
  if (escaped === undefined) throw new Error('the secret is not mounted in that container');
  const path = escaped.replace(/\\([0-7]{3})/g, (_all, code: string) =>
    String.fromCharCode(Number.parseInt(code, 8)),
  );
  const file = await open(`/proc/${pid}/root${path}`, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const facts = await file.stat();
    // The container could have placed a symlink in the path that points to a host file.
    const minor = (facts.dev & 0xff) | ((facts.dev >>> 12) & 0xfff00);
    if (`${(facts.dev >>> 8) & 0xfff}:${minor}` !== device || !facts.isFile() || facts.size > secretMaxBytes)
      throw new Error(`${path} is not the file that Swarm has mounted`);
    return await file.readFile();
  } finally {
    await file.close();
  }
}
