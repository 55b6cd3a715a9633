/** Runs the steps of `skep app hand-back` on the original host. Each step verifies the record again. */

import { mkdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { canAttach, isBlocked, unblock } from '../../../agent/host/docker-volume-files.ts';
import { volumeDirectories } from '../../../agent/host/volume-directories.ts';
import { hostBootHere } from '../../../base/host-boot.ts';
import { copiedSources, mountsOf, refusal, sourcesOf } from '../../../compose/hand-back/sources.ts';
import type { Step, StepRequest, StepResult } from '../../../compose/hand-back/steps.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { Migration } from '../../../model/migration.ts';
import {
  awaitSkepWriters,
  type ContainerHost,
  refuseOutsideWriters,
  startContainers,
  verifyContainers,
} from './containers.ts';
import { discardStaged, requireReplaceable, requireSpace, stageCopy, swapIn } from './directories.ts';
import { finishMigration } from './leftovers.ts';
import { locateSources, resolveLinks } from './locations.ts';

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
  if (step.action === 'finish') return { leftovers: await finishMigration(host, migration, step) };
  if (step.action === 'unblock') return await unblockVolumes(host, request);
  const blocked = step.action === 'inspect' ? await findBlocked(host, migration) : [];
  if (blocked.length > 0) return { blocked: [...new Set(blocked.map(({ container }) => container))] };

  const verified = await verifyContainers(host, migration);
  const located = await locateSources(migration, await host.engine.volumes());
  if (step.action === 'inspect')
    return await inspect(host, { ...request, migration: located }, step, verified);

  const { id } = migration.handBack ?? {};
  if (id === undefined) throw refusal('no hand-back is in progress');
  const sources = copiedSources(located);

  switch (step.action) {
    case 'stage': {
      const wanted = mountsOf(located)[mountsOf(migration).findIndex(({ source }) => source === step.source)];
      for (const mount of sources.filter(({ source }) => source === wanted?.source))
        await stageCopy(mount, id, host.readVolume(mount.volume), host);
      await refuseOutsideWriters(host, sources);
      return {};
    }
    case 'discard':
      for (const { source } of sources) await discardStaged(source, id, host);
      return {};
    case 'swap':
      return await swap(host, { ...request, migration: located }, id);
    case 'start':
      await awaitSkepWriters(host, mountsOf(located));
      await startContainers(host, migration);
      return {};
  }
}

/** The copies that belong to the project's Docker volumes, and can be renamed into them. Only this host's disk knows. */
async function adoptedCopies(host: StepHost, { volumeDir, migration }: StepRequest) {
  if (volumeDir === undefined) return [];
  const directories = volumeDirectories({ dataDir: volumeDir, volumeDir, clock: host.clock });
  const dockerVolumes = await host.engine.volumes();

  const copies: { id: string; path: string; source: string; attach(): Promise<unknown> }[] = [];
  for (const { id, docker } of await directories.list()) {
    const { name, path } = dockerVolumes.find((volume) => volume.name === docker?.name) ?? {};
    if (path === undefined || !mountsOf(migration).some(({ dockerVolume }) => dockerVolume === name))
      continue;
    const label = (await directories.follow(id, path, false)) ? await directories.read(id) : undefined;
    if (label?.docker === undefined || !(await canAttach(label.docker, id))) continue;

    copies.push({
      id,
      path: join(await resolveLinks(dirname(path)), basename(path)),
      source: await resolveLinks(directories.pathOf(id)),
      attach: () => directories.attach(id),
    });
  }
  return copies;
}

/** The blocked Docker volumes of the original containers that no longer exist. */
async function findBlocked({ engine }: StepHost, { containers }: Migration) {
  const volumes = await engine.volumes();
  const blocked: { container: string; path: string }[] = [];
  for (const { name: container, mounts } of containers) {
    if (await engine.inspect(container)) continue;
    for (const { name, path } of volumes)
      if (path && mounts.some(({ dockerVolume }) => dockerVolume === name) && (await isBlocked(path)))
        blocked.push({ container, path });
  }
  return blocked;
}

/** A volume whose data cannot be renamed back gets an empty directory, which the hand-back then replaces. */
async function unblockVolumes(host: StepHost, request: StepRequest): Promise<StepResult> {
  const adopted = await adoptedCopies(host, request);
  await awaitSkepWriters(host, adopted);
  for (const copy of adopted) await copy.attach();

  for (const { path } of await findBlocked(host, request.migration)) {
    await unblock(path);
    await mkdir(path, { recursive: true });
  }
  return {};
}

async function inspect(
  host: StepHost,
  request: StepRequest,
  { volumes }: Extract<Step, { action: 'inspect' }>,
  verified: Awaited<ReturnType<typeof verifyContainers>>,
): Promise<StepResult> {
  const { migration } = request;
  const adopted = await adoptedCopies(host, request);
  const pathOf = (data: string) => adopted.find(({ id }) => id === data)?.path;
  const copied = volumes
    .filter(({ name, data }) =>
      mountsOf(migration).some(({ volume, source }) => volume === name && source !== pathOf(data)),
    )
    .map(({ name }) => name);
  const sources = sourcesOf(migration, copied);

  const dockerVolumes = await host.engine.volumes();
  for (const mount of sources) {
    const { source, dockerVolume } = mount;
    if (dockerVolume !== undefined && !dockerVolumes.find(({ name }) => name === dockerVolume)?.path)
      throw refusal(`Docker volume ${dockerVolume} does not store its data in ${source}`);
    await requireReplaceable(mount);
  }
  await refuseOutsideWriters(host, sources);
  await requireSpace(
    sources.map(({ source, volume }) => ({
      source,
      bytes: volumes.find(({ name }) => name === volume)?.bytes ?? 0,
    })),
  );

  const changes = verified.flatMap(({ original: { name, imageId }, found }, at) => {
    const replaced = migration.containers[at]?.mounts.find((mount) =>
      sources.some(({ source }) => isWithin(mount.source, source)),
    );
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

async function swap(host: StepHost, request: StepRequest, id: string): Promise<StepResult> {
  const sources = copiedSources(request.migration);
  const adopted = await adoptedCopies(host, request);
  await awaitSkepWriters(host, [...mountsOf(request.migration), ...adopted]);
  await refuseOutsideWriters(host, sources);
  for (const copy of adopted) await copy.attach();

  const kept: string[] = [];
  for (const mount of sources) {
    await unblock(mount.source);
    const previous = await swapIn(mount, id, host);
    if (previous !== undefined) kept.push(previous);
  }

  const replaced = adopted.filter(({ path }) => sources.some(({ source }) => source === path));
  return { kept, replacedCopies: replaced.map((copy) => copy.id) };
}
