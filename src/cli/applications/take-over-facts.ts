/** Gathers engine and cluster state for an application that is still managed by Swarm or Compose. */

import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Project } from '../../compose/read/project.ts';
import { refuseUnseenData, type TakeOverFacts, titleOf } from '../../compose/take-over/review.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { Cli } from '../cli.ts';
import { ifAllowed } from '../lookup.ts';
import type { ApplyFlags, ApplyRequest, DeployHooks } from './apply.ts';
import { applicationIfAny } from './find.ts';
import type { Loaded } from './load.ts';
import { OldServices } from './old-services.ts';

/** A short timeout, because `skep up` may not need the local engine at all. */
const glanceMs = 3_000;
export const surveyDeadlineMs = 30_000;

export interface Move {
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
    hasWorked: view?.state !== 'down' && view?.history.some(({ outcome }) => outcome === 'done') === true,
  };
}

/** Warns if Docker still runs the application and --take-over was omitted. Does nothing on a machine without Docker. */
export async function warnOfOld(cli: Cli, move: Move): Promise<void> {
  const { spec } = move.request;
  const late = () => new SkepError('Timeout', 'the container engine is not responding');
  const found = await withDeadline(cli.io.clock, glanceMs, cli.signal, late, (signal) =>
    new OldServices({ ...cli, signal }, move.project, spec).look(),
  ).catch(() => undefined);
  const names = found?.own.filter(({ isUp }) => isUp).map(titleOf) ?? [];
  if (found === undefined || (names.length === 0 && found.elsewhere === undefined)) return;
  cli.warn(
    `Docker is still running ${names.join(', ') || `the stack ${spec.name}`}. Without --take-over, the existing containers would keep running alongside Skep's. A Skep service cannot start while an existing container is using its volume.`,
  );
  if (names.length > 0) await ifAllowed(gatherTakeOverFacts(cli, move, found));
}
