/** Prints backups and restore points as one timeline. */

import { kindLabels, pointRow, type TimelineRow } from '../../api/backups/app-restore-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { applicationNameSchema } from '../../model/application.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatAge } from '../core/format.ts';
import type { Column } from '../core/table.ts';
import type { DataOwner } from '../names/data-owner.ts';
import { unlessNotFound } from '../names/find-application.ts';
import { type Cli, printListing } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { timeText } from '../session/local-times.ts';
import { listBackups } from '../volumes/backup.ts';
import { searchDeadlineMs } from '../volumes/backup-flags.ts';
import { parseVolume } from '../volumes/find.ts';

interface Timeline {
  readonly rows: readonly TimelineRow[];
  /** Why rows may be missing. */
  readonly unlisted: readonly string[];
}

const fetchTimeline = (cli: Cli, application: string | undefined): Promise<Timeline> =>
  whileServerResponds(cli, 'Listing backups', ({ signal }) =>
    cli.client.call(
      'listRestoreSources',
      { query: { application } },
      { signal, deadlineMs: searchDeadlineMs },
    ),
  );

async function volumeTimeline(cli: Cli, text: string): Promise<Timeline> {
  const { domain, name } = parseVolume(text);
  const list = await (applicationNameSchema.safeParse(domain).success
    ? unlessNotFound(cli.client.call('listRestorePoints', { params: { name: domain } }, cli))
    : undefined);
  const rows = (list?.points ?? []).flatMap((point) => {
    const volumes = point.volumes.filter((volume) => volume.name === name);
    return volumes.length === 0 ? [] : pointRow(domain, { ...point, volumes, lacks: [] });
  });
  const unlisted = (list?.silent ?? []).map(
    ({ cellId, why }) => `cannot list the restore points on ${cellId}: ${why}`,
  );

  try {
    for (const { id, at, bytes, isPartial } of (await listBackups(cli, text, {})).rows)
      rows.push({ kind: 'backup', id, at, bytes, problem: isPartial ? 'partial' : undefined });
  } catch (error) {
    if (rows.length === 0 || !(error instanceof SkepError) || cli.signal.aborted) throw error;
    if (error.code !== 'ResourceNotFound') unlisted.push(`cannot list backups: ${error.message}`);
  }
  return { rows: rows.sort((a, b) => b.at - a.at), unlisted };
}

function columnsOf(cli: Cli, owner: DataOwner | undefined): Column<TimelineRow>[] {
  const now = cli.io.clock.now();
  return [
    { title: 'ID', cell: ({ id }) => id },
    { title: 'TIME', cell: ({ at }) => timeText(cli, at) },
    { title: 'AGE', align: 'right', cell: ({ at }) => formatAge(at, now) },
    { title: 'KIND', cell: ({ kind }) => kindLabels[kind] },
    ...(owner ? [] : [{ title: 'OF', cell: ({ application = 'the cluster' }: TimelineRow) => application }]),
    { title: 'SIZE', align: 'right', cell: ({ bytes }) => (bytes === undefined ? '' : sizeText(bytes)) },
    { title: 'REVISION', wideOnly: true, align: 'right', cell: ({ revision }) => String(revision ?? '') },
    { title: 'HOST', wideOnly: true, cell: ({ host = '' }) => host },
    { title: 'VOLUMES', wideOnly: true, cell: ({ volumes = [] }) => volumes.join(',') },
    { title: 'PROBLEM', cell: ({ problem = '' }) => problem },
  ];
}

/** Lists the whole cluster if there is no `owner`. Returns the exit status and the rows. */
export async function printTimeline(cli: Cli, owner: DataOwner | undefined) {
  const { rows, unlisted } = await (owner?.kind === 'volume'
    ? volumeTimeline(cli, owner.name)
    : fetchTimeline(cli, owner?.name));
  await printListing(cli, {
    columns: columnsOf(cli, owner),
    rows,
    nameOf: ({ id }) => id,
    none:
      unlisted.length > 0
        ? 'Nothing to list.'
        : `${owner?.name ?? 'The cluster'} has no backups or restore points. To check the backup settings: skep backup show`,
  });
  for (const text of unlisted) cli.warn(`skep: ${text}`);
  return { rows, code: unlisted.length === 0 ? exitCodes.done : exitCodes.partial };
}
