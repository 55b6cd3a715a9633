/** The help page, row menu and page list. Enter runs the selected action on the previous page. */

import { someOf } from '../../../base/core/text.ts';
import { type ActionId, actions, scrollActions, tableActions } from '../actions/actions.ts';
import type { Command } from '../command.ts';
import { opens } from '../keys.ts';
import type { Content } from '../lists/list-spec.ts';
import { rowsPage } from '../lists/rows-page.ts';
import type { Does, Page, Row } from '../page.ts';
import { keyTitle } from '../screen/key.ts';
import { localColumn } from '../table.ts';
import { hintWord, type Offers } from './offers.ts';

export const actionGroups = ['this page', 'table', 'navigation', 'everywhere'] as const;
export type ActionGroup = (typeof actionGroups)[number];

/** The heading an action appears under in help and the docs. */
export function groupOf(action: ActionId): ActionGroup {
  if (scrollActions.includes(action)) return 'navigation';
  if (tableActions.includes(action)) return 'table';
  return actions[action].pages === undefined ? 'everywhere' : 'this page';
}

const columns = [
  localColumn('keys', 'KEYS', 1, [10, 22]),
  localColumn('help', 'DOES', 1, [48, 90]),
  localColumn('command', 'COMMAND', 2, [9, 14]),
  localColumn('group', 'WHERE', 3, [10, 10]),
];

const onPageBelow =
  (action: ActionId): Does =>
  () => [{ do: 'back' }, { do: 'action', action }];

function actionRow(id: ActionId, page: Page, { keysOf, obstacleOf }: Offers): Row {
  const { help, command } = actions[id];
  const obstacle = obstacleOf(id);
  return {
    key: id,
    values: {
      keys: keysOf(id).map(keyTitle).join(' '),
      name: id === 'shell' ? 'shell in a pane' : hintWord(page, id),
      help: obstacle ? `${help} (${obstacle})` : help,
      now: obstacle ?? help,
      command: command === undefined ? '' : `:${command}`,
      group: groupOf(id),
    },
    severity: obstacle ? 'idle' : undefined,
    keys: { enter: onPageBelow(id) },
  };
}

const pageList = {
  apps: 'Applications and their resources',
  problems: 'Problems by cause, with suggested fixes',
  volumes: 'Volumes, copies and backups',
  routes: 'Routes, traffic and certificates',
  schedules: 'Schedules and their runs',
  alerts: 'Alerts, channels and mute rules',
  secrets: 'Secrets and files',
  cells: 'Hosts and their load',
  lrps: 'Services and other long-running processes',
  instances: 'All instances',
  tasks: 'Tasks',
  services: 'Service names, addresses and ports',
  images: 'Images on each host',
  events: 'Events, newest first',
  updates: 'The update in progress',
  consoles: 'Open console sessions',
  forwards: 'Active port forwards',
  paths: 'Mesh network paths',
  brain: 'Servers, leader and settings',
  pulses: 'The cluster at a glance',
};

const pageRows = Object.entries(pageList).map(
  ([line, help]): Row => ({
    key: `:${line}`,
    values: { keys: `:${line}`, help, command: '', group: 'pages' },
    keys: { enter: () => [{ do: 'command', line }] },
  }),
);

const listOf = (crumb: string, title: string, content: Omit<Content, 'none'>): Page =>
  rowsPage({
    kind: 'help',
    crumb,
    title,
    command: 'skep --help',
    hintWords: { enter: 'choose' },
    content: () => ({ ...content, none: '' }),
  });

export function helpPage(page: Page, offers: Offers): Page {
  const ids = actionGroups.flatMap((group) => offers.ids.filter((id) => groupOf(id) === group));
  return listOf('help', `keys: ${page.title}`, {
    columns,
    rows: [...ids.map((id) => actionRow(id, page, offers)), ...pageRows],
  });
}

const menuColumns = [
  localColumn('name', 'ACTION', 1, [10, 20]),
  localColumn('keys', 'KEY', 1, [6, 12]),
  localColumn('now', 'DOES', 1, [20, 200]),
];

/** Lists available actions first. Action keys also work inside the menu. */
export function menuPage(page: Page, offers: Offers): Page | undefined {
  const ids = Object.keys(offers.row) as ActionId[];
  if (ids.length === 0 || page.kind === 'help') return undefined;
  const { resource, marked = [] } = page;
  const about =
    marked.length > 0
      ? someOf(
          marked.map(({ name }) => name),
          3,
        )
      : resource
        ? `${resource.kind} ${resource.name}`
        : 'the selected row';
  return listOf('menu', 'actions', {
    above: [{ text: `Actions for ${about}`, role: 'title' }],
    columns: menuColumns,
    rows: ids
      .map((id) => actionRow(id, page, offers))
      .sort((a, b) => Number(a.severity === 'idle') - Number(b.severity === 'idle')),
    keys: Object.fromEntries(ids.map((id) => [id, onPageBelow(id)])),
  });
}

export const pagesCommand: Command = {
  names: ['pages'],
  takes: '',
  help: 'List all pages',
  run: opens(() =>
    listOf('pages', 'pages', {
      columns: [localColumn('keys', 'PAGE', 1, [10, 12]), localColumn('help', 'SHOWS', 1, [20, 200])],
      rows: pageRows,
    }),
  ),
};
