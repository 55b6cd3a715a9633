/** The volume list, and the page for one volume with its old copies and backups. */

import type { RouteOutput } from '../../../api/endpoints.ts';
import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import type { DataSet } from '../../../model/volume.ts';
import type { Backup } from '../../../model/volume-backup.ts';
import { type VolumeId, volumeIdOf, volumeText } from '../../../model/volume-use.ts';
import { standbyCopyOf } from '../../../rules/standby.ts';
import { endedJobs } from '../../../wording/descriptions/volume.ts';
import { isRoutineSync, jobText, progressText } from '../../../wording/volumes/volume-copy-text.ts';
import { setName, setPlace, sizeText, volumeFacts } from '../../../wording/volumes/volume-text.ts';
import { problemText } from '../actions/subject.ts';
import { withLocalTimes } from '../answer-lines.ts';
import type { Command } from '../command.ts';
import { asks, copies, opens, prompts } from '../keys.ts';
import type { RowsContext } from '../lists/list-spec.ts';
import { brokenFirst } from '../lists/local-rows.ts';
import { rowsPage } from '../lists/rows-page.ts';
import { call, type Keys, type Page, type PageContext, poll, type Row } from '../page.ts';
import { volumeResource } from '../resource.ts';
import { localColumn } from '../table.ts';
import { filesPage } from './files-page.ts';
import { removeDialog, standbyOffDialog } from './remove-dialogs.ts';
import { restoreDialog } from './volume-dialogs.ts';
import { offersTakeover, volumeDetails } from './volume-lines.ts';

const everyMs = 2_000;
export const volumesWant = poll('volumes', 'listVolumes', { query: {} }, everyMs);

/** How long a failed job is shown in the row. */
const failureShownMs = 3_600_000;

const figure = (title: string, priority: number, most = 6) => ({
  ...localColumn(title, title, priority, [4, most], 'count'),
  givesWay: true as const,
});

const columns = [
  localColumn('name', 'VOLUME', 1, [8, 60]),
  localColumn('HOME', 'HOME', 1, [6, 32]),
  figure('SIZE', 1),
  figure('FREE', 2),
  figure('COPY', 1),
  figure('BACKUP', 1, 12),
  localColumn('why', 'USED BY', 1, [10, 200]),
];

export function volumeRow(volume: VolumeView, context: PageContext): Row {
  const { text, problems, job } = volume;
  const [problem] = problems.toSorted((a, b) => a.severity.localeCompare(b.severity));
  const cells = Object.fromEntries(volumeFacts.map(({ title, cell }) => [title, cell(volume, context.now)]));
  const doing = job && !isRoutineSync(volume) ? `${jobText(volume)}: ${progressText(job)}` : undefined;
  const copy = offersTakeover(volume) && `can fail over (copy ${cells['COPY']} old)`;
  const [end] = endedJobs(volume);
  const hasFailed = end?.outcome === 'failed' && context.now - end.at < failureShownMs;
  const warning = hasFailed ? `the ${end.noun} failed: ${end.text}` : problem?.text;
  const isBad = problem?.severity === 'error';
  const why = isBad ? copy || problem.text : [cells['USED BY'], doing ?? warning].filter(Boolean).join('; ');

  return {
    key: text,
    values: { ...cells, name: text, why: withLocalTimes(why, context) },
    severity: isBad ? 'bad' : warning ? 'warn' : undefined,
    details: () => volumeDetails(volume, context),
    resource: volumeResource(volume),
    order: {
      SIZE: volume.bytes,
      FREE: volume.freeBytes,
      COPY: standbyCopyOf(volume)?.at,
      BACKUP: volume.backup?.last?.at,
    },
  };
}

export const volumesPage = (filter: string): Page =>
  rowsPage<RouteOutput<'listVolumes'>>(
    {
      kind: 'volumes',
      crumb: 'volumes',
      title: 'volumes',
      want: volumesWant,
      pane: { rows: 6 },
      content: ({ rows }, context) => ({
        columns,
        rows: rows.map((volume) => volumeRow(volume, context)).sort(brokenFirst),
        none: 'No volumes. A volume is created when a service mounts it: skep run db postgres:17 -v data:/var/lib/postgresql/data',
      }),
      command: 'skep volumes',
    },
    filter,
  );

const dataColumns = [
  localColumn('name', 'DATA', 1, [8, 60]),
  localColumn('at', 'AGE', 1, [4, 5], 'age'),
  localColumn('size', 'SIZE', 2, [4, 6], 'count'),
  localColumn('what', 'WHAT', 1, [20, 200]),
];

function setRow(volume: VolumeView, set: DataSet, context: PageContext): Row {
  const name = setName(volume, set);
  const what = setPlace(set);
  const keys: Keys = {
    restore: () => [{ do: 'command', line: `volume use ${volume.text} ${set.id}` }],
    delete: asks(() => removeDialog(volume, context.now, set)),
  };
  const ofCopy: Keys = {
    delete: asks(() => standbyOffDialog(volume)),
    restore: prompts(`volume restore ${volume.text}@standby --as ${volume.text}-restored`),
  };

  return {
    key: set.id,
    values: { name, at: set.at, size: sizeText(set.damage ? undefined : set.bytes), what },
    keys: {
      ...(set.kind === 'standby' ? ofCopy : keys),
      copy: copies(name),
      enter: opens(() => filesPage(volume, set.id)),
    },
  };
}

const backupRow = (volume: VolumeView, { id, at, bytes, writers }: Backup): Row => ({
  key: id,
  values: {
    name: id,
    at,
    size: sizeText(bytes),
    what: ['backup', ...writers.map(({ image }) => image)].join(', '),
  },
  keys: {
    restore: asks(() => restoreDialog(volume, id)),
    delete: 'backups are only removed by the retention policy',
    copy: copies(id),
    enter: opens(() => filesPage(volume, id)),
  },
});

/** Only the latest backup is known until the repository has been read. */
function backupsOf({ backup, homeState }: VolumeView, { more }: RowsContext) {
  const last = backup?.last ? [backup.last] : [];
  if (backup === undefined || homeState === 'away') return { backups: last };
  if (more === undefined) return { backups: last, note: 'reading the repository' };
  if ('error' in more)
    return { backups: last, note: `Older backups are not listed: ${problemText(more.error)}` };
  return { backups: (more.value as RouteOutput<'listVolumeBackups'>).rows };
}

export function volumePage({ domain, name }: VolumeId): Page {
  const params = { domain, name };
  const text = volumeText(params);
  return rowsPage<VolumeView>({
    kind: 'volumes',
    crumb: `volume(${text})`,
    title: `volume ${text}`,
    want: poll('volume', 'getVolume', { params }, everyMs),
    more: ({ backup, homeState }) =>
      backup && homeState !== 'away'
        ? call(`backups ${backup.target} ${backup.last?.id}`, 'listVolumeBackups', { params, body: {} })
        : undefined,

    content(volume, context) {
      const { backups, note } = backupsOf(volume, context);
      const what = `the active copy${volume.folder ? `, in ${volume.folder}` : ''}`;
      return {
        above: [...volumeDetails(volume, context), ...(note ? [{ text: note, role: 'dim' as const }] : [])],
        columns: dataColumns,
        rows: [
          { key: text, values: { name: text, at: '', size: sizeText(volume.bytes), what } },
          ...volume.sets.toSorted((a, b) => b.at - a.at).map((set) => setRow(volume, set, context)),
          ...backups.map((backup) => backupRow(volume, backup)),
        ],
        none: '',
        resource: volumeResource(volume),
        keys: { enter: `already viewing ${text}` },
      };
    },
    command: `skep volume show ${text}`,
  });
}

export const volumesCommand: Command = {
  names: ['volumes', 'vol', 'pv', 'volume ls', 'volume show'],
  takes: '[VOLUME] [/filter]',
  help: 'List volumes with their copies and backups, or show one volume',
  run: ({ words: [name], filter = '' }) => [
    {
      do: 'open',
      page: name === undefined ? volumesPage(filter) : volumePage(volumeIdOf(name)),
    },
  ],
};
