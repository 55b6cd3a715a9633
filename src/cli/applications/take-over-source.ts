/** Chooses how `skep up --take-over` reaches a project: through a host's agent, or with the caller's own Docker access. */

import { projectInspectionMs } from '../../api/applications/compose-projects.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { Project } from '../../compose/read/project.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { CellId } from '../../model/ids.ts';
import type { Cli } from '../session/cli.ts';
import { findProject } from './compose-project.ts';
import { glanceAtLocalEngine, type HostedProject, surveyDeadlineMs } from './take-over-facts.ts';

/**
 * Returns undefined if the migration uses the local engine. The cluster comes first, because a laptop often runs a
 * development copy under the same name.
 */
export async function findHostedProject(
  cli: Cli,
  project: Project,
  spec: ApplicationSpec,
  from: string | undefined,
): Promise<HostedProject | undefined> {
  const { name } = spec;
  const [found, local] = await Promise.all([findProject(cli, name), glanceAtLocalEngine(cli, project, spec)]);
  const isSwarm = local?.elsewhere !== undefined || local?.own.some(({ service }) => service);
  if (isSwarm && from === undefined) return undefined;

  const host = chooseHost(name, found, from);
  if (host === undefined) return undefined;

  try {
    return {
      ...(await cli.client.call(
        'inspectComposeProject',
        { params: { id: host, project: name } },
        { ...cli, deadlineMs: projectInspectionMs },
      )),
      host,
    };
  } catch (error) {
    // The caller lacks a role, the host forbids it, or another host is too old.
    const isRefused =
      error instanceof SkepError && ['Unauthorized', 'InvalidStateTransition'].includes(error.code);
    if (!isRefused) throw error;

    // The first look gives up quickly, but now the migration depends on the answer.
    const { engine } = local ?? (await glanceAtLocalEngine(cli, project, spec, surveyDeadlineMs)) ?? {};
    if (!found.containers.some((one) => one.host === host && one.hostname === engine?.hostname)) throw error;

    cli.note(`Using your own Docker access, because ${error.message}`);
    return undefined;
  }
}

export function chooseHost(
  name: string,
  { containers, silent }: Awaited<ReturnType<typeof findProject>>,
  from: string | undefined,
): CellId | undefined {
  const named = containers.filter(({ host }) => host === (from ?? host));
  const running = named.filter(({ isRunning }) => isRunning);
  const hosts = [...new Set((running.length > 0 ? running : named).map(({ host }) => host as CellId))];

  const unchecked = silent.filter((host) => host === (from ?? host));
  if (running.length === 0 && unchecked.length > 0)
    throw new SkepError(
      'InvalidStateTransition',
      `could not check whether Docker Compose is running ${name} on ${someOf(unchecked, 5)}`,
      {
        hint: "try again when every host is up, or name the project's host with --from HOST",
      },
    );
  if (hosts.length > 1)
    throw new SkepError(
      'InvalidRequest',
      `there is a Compose project named ${name} on each of ${someOf(hosts, 5)}`,
      { hint: 'choose one with --from HOST' },
    );
  if (hosts.length === 0 && from !== undefined)
    throw new SkepError('ResourceNotFound', `no Compose project named ${name} was found on ${from}`, {
      field: '--from',
      hint: "to list a host's projects: skep host show HOST",
    });
  return hosts[0];
}
