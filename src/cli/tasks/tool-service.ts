/**
 * `skep task run --like` in a project directory. A configuration that the cluster does not have is deployed first,
 * without instances, so that its image, secrets and volumes go through the same plan as with `skep up`.
 */

import type { ApplicationView } from '../../api/applications/application-shapes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { anonymousMounts } from '../../model/anonymous-volumes.ts';
import type { ApplicationService, ApplicationSpec } from '../../model/application.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { networkRulesOf, withoutOwnNames } from '../../model/task-like.ts';
import { isTool, taskCopyName, toolAnnotation } from '../../model/tool.ts';
import { likeSidecar } from '../../wording/workloads/sidecar-text.ts';
import type { UpFlags } from '../applications/bring-up.ts';
import { applyTimeoutMs } from '../applications/follow-flags.ts';
import type { Loaded } from '../applications/load.ts';
import { stoppedNeeds } from '../applications/services-of.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { applicationHere } from '../names/application-here.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { listLrps } from '../names/lookup.ts';
import { follow } from '../progress/follow.ts';
import type { Cli } from '../session/cli.ts';
import { withoutUnset } from '../workload-flags/env-file.ts';

/** Deploys a profile service if needed and returns the name to use for `typed`. */
export async function prepareTool(cli: Cli, typed: string): Promise<string> {
  const application = await applicationHere(cli);
  if (application === undefined) return typed;
  const lrps = new Map((await listLrps(cli)).map(({ desired }) => [String(desired.guid), desired]));
  const name = serviceNameOf(application, typed);
  const known = lrps.get(typed) ?? lrps.get(lrpNameOf(application, name));
  // A task must not modify a regular service, even a stopped one.
  if (known !== undefined && !isTool(known)) {
    if (known.domain === application) await warnOfDifferences(cli, known, name);
    return typed;
  }

  const loaded = await loadService(cli, application, name).catch((error: unknown): undefined => {
    if (!(error instanceof SkepError) || error.code !== 'InvalidRequest') throw error;
  });
  if (!loaded?.reading?.project.services[name]?.profiles?.length) {
    if (known !== undefined || !loaded?.spec?.services.some((one) => one.name === name)) return typed;
    throw new SkepError('ResourceNotFound', `service "${name}" is not deployed`, {
      hint: 'to run it from the Compose file, add --build',
    });
  }
  const { spec } = loaded;
  const service = spec?.services.find((one) => one.name === name);
  // The service is a sidecar. If there is no spec, the deployment reports the errors in the files.
  if (spec !== undefined && service === undefined) return typed;
  cli.note(
    `${name} belongs to a Compose profile. Skep will deploy the service with no instances and use its configuration for the task.`,
  );
  for (const { service: needed } of service?.dependsOn ?? [])
    if (!lrps.get(lrpNameOf(application, needed))?.instances)
      cli.warn(
        `Warning: ${name} depends on ${needed}, which is not running. To start it: skep up ${application} ${needed}`,
      );
  await deployForTask(cli, { ...loaded, ...(spec && service && withIdle(spec, service)) }, name);
  return lrpNameOf(application, name);
}

/** `--build`: deploys the service's dependencies and an idle copy of its current configuration. */
export async function prepareCopy(
  cli: Cli,
  typed: string,
  deps = true,
): Promise<{ service: string; anonymousVolumes?: string[] }> {
  const application = await applicationHere(cli);
  if (application === undefined)
    throw new SkepError('InvalidRequest', '--build requires a Compose file', {
      hint: 'run the command in the project directory, or put -f FILE before the command',
    });

  const name = serviceNameOf(application, typed);
  const loaded = await loadService(cli, application, name, deps);
  const { spec, only = [], builds } = loaded;
  const service = spec?.services.find((one) => one.name === name);
  if (spec !== undefined && service === undefined) throw likeSidecar(typed);

  const paths = anonymousMounts(name, { mounts: service?.lrp.mounts }, spec?.volumes).map(({ path }) => path);
  const copy = service && copyOf(service, paths);
  const withCopy = spec &&
    copy && {
      spec: { ...spec, services: [...spec.services, copy] },
      only: [...only.filter((one) => one !== service), copy],
      builds: [
        ...builds,
        ...builds.flatMap((one) => (one.service === name ? { ...one, service: copy.name } : [])),
      ],
    };
  cli.note(
    `The task uses a copy of ${name} named ${taskCopyName(name)}, which has no instances. The next 'skep up' removes it.`,
  );
  await deployForTask(cli, { ...loaded, ...withCopy }, name, deps);

  return {
    service: lrpNameOf(application, taskCopyName(name)),
    ...(paths.length > 0 && { anonymousVolumes: paths }),
  };
}

/** The copy must not take the service's names, ports or anonymous volumes. */
function copyOf(original: ApplicationService, anonymousPaths: readonly string[]): ApplicationService {
  const { lrp } = idleOf(original);
  const name = taskCopyName(original.name);
  const mounts = lrp.mounts?.filter(({ path }) => !anonymousPaths.includes(path));
  return {
    name,
    update: { steadyMs: 0, watchMs: 0 },
    dependsOn: original.dependsOn,
    dialled: [],
    lrp: {
      ...lrp,
      ...withoutOwnNames(lrp),
      guid: lrpNameOf(lrp.domain, name) as ProcessGuid,
      mounts: mounts?.length ? mounts : undefined,
      ports: [],
      fixedPorts: [],
      expose: undefined,
      service: networkRulesOf(lrp),
      networks: lrp.networks?.map((network) => ({ name: network.name })),
    },
  };
}

/** Throws if the files have errors or the deployment fails. */
async function deployForTask(cli: Cli, loaded: Loaded, name: string, deps = true): Promise<void> {
  // Prints deployment output as notes, because standard output is reserved for the task.
  const aside: Cli = { ...cli, format: 'table', print: (line) => cli.note(line) };
  if ((await deployInTurn(aside, loaded, { message: `for tasks based on ${name}`, deps })) === exitCodes.done)
    return;
  throw new SkepError(
    'InvalidStateTransition',
    `the deployment for ${name} failed, so the task was not started`,
    {
      hint: `skep apps ${loaded.spec?.name}`,
    },
  );
}

const deployTries = 5;

/** Waits for another task's deployment instead of superseding it, and tries again after losing a race with one. */
async function deployInTurn(cli: Cli, loaded: Loaded, flags: UpFlags): Promise<number> {
  const { bringUp } = await import('../applications/bring-up.ts');
  const name = loaded.spec?.name;
  if (name === undefined) return await bringUp(cli, loaded, flags);

  const isForTask = (view: ApplicationView | undefined): boolean =>
    view?.apply.kind === 'up' &&
    view.apply.steps.some((step) => step.name.endsWith(taskCopyName('')) && step.action !== 'remove');
  for (let tries = 1; ; tries++) {
    await follow(cli, {
      what: 'the deployment for another task',
      howToWatch: `skep apps ${name}`,
      timeoutMs: applyTimeoutMs,
      everyMs: 250,
      ask: () => applicationIfAny(cli, name),
      isDone: (view) => !isForTask(view) || (view?.apply.endedAt ?? view?.watchedUntil) !== undefined,
    });

    try {
      return await bringUp(cli, loaded, flags);
    } catch (error) {
      const isConflict = error instanceof SkepError && error.code === 'ResourceConflict';
      if (!isConflict || tries === deployTries || !isForTask(await applicationIfAny(cli, name))) throw error;
    }
  }
}

const serviceNameOf = (application: string, typed: string): string =>
  typed.startsWith(`${application}_`) ? typed.slice(application.length + 1) : typed;

/** Throws `InvalidRequest` if the files have no such service. */
async function loadService(cli: Cli, projectName: string, name: string, deps = true): Promise<Loaded> {
  const { client, signal, io } = cli;
  const { loadApplication, withProjectFlags } = await import('../applications/load.ts');
  return await loadApplication(
    { client, signal, io },
    withProjectFlags(cli, { projectName, name, deps, input: '' }),
  );
}

/** Without `--build`, the task uses what is deployed, which may not be what a Compose user expects. */
async function warnOfDifferences(cli: Cli, lrp: DesiredLrp, name: string): Promise<void> {
  const stopped = (await stoppedNeeds(cli, lrp)).map(({ guid }) => guid);
  if (stopped.length > 0)
    cli.warn(
      `Warning: ${name} depends on services that are stopped: ${stopped.join(', ')}. To start them first, add --build`,
    );

  const { undeployedChanges } = await import('../applications/bring-up.ts');
  try {
    const project = await loadService(cli, lrp.domain, name, false);
    const fields = await undeployedChanges({ ...cli, note: () => undefined }, project, name);
    if (fields.length > 0)
      cli.warn(
        `Warning: the task uses the deployed version of ${name}, which differs from this project (${someOf(fields, 4)}). To use your local files, add --build`,
      );
  } catch (error) {
    cli.signal.throwIfAborted();
    cli.warn(
      `Warning: the task uses the deployed version of ${name}, which could not be compared with this project: ${messageOf(error)}`,
    );
  }
}

/** As in Compose, `-e NAME` also finds a variable in the project's `.env`. */
export async function withProjectEnv<T extends { readonly env?: readonly string[] }>(
  cli: Cli,
  flags: T,
): Promise<T> {
  if (!flags.env?.some((text) => !text.includes('='))) return flags;
  const { variableHere } = await import('../applications/project-files.ts');
  const env = flags.env.map((text) => {
    const value = text.includes('=') ? undefined : variableHere(cli.io.env, cli.project, text);
    return value === undefined ? text : `${text}=${value}`;
  });
  return { ...flags, env: withoutUnset(cli, env) };
}

function idleOf({ name, lrp, dialled }: ApplicationService): ApplicationService {
  const { everyCell: _everyCell, autoscale: _autoscale, watchImage: _watchImage, ...rest } = lrp;
  return {
    name,
    lrp: { ...rest, instances: 0, annotation: toolAnnotation },
    update: {},
    dependsOn: [],
    dialled,
  };
}

/** Deploys the service with no instances or routes, leaving other services unchanged. */
function withIdle(spec: ApplicationSpec, service: ApplicationService) {
  const { name, lrp } = service;
  const idle = idleOf(service);
  const services = spec.services.map((one) => (one.name === name ? idle : one));
  const routes = spec.routes.filter(({ targets }) => targets.every(({ guid }) => guid !== lrp.guid));
  return { spec: { ...spec, services, routes }, only: [idle] };
}
