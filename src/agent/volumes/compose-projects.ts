/** Lists, inspects, stops and starts the Docker Compose projects on this host. */

import { networkInterfaces } from 'node:os';
import { matchesGlob } from 'node:path';
import type {
  ComposeAsk,
  ComposeProject,
  InspectedContainer,
  InspectedProject,
} from '../../api/applications/compose-projects.ts';
import { applicationOf } from '../../api/applications/compose-projects.ts';
import { findContainerData, findTaskData } from '../../api/applications/container-data.ts';
import { allEnded } from '../../base/all-ended.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellParts } from '../cell-parts.ts';
import type { EngineContainer, Foreign } from '../foreign.ts';

export type ProjectHost = Pick<CellParts, 'foreign' | 'hostPaths'> & {
  readonly config: Pick<CellParts['config'], 'allowAdopting'>;
};

export async function answerAboutCompose(
  host: ProjectHost,
  ask: ComposeAsk,
  signal: AbortSignal,
): Promise<unknown> {
  if (ask.action === 'list') return summarize((await host.foreign?.allContainers(signal)) ?? []);
  if (ask.action === 'inspect') return await inspectProject(host, ask, signal);

  const { foreign, members } = await openProject(host, ask.project, signal);
  const unknown = ask.containers.find(({ id }) => !members.some((member) => member.id === id));
  if (unknown !== undefined)
    throw new SkepError(
      'ResourceNotFound',
      `Compose project ${ask.project} has no container ${unknown.id.slice(0, 12)}. If it was recreated, run the command again`,
    );
  await allEnded(ask.containers.map((state) => foreign.setState(state, signal)));
  return {};
}

/** Throws unless `cell.allowAdopting` covers all of the project's volumes, as `shop_*` does. */
export async function openProject({ foreign, config }: ProjectHost, project: string, signal: AbortSignal) {
  if (foreign === undefined)
    throw new SkepError('InvalidConfig', 'this host cannot inspect containers that Skep does not manage');
  if (config.allowAdopting?.some((pattern) => matchesGlob(`${project}_`, pattern)) === false)
    throw new SkepError(
      'Unauthorized',
      `the host does not allow Skep to migrate Compose project ${project}. Add ${project}_* to cell.allowAdopting in its /etc/skep/agent.yaml, then run: systemctl reload skep`,
    );

  const all = await foreign.allContainers(signal);
  return {
    foreign,
    members: all.filter(({ composeProject }) => composeProject === project),
    others: all.filter(({ composeProject }) => composeProject !== project),
  };
}

function summarize(containers: readonly EngineContainer[]): ComposeProject[] {
  return [...Map.groupBy(containers, ({ composeProject }) => composeProject)]
    .flatMap(([name, members]) => {
      if (name === undefined) return [];
      const running = members.filter(({ isRunning }) => isRunning).length;
      return { name, directory: members[0]?.composeDirectory, containers: members.length, running };
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

async function inspectProject(
  host: ProjectHost,
  { project, findsData }: Extract<ComposeAsk, { action: 'inspect' }>,
  signal: AbortSignal,
): Promise<InspectedProject> {
  const { foreign, members, others } = await openProject(host, project, signal);
  const containers = await inspectAll(foreign, members, signal);
  const neighbours: InspectedContainer[] = [];
  for (const { id, isManaged, isRunning, composeProject } of others) {
    const found = isManaged || !(isRunning || composeProject) ? undefined : await foreign.inspect(id, signal);
    if (found === undefined) continue;
    const labels = Object.entries(found.Config.Labels ?? {}).filter(
      ([name]) => composeProject && name.startsWith('com.docker.compose.'),
    );
    neighbours.push({
      ...found,
      Config: { Image: found.Config.Image, Labels: Object.fromEntries(labels) },
      Mounts: [],
    });
  }

  const images: InspectedProject['images'] = {};
  for (const id of new Set(containers.map(({ Image }) => Image))) {
    const image = await foreign.inspectImage(id, signal);
    if (image !== undefined) images[id] = image;
  }

  const sources: InspectedProject['sources'] = {};
  for (const { Type, Source } of containers.flatMap(({ Mounts }) => Mounts ?? []))
    if (['bind', 'volume'].includes(Type) && Source && host.hostPaths)
      sources[Source] ??= await host.hostPaths.describe(Source);

  const findData = async () => {
    const layerOf = (id: string) => foreign.layer(id, signal);
    const tasks = others.filter(
      ({ isRunning, swarmStack }) => isRunning && swarmStack && applicationOf(swarmStack) === project,
    );
    return {
      ...(await findContainerData(containers, layerOf)),
      ...(await findTaskData(await inspectAll(foreign, tasks, signal), layerOf)),
    };
  };

  return {
    containers,
    images,
    sources,
    hasIpv6: hasIpv6(),
    data: findsData ? await findData() : undefined,
    neighbours,
  };
}

/** Ignores loopback and link-local addresses. */
const hasIpv6 = (): boolean =>
  Object.values(networkInterfaces())
    .flat()
    .some((one) => one?.family === 'IPv6' && !one.internal && one.scopeid === 0);

async function inspectAll(
  foreign: Foreign,
  listed: readonly EngineContainer[],
  signal: AbortSignal,
): Promise<InspectedContainer[]> {
  const containers: InspectedContainer[] = [];
  for (const { id } of listed) {
    const container = await foreign.inspect(id, signal);
    if (container !== undefined) containers.push(container);
  }
  return containers;
}
