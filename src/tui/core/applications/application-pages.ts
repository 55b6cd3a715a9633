/** The application tree and each application's pages: resources, diagram and history. */

import type { ApplicationView } from '../../../api/applications/application-shapes.ts';
import type { RouteOutput } from '../../../api/endpoints.ts';
import { personOf } from '../../../wording/status/event-text.ts';
import type { Command } from '../command.ts';
import { asks } from '../keys.ts';
import type { Content, RowsContext } from '../lists/list-spec.ts';
import { type RowsSpec, rowsPage } from '../lists/rows-page.ts';
import { type Page, poll, type Row } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { applicationResource } from '../resource.ts';
import { localColumn } from '../table.ts';
import { revisionDialog } from './application-dialogs.ts';
import { gitLines, headLines, reasonLines, stepLines } from './application-lines.ts';
import { drawing } from './drawing.ts';
import { applicationTree, clusterTree, partWants, treeColumns } from './tree-rows.ts';

const everyMs = 2_000;

/** At `sideFrom` columns or more, hosts and requests appear beside the tree. */
const pane = { rows: 7, sideFrom: 150 };

export const applicationsPage = (filter: string): Page =>
  rowsPage<RouteOutput<'listApplications'>>(
    {
      kind: 'apps',
      crumb: 'apps',
      title: 'applications',
      want: poll('apps', 'listApplications', {}, everyMs),
      others: (facts) => partWants(facts),
      pane,
      content: ({ rows }, context) => ({
        columns: treeColumns(context),
        rows: clusterTree(rows, context),
        none: 'No applications. To deploy a Compose file: skep up -f docker-compose.yml',
      }),
      command: 'skep apps',
    },
    filter,
  );

/** Creates a detail page for one application. */
const pageAbout = (
  name: string,
  spec: Omit<RowsSpec<ApplicationView>, 'kind' | 'want' | 'content'>,
  content: (view: ApplicationView, context: RowsContext) => Omit<Content, 'none'>,
): Page =>
  rowsPage<ApplicationView>({
    ...spec,
    kind: 'apps',
    want: poll('app', 'getApplication', { params: { name } }, everyMs),
    content: (view, context) => ({
      ...content(view, context),
      none: `${name} has no services. See its history for earlier revisions.`,
      resource: applicationResource(view),
    }),
  });

export const applicationPage = (name: string): Page =>
  pageAbout(
    name,
    {
      crumb: `app(${name})`,
      title: `application ${name}`,
      others: (facts) => partWants(facts, name),
      pane: { ...pane, rows: 5 },
      command: `skep apps ${name}`,
    },
    (view, context) => ({
      above: [...headLines(view, context), ...reasonLines(view, context), ...stepLines(view, context)],
      columns: treeColumns(context),
      rows: applicationTree(view, context),
    }),
  );

export const drawingPage = (name: string): Page =>
  pageAbout(
    name,
    {
      crumb: `drawing(${name})`,
      title: `diagram of ${name}`,
      isDrawing: true,
      noFilter: 'the diagram cannot be filtered',
      pane: { rows: 3 },
      command: `skep apps ${name}`,
    },
    drawing,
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
    const { number, at, by, message, from, outcome = 'deploying', text } = facts;
    const word =
      outcome !== 'done' ? outcome : number !== revision ? '' : state === 'up' ? 'current' : 'down';
    const changes = [message, from === undefined ? '' : `rollback to ${from}`, ...facts.changes].filter(
      Boolean,
    );
    return {
      key: String(number),
      values: { number, at, by: personOf(by), state: word, changes: changes.join('; ') },
      severity: word === 'failed' ? 'bad' : word === 'current' ? 'ok' : undefined,
      details: () => [
        ...(text ? [{ text, role: 'bad' as const }] : []),
        ...changes.map((one) => ({ text: one })),
      ],
      keys: { rollback: asks(() => revisionDialog(name, facts, pages)) },
    };
  });
}

export const revisionsPage = (name: string, pages: PageFactories): Page =>
  pageAbout(
    name,
    {
      crumb: `revisions(${name})`,
      title: `history of ${name}`,
      hintWords: { rollback: 'roll back' },
      pane: { rows: 6 },
      command: `skep history --app ${name}`,
    },
    (view) => ({ above: gitLines(view), columns: revisionColumns, rows: revisionRows(view, pages) }),
  );

export const applicationsCommand: Command = {
  names: ['apps', 'applications', 'app ls', 'app show'],
  takes: '[NAME] [/filter]',
  help: 'List applications and their resources, or show one application',
  run: ({ words: [name], filter = '', pages }) => [
    { do: 'open', page: name === undefined ? applicationsPage(filter) : pages.application(name) },
  ],
};
