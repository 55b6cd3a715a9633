/** Looks on the cluster's hosts for a Docker Compose project that has the application's name. */

import { realpath } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import {
  type HostedContainer,
  isSuperseded,
  type ReplacedDirectory,
  refuseReplaced,
  replacedDirectories,
  secondCopyWarnings,
} from '../../compose/take-over/directories.ts';
import { holdsData } from '../../compose/take-over/order.ts';
import { type TakeOverFacts, titleOf } from '../../compose/take-over/review.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { uncheckedDataHint } from '../../wording/volumes/unchecked-data.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { unlessUnauthorized } from '../names/lookup.ts';
import type { Cli } from '../session/cli.ts';
import { glanceMs, type Move, surveyDeadlineMs } from './take-over-facts.ts';

/** Finds nothing for a user who may not inspect the hosts. */
export async function findProject({ client, signal }: Cli, project: string, deadlineMs = surveyDeadlineMs) {
  const asking = client.call('surveyEngines', { body: { volumes: [], project } }, { signal, deadlineMs });
  const survey = await unlessUnauthorized(asking);
  const containers = (survey?.cells ?? []).flatMap((cell) =>
    (cell.containers ?? []).map(
      (one): HostedContainer => ({ ...one, host: cell.cellId, hostname: cell.hostname }),
    ),
  );
  return { containers, silent: survey?.silent.map(({ cellId }) => cellId) ?? [] };
}

/** With no data at stake, a slow host must not hold up the deployment. */
const glanceAtHosts = (cli: Cli, project: string) =>
  findProject(cli, project, glanceMs).catch(() => ({ containers: [], silent: [] }));

/** The original services of a migration, whose host need not be in the cluster. */
const migratedContainers = ({ own, engine }: TakeOverFacts): HostedContainer[] =>
  own.map((old) => ({
    name: titleOf(old),
    service: old.key,
    isRunning: old.isUp,
    isMigrated: true,
    host: engine.hostname,
    hostname: engine.hostname,
    directories: old.mounts.filter((mount) => !mount.isVolume && holdsData(mount)),
  }));

/** Throws if a volume would start without the data of a directory that it replaces, or might. Returns the plan with any warnings. */
export async function checkDirectories(
  cli: Cli,
  move: Move,
  plan: ApplicationPlan,
  migration?: TakeOverFacts,
): Promise<ApplicationPlan> {
  const { spec, empty = [], refill = [] } = move.request;
  const volumes = plan.volumes
    .filter(({ action }) => action === 'create' || action === 'fill' || action === 'refill')
    .map(({ name }) => name)
    .filter((name) => !empty.includes(name) && !refill.includes(name));
  const created = plan.services.flatMap(({ name, action }) => (action === 'create' ? name : []));
  if (volumes.length + created.length === 0) return plan;

  const { containers, silent } = migration
    ? { containers: migratedContainers(migration), silent: [] }
    : await (volumes.length > 0 ? findProject : glanceAtHosts)(cli, spec.name);
  const replaced = replacedDirectories(spec, move.flags.deleteData ? [] : volumes, containers);
  const deployed = replaced.length === 0 || migration ? undefined : await deployedSpec(cli, spec.name);
  for (const one of replaced)
    if (!isSuperseded(one, deployed)) refuseReplaced(one, await isCopied(move, one));

  if (silent.length > 0 && volumes.length > 0 && move.flags.deleteData !== true)
    throw new SkepError(
      'Unavailable',
      `could not check whether Docker Compose has data for ${spec.name}, because ${someOf(silent, 5)} did not respond`,
      { hint: uncheckedDataHint },
    );

  const duplicated = migration ? [] : containers.filter(({ service }) => created.includes(service));
  const warnings = secondCopyWarnings(spec.name, duplicated, plan.revision === undefined);
  return { ...plan, warnings: [...plan.warnings, ...warnings] };
}

/** Returns undefined unless a deployment of the application has succeeded. */
async function deployedSpec(cli: Cli, name: string): Promise<ApplicationSpec | undefined> {
  const view = await applicationIfAny(cli, name);
  if (!view?.history.some(({ outcome }) => outcome === 'done')) return undefined;
  return (await cli.client.call('getApplicationSpec', { params: { name }, query: {} }, cli)).spec;
}

async function isCopied(
  { fills }: Move,
  { container, source, volume, subpath }: ReplacedDirectory,
): Promise<boolean> {
  const fill = fills.find((one) => one.volume === volume);
  if (fill === undefined || container.hostname !== hostname()) return false;
  const [local, mounted] = await Promise.all(
    [join(fill.path, subpath), source].map((path) => realpath(path).catch(() => path)),
  );
  return local === mounted;
}

/** Suggests a migration if Docker Compose is running the application. */
export async function withMigrationHint(cli: Cli, project: string, error: unknown): Promise<unknown> {
  if (!(error instanceof SkepError)) return error;
  const found = await findProject(cli, project).catch(() => undefined);
  const host = found?.containers.find(({ isRunning }) => isRunning)?.host;
  if (host === undefined) return error;

  const migrate = `Docker Compose is running ${project} on ${host}. To migrate it with its data, run 'skep up --take-over'`;
  const hint =
    error.hint === undefined || error.hint.includes('--take-over')
      ? migrate
      : `${migrate}. Otherwise, ${error.hint}`;
  return new SkepError(error.code, error.message, { field: error.field, hint });
}
