/**
 * Everything that an operator can do in the terminal UI, with its default keys and its help text. Hints, the help page,
 * completion, docs/reference/terminal-ui.md and the check of keys.yaml come from this table. A key has one meaning
 * everywhere: keymap.test.ts lists the actions that may share one.
 */

import type { Action } from './action.ts';
import { change } from './action.ts';
import { alertActions } from './alert-actions.ts';
import { applicationActions } from './application-actions.ts';
import { forwardActions } from './forward-actions.ts';
import { logActions } from './log-actions.ts';
import { menuActions } from './menu-actions.ts';
import { metricActions } from './metric-actions.ts';
import { rowPages, scrollingPages, tables, textPages, views } from './page-groups.ts';
import { paneActions } from './pane-actions.ts';
import { routeActions } from './route-actions.ts';
import { scheduleActions } from './schedule-actions.ts';
import { secretActions } from './secret-actions.ts';
import { updateActions } from './update-actions.ts';
import { volumeActions } from './volume-actions.ts';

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
  up: { hint: 'up', help: 'Move up one row', keys: ['up', 'k'], pages: scrollingPages },
  down: { hint: 'down', help: 'Move down one row', keys: ['down', 'j'], pages: scrollingPages },
  left: {
    hint: 'left',
    help: 'Scroll left, or collapse a branch',
    keys: ['left', 'h'],
    pages: scrollingPages,
  },
  right: { hint: 'right', help: 'Scroll right, or expand a branch', keys: ['right'], pages: scrollingPages },
  pageUp: {
    hint: 'page up',
    help: 'Scroll up one screen',
    keys: ['pageup', 'ctrl-b'],
    pages: scrollingPages,
  },
  pageDown: {
    hint: 'page down',
    help: 'Scroll down one screen',
    keys: ['pagedown', 'ctrl-f'],
    pages: scrollingPages,
  },
  top: { hint: 'top', help: 'Go to the first row', keys: ['g', 'home'], pages: scrollingPages },
  bottom: {
    hint: 'bottom',
    help: 'Go to the last row; in logs, resume following',
    keys: ['G', 'end'],
    pages: scrollingPages,
  },

  // Table actions.
  enter: { hint: 'open', help: 'Open the selected row', keys: ['enter'], pages: scrollingPages },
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
    pages: rowPages,
  },
  copyCell: {
    hint: 'copy host name',
    help: 'Copy the host name to the clipboard',
    keys: ['Y'],
    pages: rowPages,
  },

  // Actions on the selected object.
  describe: { hint: 'describe', help: 'Show details', keys: ['d'], pages: rowPages },
  raw: {
    hint: 'yaml',
    help: 'View as YAML; press again for JSON',
    keys: ['y'],
    pages: rowPages,
  },
  events: {
    hint: 'events',
    help: 'Show its events',
    keys: ['v'],
    pages: rowPages,
  },
  why: {
    hint: 'why',
    help: "Explain the selected event, or the selected resource's state",
    keys: ['W'],
    pages: rowPages,
  },
  tree: {
    hint: 'tree',
    help: 'Show services, instances and hosts as a tree',
    keys: ['x'],
    pages: rowPages,
    command: 'tree',
  },
  owner: {
    hint: 'owner',
    help: "Go to the selected row's service",
    keys: ['J'],
    pages: rowPages,
  },
  cellOf: {
    hint: 'host',
    help: 'Show the host, with its disks, processes and instances',
    keys: ['o'],
    pages: rowPages,
  },
  routes: { hint: 'routes', help: 'Show its routes', keys: ['I'], pages: rowPages },
  logs: {
    hint: 'logs',
    help: 'Show logs from all instances of the selection',
    keys: ['l'],
    pages: rowPages,
  },
  previousLogs: {
    hint: 'previous logs',
    help: 'Show logs from the crashed container',
    keys: ['p'],
    pages: rowPages,
  },

  // Changes and consoles.
  shell: {
    hint: 'shell in a pane',
    help: 'Open a shell in a pane',
    keys: ['$'],
    pages: rowPages,
    changes: true,
    right: 'console',
  },
  shellFull: {
    hint: 'shell',
    help: 'Open a full-screen shell, or one per marked row',
    keys: ['S'],
    pages: rowPages,
    changes: true,
    right: 'console',
  },
  hostShell: {
    hint: 'host shell in a pane',
    help: 'Open a shell on the host, if enabled',
    keys: ['$'],
    pages: rowPages,
    changes: true,
    right: 'console',
  },
  attach: {
    hint: 'attach',
    help: "Watch the main process or another user's console",
    keys: ['a'],
    pages: rowPages,
    right: 'console',
  },
  scale: {
    hint: 'scale',
    help: 'Change the number of instances; shows the plan first',
    keys: ['s'],
    pages: rowPages,
    changes: true,
  },
  restart: {
    hint: 'restart',
    help: 'Replace instances one at a time',
    keys: ['r'],
    pages: rowPages,
    changes: true,
  },
  stop: {
    hint: 'stop',
    help: 'Stop all instances and keep the configuration',
    keys: ['z'],
    pages: rowPages,
    changes: true,
  },
  edit: {
    hint: 'edit',
    help: 'Edit the configuration; shows the plan first',
    keys: ['e'],
    pages: rowPages,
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
    pages: rowPages,
    changes: true,
  },
  drain: {
    hint: 'drain',
    help: 'Move all workloads off the host; shows the plan first',
    keys: ['D'],
    pages: rowPages,
    changes: true,
  },
  cordon: {
    hint: 'cordon',
    help: 'Mark the host as unschedulable',
    keys: ['c'],
    pages: rowPages,
    changes: true,
  },
  uncordon: {
    hint: 'uncordon',
    help: 'Make the host schedulable again; also cancels a drain',
    keys: ['u'],
    pages: rowPages,
    changes: true,
  },
  cleanUp: change(['X'], 'clean up', 'On the host page, free up disk space; shows the plan first'),
  drainProgress: {
    hint: 'drain progress',
    help: 'Show drain progress',
    keys: ['R'],
    pages: rowPages,
  },

  // Actions for text and log pages.
  nextMatch: { hint: 'next', help: 'Next match', keys: ['n'], pages: textPages },
  previousMatch: { hint: 'previous', help: 'Previous match', keys: ['N'], pages: textPages },
  highlight: {
    hint: 'filter/highlight',
    help: 'Switch between filtering and highlighting matches',
    keys: ['tab'],
    pages: textPages,
  },
  wrap: { hint: 'wrap', help: 'Toggle line wrapping', keys: ['w'], pages: textPages },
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
export const cursorActions: readonly ActionId[] = ['up', 'down', 'pageUp', 'pageDown', 'top', 'bottom'];

/** Actions for sorting a list. */
export const sortActions: readonly ActionId[] = [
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
export const tableActions: readonly ActionId[] = [
  'faults',
  'mark',
  'markRange',
  'clearMarks',
  ...sortActions,
  'wide',
  'columns',
];

/** Navigation actions for pages that also scroll horizontally. */
export const scrollActions: readonly ActionId[] = [
  'up',
  'down',
  'left',
  'right',
  'pageUp',
  'pageDown',
  'top',
  'bottom',
];
