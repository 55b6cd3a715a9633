/** Runs the steps of `skep app hand-back` on the original host. Each step verifies the record again. */

import { volumeDirectories } from '../../../agent/host/volume-directories.ts';
import { hostBootHere } from '../../../base/host-boot.ts';
import { copiedSources, mountsOf, refusal, sourcesOf } from '../../../compose/hand-back/sources.ts';
import type { Step, StepRequest, StepResult } from '../../../compose/hand-back/steps.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { MigratedMount } from '../../../model/migration.ts';
import {
  awaitSkepWriters,
  type ContainerHost,
  refuseOutsideWriters,
  startContainers,
  verifyContainers,
} from './containers.ts';
import { discardStaged, requireReplaceable, requireSpace, stageCopy, swapIn } from './directories.ts';

export interface StepHost extends ContainerHost {
  /** Streams a volume as a tar archive. */
  readVolume(name: string): AsyncIterable<Uint8Array>;
}

export async function runStep(host: StepHost, request: StepRequest): Promise<StepResult> {
  const { migration, step } = request;
  // Another server may run a project with the same name and paths.
  if (request.hostBoot !== hostBootHere())
    throw refusal(
      `this machine is not ${migration.host}, or it has just rebooted`,
      'try again with --ssh USER@ADDRESS',
    );
  if (step.action === 'inspect') return await inspect(host, request, step);

  const { id } = migration.handBack ?? {};
  if (id === undefined) throw refusal('no hand-back is in progress');
  const sources = copiedSources(migration);
  await verifyContainers(host, migration);

  switch (step.action) {
    case 'stage':
      for (const mount of sources.filter(({ source }) => source === step.source))
        await stageCopy(mount, id, host.readVolume(mount.volume), host);
      await refuseOutsideWriters(host, sources);
      return {};
    case 'discard':
      for (const { source } of sources) await discardStaged(source, id, host);
      return {};
    case 'swap':
      return await swap(host, request, sources, id);
    case 'start':
      await startContainers(host, migration);
      return {};
  }
}

/** The paths of the volume copies that are stored in Docker volumes, by ID. Only this host's disk knows for sure. */
async function adoptedCopies({ clock }: StepHost, { volumeDir }: StepRequest): Promise<Map<string, string>> {
  const paths = new Map<string, string>();
  if (volumeDir === undefined) return paths;

  const directories = volumeDirectories({ dataDir: volumeDir, volumeDir, clock });
  for (const { id, docker } of await directories.list())
    if (docker && (await directories.read(id))) paths.set(id, docker.path);
  return paths;
}

async function inspect(
  host: StepHost,
  request: StepRequest,
  { volumes }: Extract<Step, { action: 'inspect' }>,
): Promise<StepResult> {
  const { migration } = request;
  const verified = await verifyContainers(host, migration);

  const adopted = await adoptedCopies(host, request);
  const copied = volumes
    .filter(({ name, data }) =>
      mountsOf(migration).some(({ volume, source }) => volume === name && source !== adopted.get(data)),
    )
    .map(({ name }) => name);
  const sources = sourcesOf(migration, copied);

  const dockerVolumes = await host.engine.volumes();
  for (const { source, dockerVolume } of sources) {
    if (
      dockerVolume !== undefined &&
      dockerVolumes.find(({ name }) => name === dockerVolume)?.path !== source
    )
      throw refusal(`Docker volume ${dockerVolume} does not store its data in ${source}`);
    await requireReplaceable(source);
  }
  await refuseOutsideWriters(host, sources);
  await requireSpace(
    sources.map(({ source, volume }) => ({
      source,
      bytes: volumes.find(({ name }) => name === volume)?.bytes ?? 0,
    })),
  );

  const changes = verified.flatMap(({ original: { name, imageId, mounts }, found }) => {
    const replaced = mounts.find((mount) => sources.some(({ source }) => isWithin(mount.source, source)));
    const hasRun = Date.parse(found.State.StartedAt ?? '') > (migration.deployed?.at ?? Infinity);
    return [
      ...(found.Image === imageId ? [] : [`container ${name} was recreated with another image`]),
      ...(replaced && hasRun
        ? [`container ${name} has run again, and may have written to ${replaced.source}`]
        : []),
    ];
  });
  return { copied, changes };
}

async function swap(
  host: StepHost,
  request: StepRequest,
  sources: readonly MigratedMount[],
  id: string,
): Promise<StepResult> {
  await awaitSkepWriters(host, request.migration);
  await refuseOutsideWriters(host, sources);

  const kept: string[] = [];
  for (const { source } of sources) {
    const previous = await swapIn(source, id, host);
    if (previous !== undefined) kept.push(previous);
  }

  const replacedCopies = [...(await adoptedCopies(host, request))].flatMap(([copy, path]) =>
    sources.some(({ source }) => source === path) ? copy : [],
  );
  return { kept, replacedCopies };
}
