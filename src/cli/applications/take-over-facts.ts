/** Gathers engine and cluster state for an application that is still managed by Swarm or Compose. */

import type { InspectedProject } from '../../api/applications/compose-projects.ts';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Project } from '../../compose/read/project.ts';
import { refuseUnseenData, type TakeOverFacts, titleOf } from '../../compose/take-over/review.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { CellId } from '../../model/ids.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { unlessUnauthorized } from '../names/lookup.ts';
import type { Cli } from '../session/cli.ts';
import type { ApplyFlags, ApplyRequest, DeployHooks } from './apply.ts';
import type { Loaded } from './load.ts';
import { OldServices } from './old-services.ts';
import type { GroupMember } from './take-over-group.ts';

/** A short timeout for checks that `skep up` can do without. */
export const glanceMs = 3_000;
export const surveyDeadlineMs = 30_000;

/** A Compose project that is migrated through its host's agent. */
export interface HostedProject extends InspectedProject {
  readonly host: CellId;
}

export interface Move {
  readonly hosted?: HostedProject | undefined;
  /** All projects of a joint migration, including this one. */
  readonly together?: readonly string[] | undefined;
  /** Set while a joint migration is carried out. */
  readonly group?: GroupMember | undefined;
  readonly project: Project;
  readonly request: ApplyRequest & { readonly spec: ApplicationSpec };
  readonly fills: Loaded['fills'];
  readonly flags: ApplyFlags;
  readonly hooks: DeployHooks;
}

export function surveyOf({ client, signal }: Cli, { volumes }: ApplicationSpec) {
  const body = { volumes: volumes.flatMap(({ adopt, driver }) => (driver ? [] : (adopt ?? []))) };
  return client.call('surveyEngines', { body }, { signal, deadlineMs: surveyDeadlineMs });
}

export async function gatherTakeOverFacts(
  cli: Cli,
  { request, flags }: Move,
  found: Awaited<ReturnType<OldServices['look']>>,
) {
  const { spec, empty = [] } = request;
  const { rows: volumes } = await cli.client.call(
    'listVolumes',
    { query: { domain: spec.name } },
    { signal: cli.signal },
  );
  const view = await applicationIfAny(cli, spec.name);
  const since =
    view === undefined || view.state === 'down' ? cli.io.clock.now() : (view.history.at(-1)?.at ?? 0);
  const survey = await surveyOf(cli, spec);
  const { edge } = await cli.client.call('listRoutes', { query: {} }, { signal: cli.signal });
  const scene: TakeOverFacts = {
    edgeHosts: edge.hosts.map(({ cellId }) => cellId),
    ...found,
    spec,
    survey,
    volumes,
    empty,
    deletesData: flags.deleteData === true,
    since,
  };
  refuseUnseenData(scene);
  return {
    scene,
    deployed: view?.services
      .filter(({ image }) => image !== undefined || view.state === 'changing')
      .flatMap(({ name, sidecars = [] }) => [name, ...sidecars.map((one) => one.name)]),
    succeededAt: view?.history.find(({ outcome }) => outcome === 'done')?.at ?? -Infinity,
    hasWorked: view?.state !== 'down' && view?.history.some(({ outcome }) => outcome === 'done') === true,
  };
}

/** Returns undefined if this machine has no Docker, or it is slow to respond. */
export function glanceAtLocalEngine(
  cli: Cli,
  project: Project,
  spec: ApplicationSpec,
  deadlineMs = glanceMs,
) {
  const late = () => new SkepError('Timeout', 'the container engine is not responding');
  return withDeadline(cli.io.clock, deadlineMs, cli.signal, late, (signal) =>
    new OldServices({ ...cli, signal }, project, spec).look(),
  ).catch(() => undefined);
}

/** Warns if Docker still runs the application and --take-over was omitted. Does nothing on a machine without Docker. */
export async function warnOfOld(cli: Cli, move: Move): Promise<void> {
  const { spec } = move.request;
  const found = await glanceAtLocalEngine(cli, move.project, spec);
  const names = found?.own.filter(({ isUp }) => isUp).map(titleOf) ?? [];
  if (found === undefined || (names.length === 0 && found.elsewhere === undefined)) return;
  cli.warn(
    `Docker is still running ${names.join(', ') || `the stack ${spec.name}`}. Without --take-over, the existing containers would keep running alongside Skep's. A Skep service cannot start while an existing container is using its volume.`,
  );
  if (names.length > 0) await unlessUnauthorized(gatherTakeOverFacts(cli, move, found));
}
