/** The list of volumes, and the page of one with its older data and its backups. */

import type { RouteOutput } from '../../../api/endpoints.ts';
import { standbyCopyOf } from '../../../api/volumes/standby.ts';
import { jobText, progressText } from '../../../api/volumes/volume-copy-text.ts';
import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import { inUse, setName, setPlace, sizeText, volumeFacts } from '../../../api/volumes/volume-text.ts';
import { roughSpan } from '../../../base/core/words.ts';
import type { DataSet } from '../../../model/volume.ts';
import type { Backup } from '../../../model/volume-backup.ts';
import { jobLabels } from '../../../model/volume-job.ts';
import { type VolumeId, volumeIdOf, volumeText } from '../../../model/volume-use.ts';
import type { ActionId } from '../actions.ts';
import type { Command } from '../app/command-settings.ts';
import { withLocalTimes } from '../details/lines.ts';
import { refusalPage } from '../dialogs/ask-first.ts';
import { call, type Page, type PageContext, poll } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import {
  asks,
  brokenFirst,
  copies,
  type Keys,
  opens,
  type Row,
  type RowsContext,
  rowsPage,
} from '../rows-page.ts';
import { problemText } from '../subject.ts';
import { localColumn } from '../table-local.ts';
import type { TextLine } from '../text-line.ts';
import {
  backUpDialog,
  cancelDialog,
  moveDialog,
  refreshDialog,
  removeDialog,
  restoreDialog,
  standbyDialog,
  standbyOffDialog,
  takeoverDialog,
} from './volume-dialogs.ts';

const everyMs = 2_000;

const actions: readonly ActionId[] = [
  'takeOver',
  'cancelJob',
  'enter',
  'moveVolume',
  'standbyOn',
  'backUp',
  'restore',
  'refreshCopy',
  'owner',
  'standbyOff',
  'delete',
  'volumeMetrics',
];

const offersTakeover = ({ problems }: VolumeView): boolean => problems.some(({ canTakeOver }) => canTakeOver);

function keysOf(volume: VolumeView, pages: PageFactories, now: number): Keys {
  const { text, standby, backup, job, users, home, homeState } = volume;
  const homeless = home === undefined ? `${text} has no home, so Skep keeps no data of it` : undefined;
  const away = homeless ?? (homeState === 'away' ? `its home ${home} is away` : undefined);
  const noStandby = standby ? undefined : `${text} has no standby copy`;
  const refusal = inUse(volume, homeState === 'away');
  const lrps = users.filter(({ kind }) => kind === 'lrp').map(({ guid }) => guid);
  return {
    takeOver: offersTakeover(volume)
      ? asks(() => takeoverDialog(volume))
      : standbyCopyOf(volume)
        ? homeState === 'away'
          ? 'the cell with the standby copy is away too'
          : `a takeover is for a lost home, and ${home} is there. Move the volume instead`
        : `${text} has no standby copy`,
    cancelJob: job ? asks(() => cancelDialog(volume)) : `no job runs on ${text}`,
    moveVolume: away ?? asks(() => moveDialog(volume)),
    standbyOn: away ?? asks(() => standbyDialog(volume)),
    standbyOff: noStandby ?? asks(() => standbyOffDialog(volume)),
    refreshCopy: away ?? noStandby ?? asks(() => refreshDialog(volume)),
    // The real command runs in a pane, because it shows the password of a new repository.
    backUp:
      away ??
      (backup
        ? asks(() => backUpDialog(volume))
        : () => [{ do: 'prompt', text: `volume backup ${text} --to ` }]),
    restore: backup ? asks(() => restoreDialog(volume)) : `${text} has no backups`,
    owner:
      lrps.length === 0
        ? `no LRP mounts ${text}`
        : opens(() => pages.list({ kind: 'lrps', filter: `^(${lrps.join('|')})$` })),
    delete: asks(() =>
      refusal ? refusalPage(`Remove ${text}`, problemText(refusal)) : removeDialog(volume, now),
    ),
    volumeMetrics: opens(() => pages.metrics({ kind: 'volume', name: text })),
    copy: copies(text),
  };
}

/** Copies and backups have lines of their own, and report their failures as problems. */
function endsOf({ ended = {} }: VolumeView) {
  const nouns: Readonly<Record<string, string>> = jobLabels;
  return Object.entries(ended)
    .filter(([kind]) => kind !== 'copy' && kind !== 'backup')
    .map(([kind, end]) => ({ ...end, kind, noun: nouns[kind] ?? kind }))
    .sort((a, b) => b.at - a.at);
}

/** For so long, the row tells of a job that has failed. */
const failureShownMs = 3_600_000;

function factLines(volume: VolumeView, context: PageContext): TextLine[] {
  const { problems, hold, mountedBy } = volume;
  const facts = volumeFacts.map((fact) => ({ ...fact, text: (fact.long ?? fact.cell)(volume, context.now) }));
  const short = facts.filter(({ long }) => long === undefined).map(({ label, text }) => `${label}: ${text}`);
  const lines: TextLine[] = [
    ...problems.flatMap(({ severity, text, hint }): TextLine[] => [
      { text, role: severity === 'error' ? 'bad' : 'warn' },
      ...hint.split(/; (?=or )/).map((way) => ({ text: `  ${way}` })),
    ]),
    ...(hold ? [{ text: `Nothing that mounts it may run: ${hold.text}`, role: 'warn' as const }] : []),
    { text: [...short, `Mounted by: ${mountedBy.join(', ') || 'nothing'}`].join('   ') },
    ...facts.flatMap(({ long, label, text }) => (long && text ? [{ text: `${label}: ${text}` }] : [])),
    ...endsOf(volume)
      .slice(0, 1)
      .filter(({ kind }) => kind !== 'move')
      .map(
        ({ noun, outcome, at, text }): TextLine => ({
          text: `Last ${noun}: ${outcome} ${roughSpan(context.now - at)} ago: ${text}`,
          role: outcome === 'failed' ? 'warn' : 'text',
        }),
      ),
  ];
  return lines.map((line) => ({ ...line, text: withLocalTimes(line.text, context) }));
}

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

function rowOf(volume: VolumeView, pages: PageFactories, context: PageContext): Row {
  const { text, problems, job } = volume;
  const [problem] = problems.toSorted((a, b) => a.severity.localeCompare(b.severity));
  const cells = Object.fromEntries(volumeFacts.map(({ title, cell }) => [title, cell(volume, context.now)]));
  const doing = job && `${jobText(volume)}: ${progressText(job)}`;
  const copy = offersTakeover(volume) && `the copy can be taken over; it is ${cells['COPY']} old`;
  const [end] = endsOf(volume);
  const hasFailed = end?.outcome === 'failed' && context.now - end.at < failureShownMs;
  const warning = hasFailed ? `the ${end.noun} failed: ${end.text}` : problem?.text;
  const isBad = problem?.severity === 'error';
  const why = isBad ? copy || problem.text : [cells['USED BY'], doing ?? warning].filter(Boolean).join('; ');
  return {
    key: text,
    values: { ...cells, name: text, why: withLocalTimes(why, context) },
    severity: isBad ? 'bad' : warning ? 'warn' : undefined,
    details: () => factLines(volume, context),
    keys: { ...keysOf(volume, pages, context.now), enter: opens(() => volumePage(volume, pages)) },
  };
}

export const volumesPage = (filter: string, pages: PageFactories): Page =>
  rowsPage<RouteOutput<'listVolumes'>>(
    {
      kind: 'volumes',
      crumb: 'volumes',
      title: 'volumes',
      want: poll('volumes', 'listVolumes', { query: {} }, everyMs),
      newIn: 'volumes',
      actions,
      hintWords: { owner: 'LRPs' },
      detailRows: 6,
      content: ({ rows }, context) => ({
        columns,
        rows: rows.map((volume) => rowOf(volume, pages, context)).sort(brokenFirst),
        none: 'There is no volume. Skep makes one when an LRP mounts it: skep run db postgres:17 -v data:/var/lib/postgresql/data',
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
    restore: 'a standby copy becomes active only after a takeover',
  };
  return {
    key: set.id,
    values: { name, at: set.at, size: sizeText(set.bytes), what },
    keys: { ...(set.kind === 'standby' ? ofCopy : keys), copy: copies(name) },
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
    delete: 'only the rule of retention removes backups',
    copy: copies(id),
  },
});

/** Until the repository has answered, only the last backup is known. */
function backupsOf({ backup, homeState }: VolumeView, { more }: RowsContext) {
  const last = backup?.last ? [backup.last] : [];
  if (backup === undefined || homeState === 'away') return { backups: last };
  if (more === undefined) return { backups: last, note: 'reading the repository' };
  if ('error' in more)
    return { backups: last, note: `Older backups are not listed: ${problemText(more.error)}` };
  return { backups: (more.value as RouteOutput<'listVolumeBackups'>).rows };
}

export function volumePage({ domain, name }: VolumeId, pages: PageFactories): Page {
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
    actions: actions.filter((action) => action !== 'enter'),
    hintWords: { owner: 'LRPs' },
    detailRows: 0,
    content(volume, context) {
      const { backups, note } = backupsOf(volume, context);
      const what = `the active copy${volume.folder ? `, in ${volume.folder}` : ''}`;
      return {
        above: [...factLines(volume, context), ...(note ? [{ text: note, role: 'dim' as const }] : [])],
        columns: dataColumns,
        rows: [
          { key: text, values: { name: text, at: '', size: sizeText(volume.bytes), what } },
          ...volume.sets.toSorted((a, b) => b.at - a.at).map((set) => setRow(volume, set, context)),
          ...backups.map((backup) => backupRow(volume, backup)),
        ],
        none: '',
        keys: keysOf(volume, pages, context.now),
      };
    },
    command: `skep volume show ${text}`,
  });
}

export const volumesCommand: Command = {
  names: ['volumes', 'vol', 'pv', 'volume ls', 'volume show'],
  takes: '[VOLUME] [/filter]',
  help: 'Volumes with homes, copies and backups, or one of them',
  run: ({ words: [name], filter = '', pages }) => [
    {
      do: 'open',
      page: name === undefined ? volumesPage(filter, pages) : volumePage(volumeIdOf(name), pages),
    },
  ],
};
