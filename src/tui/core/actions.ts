/**
 * Everything that an operator can do in the terminal UI, with its default keys and its help text. Hints, the help page,
 * completion, docs/reference/terminal-ui.md and the check of keys.yaml come from this table. A key has one meaning
 * everywhere: keymap.test.ts lists the actions that may share one.
 */

import type { Action } from './action.ts';
import { change } from './action.ts';
import { alertActions } from './alerts/alert-actions.ts';
import { applicationActions } from './applications/application-actions.ts';
import { forwardActions } from './forwards/forward-actions.ts';
import { logActions } from './log-actions.ts';
import { metricActions } from './metrics/metric-actions.ts';
import { ofRows, scrolled, tables, texts, views } from './page-groups.ts';
import { menuActions } from './resources/menu-actions.ts';
import { routeActions } from './routes/route-actions.ts';
import { scheduleActions } from './schedules/schedule-actions.ts';
import { secretActions } from './secrets/secret-actions.ts';
import { paneActions } from './split/pane-actions.ts';
import { updateActions } from './updates/update-actions.ts';
import { volumeActions } from './volumes/volume-actions.ts';

const table = {
  // Global.
  command: { hint: 'command', help: 'Enter a command; Tab to complete', keys: [':'] },
  filter: {
    hint: 'filter',
    help: 'Filter rows: regular expression, !inverse, -f fuzzy, -l label=value, column:value',
    keys: ['/'],
  },
  help: {
    hint: 'help',
    help: 'List all keys and pages; Enter runs the selection',
    keys: ['?'],
    command: 'help',
  },
  menu: {
    hint: 'actions',
    help: 'Open the action menu for the selected row',
    keys: ['.'],
    command: 'menu',
  },
  problems: { hint: 'problems', help: 'Show problems by cause, with suggested fixes', keys: ['!'] },
  setTime: {
    hint: 'time',
    help: 'View logs, charts and diagnostics from an earlier time',
    keys: ['@'],
  },
  escape: { hint: 'back', help: 'Clear the filter or marked rows, then go back', keys: ['escape'] },
  back: { hint: 'back', help: 'Go back', keys: ['q'] },
  historyBack: { hint: 'history back', help: 'Go back in the page history', keys: ['['] },
  historyForward: { hint: 'history forward', help: 'Go forward in the page history', keys: [']'] },
  lastPage: { hint: 'last page', help: 'Switch between this page and the previous one', keys: ['-'] },
  quit: { hint: 'quit', help: 'Quit; consoles stay open for ten minutes', keys: ['ctrl-c'], command: 'quit' },
  suspend: {
    hint: 'suspend',
    help: 'Suspend the UI; resume it with fg',
    keys: [],
    command: 'suspend',
  },
  refresh: {
    hint: 'refresh',
    help: 'Reload all data from the server',
    keys: ['ctrl-r'],
    command: 'refresh',
  },
  redraw: { hint: 'redraw', help: 'Redraw the screen', keys: ['ctrl-l'], command: 'redraw' },
  times: { hint: 'times', help: 'Show times as age, local time or UTC', keys: ['T'], command: 'times' },
  readOnly: { hint: 'read-only', help: 'Toggle read-only mode', keys: [], command: 'ro' },
  mouse: {
    hint: 'mouse',
    help: 'Toggle mouse support; hold Shift to select text',
    keys: [],
    command: 'mouse',
  },
  showCommand: {
    hint: 'as command',
    help: 'Show and copy the equivalent skep command',
    keys: ['ctrl-o'],
    command: 'cli',
  },
  save: { hint: 'save', help: 'Save this page to a file', keys: ['ctrl-s'], command: 'save' },
  messages: {
    hint: 'messages',
    help: 'Show earlier messages and errors',
    keys: [],
    command: 'messages',
  },
  panes: {
    hint: 'consoles',
    help: 'Switch to or from the console panes',
    keys: ['ctrl-]'],
    command: 'panes',
  },
  openHome: { hint: 'first page', help: 'Go to applications, or to services if there are none', keys: ['1'] },
  openCells: { hint: 'cells', help: 'Go to hosts', keys: ['2'] },
  openTasks: { hint: 'tasks', help: 'Go to tasks', keys: ['3'] },
  openEvents: { hint: 'events', help: 'Go to events', keys: ['4'] },
  openLrps: { hint: 'LRPs', help: 'Go to services', keys: ['5'] },
  openVolumes: { hint: 'volumes', help: 'Go to volumes', keys: ['6'] },
  openRoutes: { hint: 'routes', help: 'Go to routes', keys: ['7'] },
  openPages: { hint: 'more', help: 'List all pages', keys: ['0'] },

  // Navigation.
  up: { hint: 'up', help: 'Move up one row', keys: ['up', 'k'], pages: scrolled },
  down: { hint: 'down', help: 'Move down one row', keys: ['down', 'j'], pages: scrolled },
  left: { hint: 'left', help: 'Scroll left, or collapse a branch', keys: ['left', 'h'], pages: scrolled },
  right: { hint: 'right', help: 'Scroll right, or expand a branch', keys: ['right'], pages: scrolled },
  pageUp: { hint: 'page up', help: 'Scroll up one screen', keys: ['pageup', 'ctrl-b'], pages: scrolled },
  pageDown: {
    hint: 'page down',
    help: 'Scroll down one screen',
    keys: ['pagedown', 'ctrl-f'],
    pages: scrolled,
  },
  top: { hint: 'top', help: 'Go to the first row', keys: ['g', 'home'], pages: scrolled },
  bottom: {
    hint: 'bottom',
    help: 'Go to the last row; in logs, resume following',
    keys: ['G', 'end'],
    pages: scrolled,
  },

  // Table actions.
  enter: { hint: 'open', help: 'Open the selected row', keys: ['enter'], pages: scrolled },
  mark: { hint: 'mark', help: 'Mark the row and move to the next', keys: ['space'], pages: tables },
  fold: { hint: 'fold', help: 'Collapse or expand the branch', keys: ['|'], pages: ['tree'] },
  markRange: {
    hint: 'mark range',
    help: 'Mark all rows from the last marked row to the cursor',
    keys: ['V', 'ctrl-space'],
    pages: tables,
  },
  clearMarks: { hint: 'clear marks', help: 'Unmark all rows', keys: ['U', 'ctrl-\\'], pages: tables },
  sortLeft: {
    hint: 'sort column left',
    help: 'Sort by the column to the left',
    keys: ['<', 'shift-left'],
    pages: tables,
  },
  sortRight: {
    hint: 'sort column right',
    help: 'Sort by the column to the right',
    keys: ['>', 'shift-right'],
    pages: tables,
  },
  sortReverse: { hint: 'reverse', help: 'Reverse the order', keys: ['O'], pages: tables },
  sortName: { hint: 'by name', help: 'Sort by name', keys: ['ctrl-n'], pages: tables },
  sortAge: { hint: 'by age', help: 'Sort by age', keys: ['A'], pages: tables },
  sortState: {
    hint: 'problems first',
    help: 'Sort by problems, then by name (default)',
    keys: ['P'],
    pages: tables,
  },
  sortCpu: { hint: 'by CPU', help: 'Sort by CPU, highest first', keys: ['C'], pages: tables },
  sortMemory: {
    hint: 'by memory',
    help: 'Sort by memory, highest first',
    keys: ['M'],
    pages: tables,
  },
  faults: {
    hint: 'faults',
    help: 'Show only rows with a problem',
    keys: ['ctrl-z'],
    pages: tables,
    command: 'faults',
  },
  wide: {
    hint: 'wide',
    help: 'Show all columns; scroll with Left and Right',
    keys: ['ctrl-w'],
    pages: tables,
    command: 'wide',
  },
  columns: {
    hint: 'columns',
    help: 'Choose which columns are shown',
    keys: ['L'],
    pages: views,
    command: 'columns',
  },
  ...paneActions,
  copy: {
    hint: 'copy name',
    help: 'Copy the name to the clipboard',
    keys: ['Y'],
    pages: ofRows,
  },
  copyCell: {
    hint: 'copy host name',
    help: 'Copy the host name to the clipboard',
    keys: ['Y'],
    pages: ofRows,
  },

  // Actions on the selected object.
  describe: { hint: 'describe', help: 'Show details', keys: ['d'], pages: ofRows },
  raw: {
    hint: 'yaml',
    help: 'View as YAML; press again for JSON',
    keys: ['y'],
    pages: ofRows,
  },
  events: {
    hint: 'events',
    help: 'Show its events',
    keys: ['v'],
    pages: ofRows,
  },
  why: {
    hint: 'why',
    help: "Explain the selected event, or the selected resource's state",
    keys: ['W'],
    pages: ofRows,
  },
  tree: {
    hint: 'tree',
    help: 'Show services, instances and hosts as a tree',
    keys: ['x'],
    pages: ofRows,
    command: 'tree',
  },
  owner: {
    hint: 'owner',
    help: "Go to the selected row's service",
    keys: ['J'],
    pages: ofRows,
  },
  cellOf: {
    hint: 'host',
    help: 'Show the host, with its disks, processes and instances',
    keys: ['o'],
    pages: ofRows,
  },
  routes: { hint: 'routes', help: 'Show its routes', keys: ['I'], pages: ofRows },
  logs: {
    hint: 'logs',
    help: 'Show logs from all instances of the selection',
    keys: ['l'],
    pages: ofRows,
  },
  previousLogs: {
    hint: 'previous logs',
    help: 'Show logs from the crashed container',
    keys: ['p'],
    pages: ofRows,
  },

  // Changes and consoles.
  shell: {
    hint: 'shell in a pane',
    help: 'Open a shell in a pane',
    keys: ['$'],
    pages: ofRows,
    changes: true,
    right: 'console',
  },
  shellFull: {
    hint: 'shell',
    help: 'Open a full-screen shell, or one per marked row',
    keys: ['S'],
    pages: ofRows,
    changes: true,
    right: 'console',
  },
  hostShell: {
    hint: 'host shell in a pane',
    help: 'Open a shell on the host, if enabled',
    keys: ['$'],
    pages: ofRows,
    changes: true,
    right: 'console',
  },
  attach: {
    hint: 'attach',
    help: "Watch the main process or another user's console",
    keys: ['a'],
    pages: ofRows,
    right: 'console',
  },
  scale: {
    hint: 'scale',
    help: 'Change the number of instances; shows the plan first',
    keys: ['s'],
    pages: ofRows,
    changes: true,
  },
  restart: {
    hint: 'restart',
    help: 'Replace instances one at a time',
    keys: ['r'],
    pages: ofRows,
    changes: true,
  },
  stop: {
    hint: 'stop',
    help: 'Stop all instances and keep the configuration',
    keys: ['z'],
    pages: ofRows,
    changes: true,
  },
  edit: {
    hint: 'edit',
    help: 'Edit the configuration; shows the plan first',
    keys: ['e'],
    pages: ofRows,
    changes: true,
  },
  ...forwardActions,
  ...updateActions,
  ...secretActions,
  ...scheduleActions,
  ...routeActions,
  ...volumeActions,
  ...alertActions,
  ...metricActions,
  ...applicationActions,
  ...menuActions,
  delete: {
    hint: 'remove',
    help: 'Remove the selection after confirmation',
    keys: ['ctrl-d'],
    pages: ofRows,
    changes: true,
  },
  drain: {
    hint: 'drain',
    help: 'Move all workloads off the host; shows the plan first',
    keys: ['D'],
    pages: ofRows,
    changes: true,
  },
  cordon: {
    hint: 'cordon',
    help: 'Mark the host as unschedulable',
    keys: ['c'],
    pages: ofRows,
    changes: true,
  },
  uncordon: {
    hint: 'uncordon',
    help: 'Make the host schedulable again; also cancels a drain',
    keys: ['u'],
    pages: ofRows,
    changes: true,
  },
  cleanUp: change(['X'], 'clean up', 'On the host page, free up disk space; shows the plan first'),
  drainProgress: {
    hint: 'drain progress',
    help: 'Show drain progress',
    keys: ['R'],
    pages: ofRows,
  },

  // Actions for text and log pages.
  nextMatch: { hint: 'next', help: 'Next match', keys: ['n'], pages: texts },
  previousMatch: { hint: 'previous', help: 'Previous match', keys: ['N'], pages: texts },
  highlight: {
    hint: 'filter/highlight',
    help: 'Switch between filtering and highlighting matches',
    keys: ['tab'],
    pages: texts,
  },
  wrap: { hint: 'wrap', help: 'Toggle line wrapping', keys: ['w'], pages: texts },
  follow: {
    hint: 'follow',
    help: 'Pause or resume following logs; no lines are lost',
    keys: ['Z'],
    pages: ['logs'],
  },
  ...logActions,
} as const satisfies Readonly<Record<string, Action>>;

export type ActionId = keyof typeof table;
export const actions: Readonly<Record<ActionId, Action>> = table;
export const actionIds = Object.keys(table) as readonly ActionId[];

/** The navigation actions of every page with a cursor. */
export const moving: readonly ActionId[] = ['up', 'down', 'pageUp', 'pageDown', 'top', 'bottom'];

/** Actions for sorting a list. */
export const sorting: readonly ActionId[] = [
  'sortLeft',
  'sortRight',
  'sortReverse',
  'sortName',
  'sortAge',
  'sortState',
  'sortCpu',
  'sortMemory',
];

/** The row and column actions of every list. */
export const tabling: readonly ActionId[] = [
  'faults',
  'mark',
  'markRange',
  'clearMarks',
  ...sorting,
  'wide',
  'columns',
];

/** Navigation actions for pages that also scroll horizontally. */
export const scrolling: readonly ActionId[] = [
  'up',
  'down',
  'left',
  'right',
  'pageUp',
  'pageDown',
  'top',
  'bottom',
];
