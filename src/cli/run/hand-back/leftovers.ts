/** Removes the original containers of a finished migration, and the directories that only hold what was copied. */

import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { locate, mountsAny, parseMounts } from '../../../agent/core/mount-table.ts';
import { isAnonymousVolume } from '../../../api/applications/compose-projects.ts';
import { runProgram } from '../../../base/run-program.ts';
import { refusal, verifyContainer } from '../../../compose/hand-back/sources.ts';
import type { Leftovers, Step } from '../../../compose/hand-back/steps.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { MigratedMount, Migration } from '../../../model/migration.ts';
import type { ContainerHost, InspectedContainer } from './containers.ts';
import { deleteSource, discardStaged, statIfAny } from './directories.ts';
import { locateSources, resolveLinks } from './locations.ts';

type Finish = Extract<Step, { action: 'finish' }>;

interface Original {
  readonly name: string;
  readonly found: InspectedContainer;
  readonly mounts: readonly MigratedMount[];
}

/** Skips containers that are already gone. Without them, nothing confirms the record's paths, so those stay. */
async function findOriginals({ engine }: ContainerHost, migration: Migration): Promise<Original[]> {
  const located = await locateSources(migration, await engine.volumes());
  const originals: Original[] = [];
  for (const [at, container] of migration.containers.entries()) {
    const { name } = container;
    const found = await engine.inspect(name);
    if (found === undefined) continue;
    if (verifyContainer(migration, container, found).State.Running)
      throw refusal(`the original container ${name} is running`, `for details: skep apps ${migration.name}`);
    originals.push({ name, found, mounts: located.containers[at]?.mounts ?? [] });
  }
  return originals;
}

/** Paths that must not be deleted along with a directory above them: the project's directory and its files. */
const projectPaths = ({ found: { Config } }: Original): string[] =>
  ['working_dir', 'config_files', 'environment_file'].flatMap(
    (label) => Config.Labels?.[`com.docker.compose.project.${label}`]?.split(',') ?? [],
  );

/** The paths that other containers and Skep's services mount, running or not. Monitoring tools mount `/`. */
async function mountedPaths({ engine }: ContainerHost, originals: readonly Original[], { mounted }: Finish) {
  const others = (await engine.all()).filter(({ id }) => !originals.some(({ found }) => found.Id === id));
  const uses = [
    ...others.flatMap(({ name, mounts, readOnlyMounts }) =>
      [...mounts, ...readOnlyMounts].map(({ source }) => ({ source, user: `container ${name}` })),
    ),
    ...mounted.map((source) => ({ source, user: 'a service or schedule' })),
  ].filter(({ source }) => source.startsWith('/') && source !== '/');
  return await Promise.all(
    uses.map(async ({ source, user }) => ({ path: await resolveLinks(source), user })),
  );
}

async function hasChangedSince(host: ContainerHost, path: string, time: number): Promise<boolean> {
  let hasOutput = false;
  const onOutput = () => void (hasOutput = true);
  const args = [path, '-newerct', `@${(time / 1_000).toFixed(3)}`, '-print', '-quit'];
  return (await runProgram('find', args, { ...host, onOutput })).status !== 0 || hasOutput;
}

/** Returns why a directory must stay, or undefined if it can be deleted. */
async function reasonToKeep(host: ContainerHost, path: string, originals: readonly Original[], step: Finish) {
  const users = originals.filter(({ mounts }) => mounts.some(({ source }) => isWithin(source, path)));
  const volumes = users.flatMap(({ mounts }) => mounts.filter(({ source }) => isWithin(source, path)));
  const copiedAt = Math.min(
    ...volumes.map(({ volume }) => step.copies.find((one) => one.volume === volume)?.at ?? 0),
  );
  if (copiedAt === 0) return 'Skep has no backed-up copy of it from the migration';

  const project = await Promise.all(originals.flatMap(projectPaths).map(resolveLinks));
  if (project.some((one) => isWithin(one, path))) return 'it contains the Compose project';

  const mounted = await mountedPaths(host, originals, step);
  const use = mounted.find((one) => isWithin(one.path, path) || isWithin(path, one.path));
  if (use !== undefined) return `${use.user} mounts it`;
  const table = parseMounts(await readFile('/proc/self/mountinfo', 'utf8'));
  if (table.some(({ point }) => isWithin(point, path)) || mountsAny(table, locate(table, path)))
    return 'it is mounted, or contains a mount point';

  const stoppedAt = Math.max(...users.map(({ found }) => Date.parse(found.State.FinishedAt ?? '') || 0));
  if (stoppedAt > copiedAt) return 'an original container has run since it was copied';
  // The margin covers the milliseconds that the engine's time loses here.
  return (await hasChangedSince(host, path, stoppedAt + 1))
    ? 'it has changed since the migration'
    : undefined;
}

/** Lists the leftovers. With `step.confirmed`, also removes those that are listed there and still qualify. */
export async function finishMigration(
  host: ContainerHost,
  migration: Migration,
  step: Finish,
): Promise<Leftovers> {
  const originals = await findOriginals(host, migration);
  // A named volume's data was renamed, not copied.
  const copied = originals
    .flatMap(({ mounts }) => mounts)
    .filter(({ dockerVolume }) => dockerVolume === undefined || isAnonymousVolume(dockerVolume));
  const outermost = copied.filter(
    ({ source }, at) =>
      !copied.some(
        (other, before) => isWithin(source, other.source) && (other.source !== source || before < at),
      ),
  );

  const { confirmed } = step;
  const leftovers: Leftovers = { containers: originals.map(({ name }) => name), deleted: [], kept: [] };
  const volumes: string[] = [];
  for (const { source: path, dockerVolume } of outermost) {
    if ((await statIfAny(path)) === undefined) {
      // An interrupted run may have renamed it.
      if (confirmed && (await statIfAny(dirname(path)))) await discardStaged(path, undefined, host);
      continue;
    }

    const isConfirmed = confirmed?.includes(path) ?? true;
    const reason =
      (await reasonToKeep(host, path, originals, step)) ??
      (isConfirmed ? undefined : 'it was not in the plan');
    if (reason !== undefined) leftovers.kept.push({ path, reason });
    else leftovers.deleted.push(path);
    if (reason !== undefined || !confirmed) continue;

    if (dockerVolume === undefined) await deleteSource(path, host);
    else volumes.push(dockerVolume);
  }

  if (confirmed) for (const { found } of originals.toReversed()) await host.engine.remove(found.Id);
  for (const name of volumes) await host.engine.removeVolume(name);
  return leftovers;
}
