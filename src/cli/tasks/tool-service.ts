/**
 * `skep task run --like` for a service whose profile is off. The cluster does not know it, so it is applied first,
 * without instances. In that way its image, secrets and volumes pass the same plan as with `skep up`.
 */

import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationService, ApplicationSpec } from '../../model/application.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { isTool, toolAnnotation } from '../../model/tool.ts';
import { applicationHere } from '../applications/here.ts';
import type { Cli } from '../cli.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { listLrps } from '../lookup.ts';

/** Returns the name of the LRP that `typed` means then. */
export async function prepareTool(cli: Cli, typed: string): Promise<string> {
  const application = await applicationHere(cli);
  if (application === undefined) return typed;
  const lrps = new Map((await listLrps(cli)).map(({ desired }) => [String(desired.guid), desired]));
  const name = typed.startsWith(`${application}_`) ? typed.slice(application.length + 1) : typed;
  const known = lrps.get(typed) ?? lrps.get(lrpNameOf(application, name));
  // No task changes a service that somebody has stopped.
  if (known !== undefined && !isTool(known)) return typed;
  const loaded = await loadService(cli, application, name);
  if (!loaded?.reading?.project.services[name]?.profiles?.length) return typed;
  const { spec } = loaded;
  const service = spec?.services.find((one) => one.name === name);
  // It is a sidecar. Without a spec, the apply says what is wrong with the files.
  if (spec !== undefined && service === undefined) return typed;
  cli.note(
    `${name} belongs to a Compose profile. Skep will deploy the service with no instances and use its configuration for the task.`,
  );
  for (const { service: needed } of service?.dependsOn ?? [])
    if (!lrps.get(lrpNameOf(application, needed))?.instances)
      cli.warn(
        `Warning: ${name} depends on ${needed}, which is not running. To start it: skep up ${application} ${needed}`,
      );
  const { bringUp } = await import('../applications/bring-up.ts');
  // Standard output belongs to the task.
  const aside: Cli = { ...cli, format: 'table', print: (line) => cli.note(line) };
  const idle = { ...loaded, ...(spec && service && withIdle(spec, service)) };
  if ((await bringUp(aside, idle, { message: `for tasks based on ${name}` })) === exitCodes.done)
    return lrpNameOf(application, name);
  throw new SkepError('InvalidStateTransition', `${name} was not deployed, so the task was not started`, {
    hint: `skep apps ${application}`,
  });
}

/** Undefined: the files have no such service. */
async function loadService({ client, signal, io, project }: Cli, projectName: string, name: string) {
  const { loadApplication } = await import('../applications/load.ts');
  const [file, envFile, profile] = [project?.files, project?.envFiles, project?.profiles].map((list) =>
    list?.length ? list : undefined,
  );
  const options = { file, envFile, profile, projectName, name, input: '' };
  return await loadApplication({ client, signal, io }, options).catch((error: unknown) => {
    if (error instanceof SkepError && error.code === 'InvalidRequest') return undefined;
    throw error;
  });
}

/** Nothing of it starts or gets requests, and no other service changes. */
function withIdle(spec: ApplicationSpec, { name, lrp, dialled }: ApplicationService) {
  const { everyCell: _everyCell, autoscale: _autoscale, watchImage: _watchImage, ...rest } = lrp;
  const idle = {
    name,
    lrp: { ...rest, instances: 0, annotation: toolAnnotation },
    update: {},
    dependsOn: [],
    dialled,
  };
  const services = spec.services.map((one) => (one.name === name ? idle : one));
  const routes = spec.routes.filter(({ targets }) => targets.every(({ guid }) => guid !== lrp.guid));
  return { spec: { ...spec, services, routes }, only: [idle] };
}
