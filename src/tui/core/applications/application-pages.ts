/** The list of applications, and the pages of one: its parts, its drawing and its history. */

import type {
  ApplicationRow,
  ApplicationServiceView,
  ApplicationView,
} from '../../../api/applications/application-shapes.ts';
import { stepWord } from '../../../api/applications/application-text.ts';
import type { RouteOutput } from '../../../api/endpoints.ts';
import { commitCell, followLines } from '../../../api/follow/follow-text.ts';
import { sidecarCounts } from '../../../api/lrps/sidecar-text.ts';
import { personOf } from '../../../api/status/event-text.ts';
import { instanceName } from '../../../model/instance-name.ts';
import { withSidecarName } from '../../../model/sidecar-use.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { Command } from '../app/command-settings.ts';
import { imageName } from '../columns-format.ts';
import { timeText, withLocalTimes } from '../details/lines.ts';
import { forwardKeys } from '../forwards/forward-pages.ts';
import { type Page, type PageContext, poll } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import {
  asks,
  brokenFirst,
  type Content,
  copies,
  type Keys,
  opens,
  type Row,
  type RowsContext,
  type RowsSpec,
  rowsPage,
} from '../rows-page.ts';
import { stateName } from '../subject.ts';
import { localColumn } from '../table-local.ts';
import type { TextLine } from '../text-line.ts';
import { volumePage } from '../volumes/volume-pages.ts';
import { downDialog, editApplicationDialog, revisionDialog } from './application-dialogs.ts';
import { drawing } from './drawing.ts';
import { instanceSeverity, mounterText, readyText, signOf, volumesOf } from './service-facts.ts';

const everyMs = 2_000;

const applicationKeys = (row: ApplicationRow, pages: PageFactories): Keys => ({
  editApp: asks(() => editApplicationDialog(row.name, pages)),
  drawApp: opens(() => drawingPage(row.name, pages)),
  history: opens(() => revisionsPage(row.name, pages)),
  appDown: row.state === 'down' ? `${row.name} is down already` : asks(() => downDialog(row)),
  copy: copies(row.name),
});

const gitLines = ({ follow }: ApplicationRow): TextLine[] =>
  (follow ? followLines(follow) : []).map(({ text, needsLook }) => ({
    text,
    role: needsLook ? 'warn' : 'text',
  }));

function headLines(row: ApplicationRow, context: PageContext): TextLine[] {
  const { name, state, revision, at, by, addresses } = row;
  const stands = {
    up: 'is up',
    changing: 'changes',
    failed: 'had a change that failed',
    stopping: 'goes down',
    down: 'is down',
  }[state];
  return [
    {
      text: `${name} ${stands}: revision ${revision}, by ${personOf(by)} ${timeText(at, context)}`,
      role: state === 'failed' ? 'warn' : 'strong',
    },
    ...gitLines(row),
    ...(addresses.length === 0 ? [] : [{ text: `reached at ${addresses.join(', ')}` }]),
  ];
}

function listColumns(isWide: boolean, commits: readonly string[]) {
  // A commit that waits or has failed matters more than the traffic.
  const priority = commits.some((text) => text.includes(' ')) ? 2 : 1;
  const traffic = [
    localColumn('addresses', 'ADDRESSES', priority, [9, isWide ? 60 : 22]),
    localColumn('rate', 'REQ/S', priority, [5, 6], 'count'),
    localColumn('errors', 'ERR/S', priority, [5, 6], 'count'),
  ];
  return [
    localColumn('name', 'APP', 1, [6, 40]),
    localColumn('ready', 'READY', 1, [5, 9], 'count'),
    localColumn('revision', 'REV', 3, [3, 5], 'count'),
    ...(commits.length > 0 ? [localColumn('commit', 'COMMIT', 1, [7, 36])] : []),
    ...traffic.map((column) => ({ ...column, givesWay: true as const })),
    localColumn('why', 'VERSIONS', 1, [10, 200]),
  ];
}

function listRow(row: ApplicationRow, pages: PageFactories, context: PageContext): Row {
  const { name, health, revision, addresses, traffic, versions, state } = row;
  const why = withLocalTimes(row.why, context);
  const unknown = addresses.length === 0 ? '' : null;
  const images = [...new Set(versions.map(({ image }) => imageName(image)))].join(' ');
  return {
    key: name,
    values: {
      name,
      ready: readyText(row),
      revision,
      commit: row.follow ? commitCell(row.follow) : '',
      addresses: addresses.join(' '),
      rate: traffic ? Math.ceil(traffic.rate) : unknown,
      errors: traffic ? Math.ceil(traffic.errorRate) : unknown,
      why: why || (state === 'down' ? 'down' : images),
    },
    severity: health === 'ok' && traffic?.errorRate ? 'warn' : signOf(row),
    details: () => [
      ...(health === 'bad' || health === 'warn' ? [{ text: why, role: health }] : []),
      ...headLines(row, context),
      { text: versions.map(({ service, image }) => `${service}=${imageName(image)}`).join('  ') },
    ],
    keys: {
      ...applicationKeys(row, pages),
      enter: opens(() => pages.application(name)),
      forward: `a forward goes to one service: open ${name} with Enter, and choose it`,
    },
  };
}

export const applicationsPage = (filter: string, pages: PageFactories): Page =>
  rowsPage<RouteOutput<'listApplications'>>(
    {
      kind: 'apps',
      crumb: 'apps',
      title: 'applications',
      want: poll('apps', 'listApplications', {}, everyMs),
      newIn: 'applications',
      actions: ['enter', 'editApp', 'drawApp', 'history', 'appDown', 'forward'],
      detailRows: 4,
      content: ({ rows }, context) => ({
        columns: listColumns(
          context.size.columns >= 132,
          rows.flatMap(({ follow }) => (follow ? commitCell(follow) : [])),
        ),
        rows: rows.map((row) => listRow(row, pages, context)).sort(brokenFirst),
        none: 'There is no application. To run a Compose file: skep up -f docker-compose.yml',
      }),
      command: 'skep apps',
    },
    filter,
  );

/** A page about one application. */
const pageAbout = (
  name: string,
  pages: PageFactories,
  spec: Omit<RowsSpec<ApplicationView>, 'kind' | 'want' | 'content'>,
  content: (view: ApplicationView, context: RowsContext) => Omit<Content, 'none'>,
): Page =>
  rowsPage<ApplicationView>({
    ...spec,
    kind: 'apps',
    want: poll('app', 'getApplication', { params: { name } }, everyMs),
    content: (view, context) => ({
      ...content(view, context),
      none: `${name} has no service now. Its history has the revisions that ran.`,
      keys: applicationKeys(view, pages),
    }),
  });

const serviceKeys = ({ guid }: ApplicationServiceView, pages: PageFactories): Keys => ({
  enter: opens(() => pages.list({ kind: 'instances', scope: { guid } })),
  logs: opens(() => pages.logs({ target: { lrp: guid }, tail: 200, previous: false })),
  why: opens(() => pages.why({ kind: 'lrp', guid })),
  ...forwardKeys({ kind: 'lrp', guid }),
  copy: copies(guid),
});

const partColumns = [
  localColumn('name', 'NAME', 1, [10, 60]),
  localColumn('ready', 'READY', 1, [5, 9], 'count'),
  localColumn('cell', 'CELL', 2, [6, 32]),
  localColumn('why', 'WHAT', 1, [20, 200]),
];

/** Enter on the service lists all. */
const instancesShown = 5;

function serviceRows(service: ApplicationServiceView, pages: PageFactories, context: PageContext): Row[] {
  const { name, guid, image = '', instances } = service;
  const why = withLocalTimes(service.why, context);
  const own = instances.map((instance): Row => {
    const { index, state, presence, cellId = '', routable } = instance;
    const word =
      presence !== 'ORDINARY' ? presence : state === 'RUNNING' && !routable ? 'NOT READY' : stateName(state);
    const subject = { kind: 'instance', guid, index } as const;
    const text = instanceName(guid, index);
    return {
      key: presence === 'ORDINARY' ? text : `${text}/${presence.toLowerCase()}`,
      values: { name: `  ${name}/${index}`, ready: '', cell: cellId, why: word },
      severity: instanceSeverity(instance),
      keys: {
        enter: opens(() => pages.instance(subject)),
        logs: opens(() => pages.logs({ target: { instance: text }, tail: 200, previous: false })),
        why: opens(() => pages.why(subject)),
        ...forwardKeys(subject),
        copy: copies(text),
      },
    };
  });
  const more = own.length - instancesShown;
  const keys = serviceKeys(service, pages);
  const details = (): TextLine[] => [{ text: `${guid} runs ${image || 'nothing'}${why && `: ${why}`}` }];
  return [
    {
      key: guid,
      values: { name, ready: readyText(service), cell: '', why: why || imageName(image) },
      severity: signOf(service),
      keys,
      details,
    },
    ...(service.sidecars ?? []).map((one) => sidecarRow(service, one, pages)),
    ...own.sort(brokenFirst).slice(0, instancesShown),
    ...(more > 0
      ? [{ key: `${guid}/`, values: { name: '  and more', ready: '', cell: '', why: '' }, keys }]
      : []),
  ];
}

function sidecarRow(
  service: ApplicationServiceView,
  { name, image, ended }: NonNullable<ApplicationServiceView['sidecars']>[number],
  pages: PageFactories,
): Row {
  const { guid } = service;
  const key = withSidecarName(guid, name);
  const counts = sidecarCounts(service, ended);
  return {
    key,
    values: { name: `  +${name}`, ready: readyText(counts), cell: '', why: counts.why || imageName(image) },
    severity: ended > 0 && counts.ready === 0 ? 'idle' : signOf(service),
    keys: {
      ...serviceKeys(service, pages),
      logs: opens(() => pages.logs({ target: { lrp: guid }, sidecar: name, tail: 200, previous: false })),
      copy: copies(key),
    },
    details: () => [{ text: `A sidecar of ${service.name} with ${image}. For a shell: ":shell ${key}"` }],
  };
}

function volumeRows(view: ApplicationView, pages: PageFactories): Row[] {
  return view.volumes.map(({ name, home = '' }) => {
    const id = { domain: view.name, name };
    const users = view.services.filter((one) => volumesOf(view, one).some((volume) => volume.name === name));
    const why = `mounted by ${users.map((one) => mounterText(one, name)).join(', ') || 'no service'}`;
    return {
      key: volumeText(id),
      values: { name: `volume ${name}`, ready: '', cell: home, why },
      keys: { enter: opens(() => volumePage(id, pages)), copy: copies(volumeText(id)) },
    };
  });
}

const stepsShown = 5;

/** The steps that have failed or are in progress, and then those that wait. */
function stepLines({ state, apply: { steps } }: ApplicationView, context: PageContext): TextLine[] {
  if (state === 'up' || state === 'down') return [];
  const open = (['failed', 'going', 'waiting', 'skipped'] as const).flatMap((one) =>
    steps.filter((step) => step.state === one),
  );
  const lines = open.slice(0, stepsShown).map((step): TextLine => {
    const text = `  ${step.name}: ${stepWord(step)}${step.text ? `, ${withLocalTimes(step.text, context)}` : ''}`;
    return { text, role: step.state === 'failed' ? 'bad' : 'text' };
  });
  return [{ text: `${steps.length - open.length} of ${steps.length} steps are done` }, ...lines];
}

const reasonsShown = 2;
/** What the sign, the name, READY and CELL take of a row, at least. */
const beforeReason = 30;

/** The end of a long reason is often what helps, and its row cuts that off. */
function reasonLines({ services }: ApplicationView, context: PageContext): TextLine[] {
  const longest = Math.max(0, ...services.map(({ name }) => name.length));
  return services
    .filter(
      ({ health, why }) => health === 'bad' && beforeReason + longest + why.length > context.size.columns,
    )
    .slice(0, reasonsShown)
    .map(({ name, why }) => ({ text: `${name}: ${withLocalTimes(why, context)}`, role: 'bad' }));
}

export const applicationPage = (name: string, pages: PageFactories): Page =>
  pageAbout(
    name,
    pages,
    {
      crumb: `app(${name})`,
      title: `application ${name}`,
      actions: ['enter', 'logs', 'editApp', 'drawApp', 'history', 'why', 'appDown', 'forward', 'forwards'],
      detailRows: 2,
      command: `skep apps ${name}`,
    },
    (view, context) => ({
      above: [...headLines(view, context), ...reasonLines(view, context), ...stepLines(view, context)],
      columns: partColumns,
      rows: [
        ...view.services
          .toSorted(
            (a, b) =>
              brokenFirst({ severity: a.health }, { severity: b.health }) || a.name.localeCompare(b.name),
          )
          .flatMap((service) => serviceRows(service, pages, context)),
        ...volumeRows(view, pages),
      ],
    }),
  );

const drawingPage = (name: string, pages: PageFactories): Page =>
  pageAbout(
    name,
    pages,
    {
      crumb: `drawing(${name})`,
      title: `drawing of ${name}`,
      noFilter: 'the lines would lose their ends',
      actions: ['enter', 'logs', 'why', 'editApp', 'history'],
      detailRows: 3,
      command: `skep apps ${name}`,
    },
    (view, context) => drawing(view, context, (service) => serviceKeys(service, pages)),
  );

const revisionColumns = [
  localColumn('number', 'REV', 1, [3, 5], 'count'),
  localColumn('at', 'AGE', 2, [4, 5], 'age'),
  localColumn('by', 'WHO', 3, [5, 20]),
  localColumn('state', 'STATE', 1, [7, 13]),
  localColumn('changes', 'CHANGES', 1, [10, 200]),
];

function revisionRows({ name, history, state, revision }: ApplicationView, pages: PageFactories): Row[] {
  return history.map((facts) => {
    const { number, at, by, message, from, outcome = 'being applied', text } = facts;
    const word =
      outcome !== 'done' ? outcome : number !== revision ? '' : state === 'up' ? 'runs now' : 'down';
    const changes = [message, from === undefined ? '' : `back to ${from}`, ...facts.changes].filter(Boolean);
    return {
      key: String(number),
      values: { number, at, by: personOf(by), state: word, changes: changes.join('; ') },
      severity: word === 'failed' ? 'bad' : word === 'runs now' ? 'ok' : undefined,
      details: () => [
        ...(text ? [{ text, role: 'bad' as const }] : []),
        ...changes.map((one) => ({ text: one })),
      ],
      keys: { rollback: asks(() => revisionDialog(name, facts, pages)) },
    };
  });
}

const revisionsPage = (name: string, pages: PageFactories): Page =>
  pageAbout(
    name,
    pages,
    {
      crumb: `revisions(${name})`,
      title: `history of ${name}`,
      actions: ['rollback'],
      hintWords: { rollback: 'back to this one' },
      detailRows: 6,
      command: `skep history --app ${name}`,
    },
    (view) => ({ above: gitLines(view), columns: revisionColumns, rows: revisionRows(view, pages) }),
  );

export const applicationsCommand: Command = {
  names: ['apps', 'applications'],
  takes: '[NAME] [/filter]',
  help: 'Applications with health, versions, addresses and requests, or one of them',
  run: ({ words: [name], filter = '', pages }) => [
    { do: 'open', page: name === undefined ? applicationsPage(filter, pages) : pages.application(name) },
  ],
};
