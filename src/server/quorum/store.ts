/** Handlers for this server's diagnostics, backups and store metrics. */

import type { BackupView, StoreMetrics } from '../../api/status/doctor-shapes.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { StoredBackup } from '../../store/backup-keeper.ts';
import { type ApiContext, currentState, type Handler } from '../context.ts';
import { readKeyring } from '../secrets/keyring.ts';
import { endDryRun } from '../write.ts';

const doctor: Handler<'doctor'> = (context, _input, { signal }) => context.doctor({ signal });

const listBackups: Handler<'listBackups'> = async (context) => {
  const backups = await context.backups.list();
  return { server: context.server, rows: backups.map(viewOf) };
};

const saveBackup: Handler<'saveBackup'> = async (context, _input, { signal }) => {
  const saved = await context.backups.save({ signal });
  if (saved.trailer?.counts['sealed'] === undefined) return viewOf(saved);
  const { passphrase } = await readKeyring(context, { signal });
  return { ...viewOf(saved), needsServerKey: passphrase === undefined };
};

const removeBackup: Handler<'removeBackup'> = async (context, { params }, call) => {
  if (call.isDryRun && !(await context.backups.list()).some(({ name }) => name === params.name))
    throw new SkepError('ResourceNotFound', `backup "${params.name}" not found`, {
      hint: 'to list the state files: skep backup ls --state-files',
    });
  endDryRun(call);
  await context.backups.remove(params.name);
  return {};
};

function viewOf({ name, path, bytes, header, trailer, problem }: StoredBackup): BackupView {
  const { at, revision, version } = header ?? {};
  return { name, path, bytes, at, revision, version, records: trailer?.records, problem };
}

const deadlineMs = 3_000;

export const storeMetrics: Handler<'storeFigures'> = async (context, _input, { signal }) => {
  const [{ own, problem }, members] = await Promise.all([
    ownMetrics(context, signal),
    sizes(context, signal),
  ]);
  return { server: context.server, ...(own === undefined ? {} : { own }), problem, members };
};

async function ownMetrics(
  { etcdFigures, clock }: ApiContext,
  signal: AbortSignal,
): Promise<Pick<StoreMetrics, 'own' | 'problem'>> {
  if (etcdFigures === undefined) return { problem: 'metrics are not available for an external etcd' };
  const late = (): SkepError =>
    new SkepError('Timeout', `its etcd member did not respond within ${deadlineMs / 1_000} s`);
  try {
    const metrics = await withDeadline(clock, deadlineMs, signal, late, (inner) =>
      etcdFigures({ signal: inner }),
    );
    const { version, dbBytes, dbBytesInUse, quotaBytes, fsyncP99Ms, commitP99Ms, alarms } = metrics;
    const latencies = {
      ...(fsyncP99Ms === undefined ? {} : { fsyncP99Ms }),
      ...(commitP99Ms === undefined ? {} : { commitP99Ms }),
    };
    const own = { version, dbBytes, dbBytesInUse, quotaBytes, ...latencies, alarms: [...alarms] };
    return { own, problem: metrics.unhealthy };
  } catch (error) {
    signal.throwIfAborted();
    return { problem: messageOf(error) };
  }
}

/** Returns each etcd member's database size, or nothing if none responds, which `skep status` already reports. */
async function sizes(context: ApiContext, signal: AbortSignal): Promise<StoreMetrics['members']> {
  const ask = context.memberStatuses;
  if (ask === undefined) return [];
  const late = (): SkepError => new SkepError('Timeout', 'the etcd members are not responding');
  const [state, statuses] = await Promise.all([
    currentState(context, signal),
    withDeadline(context.clock, deadlineMs, signal, late, (inner) => ask({ signal: inner })).catch(
      () => new Map(),
    ),
  ]);
  signal.throwIfAborted();
  return [...state.servers.values()]
    .flatMap(({ value: { server, memberId } }) => {
      const dbBytes = statuses.get(memberId)?.dbSizeBytes;
      return dbBytes === undefined ? [] : [{ server, dbBytes }];
    })
    .sort((a, b) => (a.server < b.server ? -1 : 1));
}

export const storeHandlers = { doctor, listBackups, saveBackup, removeBackup, storeFigures: storeMetrics };
