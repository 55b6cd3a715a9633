/** Asks a host for its disk usage, its busiest processes and its Compose projects. */

import { may } from '../../api/access.ts';
import type { HostDisks } from '../../api/cells/host-inspection.ts';
import { diskSummary, diskWarnPercent, usedPercent } from '../../api/cells/host-inspection.ts';
import type { CellId } from '../../model/ids.ts';
import { isHandedBack } from '../../model/migration.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { poolSummary } from '../../wording/volumes/storage-pool.ts';
import type { Asking } from '../ask-cell.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext, Handler } from '../context.ts';
import { currentState } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { summarizeConsumers } from './core/disk-consumers.ts';

const answerDeadlineMs = 7_000;
const processesDeadlineMs = 17_000;
/** How long the host waits for a scan. Clients poll for the result, but an alert is sent only once. */
const scanWaitMs = { client: 1_000, alert: 22_000 };

function requireInspectable(state: ClusterState, id: CellId): void {
  if (!state.cells.has(id)) throw noSuchCell(state, id);
}

async function readDisks(
  asking: Asking,
  state: ClusterState,
  id: CellId,
  waitMs: number,
  signal: AbortSignal,
): Promise<HostDisks> {
  requireInspectable(state, id);
  const answer = await askCell(asking, id, 'disks', { waitMs }, signal, waitMs + answerDeadlineMs);

  const volumes = [...state.volumes.all.values()].map(({ value }) => value);
  const fileSystems = answer.fileSystems.map((disk) => ({
    ...disk,
    consumers: summarizeConsumers(disk, volumes),
  }));
  const pool = poolSummary(id, state.cells.get(id)?.value.volumeDisk);
  return { ...answer, fileSystems, ...(pool && { pool }) };
}

const getHostDisks: Handler<'getHostDisks'> = async (context, { params }, { signal }) =>
  await readDisks(context, await currentState(context, signal), params.id, scanWaitMs.client, signal);

const listHostProcesses: Handler<'listHostProcesses'> = async (context, { params }, { caller, signal }) => {
  requireInspectable(await currentState(context, signal), params.id);

  // Hosts mask the secrets that Skep manages, but command lines can contain other credentials.
  const withCommands = caller !== undefined && may(caller, 'change') && may(caller, 'console');
  return await askCell(context, params.id, 'processes', { withCommands }, signal, processesDeadlineMs);
};

const listComposeProjects: Handler<'listComposeProjects'> = async (
  context,
  { params: { id } },
  { signal },
) => {
  const state = await currentState(context, signal);
  requireInspectable(state, id);

  // A migrated project leaves its containers behind for a hand-back. They matter only if they run again.
  const migrated = [...state.migrations.values()].flatMap(({ value }) =>
    value.host === id && value.deployed && !isHandedBack(value) ? value.project : [],
  );
  const projects = await askCell(context, id, 'composeProjects', {}, signal, answerDeadlineMs);
  return { rows: projects.filter(({ name, running }) => running > 0 || !migrated.includes(name)) };
};

export const inspectionHandlers = { listComposeProjects, getHostDisks, listHostProcesses };

/** Sentences for a disk alert that name the largest consumers. Empty for other alerts, or if the host does not respond. */
export async function diskAlertDetails(
  context: Asking & Pick<ApiContext, 'replica'>,
  { code, subject = '' }: { readonly code: string; readonly subject?: string | undefined },
  signal: AbortSignal,
): Promise<string[]> {
  if (!['disk.usage', 'disk.filling', 'disk.full', 'pool.low', 'pool.disk-low'].includes(code)) return [];
  const id = subject.split(':')[0] as CellId;
  const disks = await readDisks(context, context.replica.state, id, scanWaitMs.alert, signal).catch(
    () => undefined,
  );

  return (disks?.fileSystems ?? [])
    .filter((disk, rank) => rank === 0 || (rank < 3 && usedPercent(disk) >= diskWarnPercent))
    .map(diskSummary);
}
