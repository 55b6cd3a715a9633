/**
 * Everything that an operator can do in the terminal UI, with its default keys and its help text. Hints, the help page,
 * completion, docs/reference/terminal-ui.md and the check of keys.yaml come from this table. A key has one meaning
 * everywhere: keymap.test.ts lists the actions that may share one.
 */

import type { Action } from './action.ts';
import { alertActions } from './alerts/alert-actions.ts';
import { applicationActions } from './applications/application-actions.ts';
import { forwardActions } from './forwards/forward-actions.ts';
import { logActions } from './log-actions.ts';
import { metricActions } from './metrics/metric-actions.ts';
import { ofRows, scrolled, tables, texts, views } from './page-groups.ts';
import { routeActions } from './routes/route-actions.ts';
import { scheduleActions } from './schedules/schedule-actions.ts';
import { secretActions } from './secrets/secret-actions.ts';
import { paneActions } from './split/pane-actions.ts';
import { menuActions } from './things/menu-actions.ts';
import { updateActions } from './updates/update-actions.ts';
import { volumeActions } from './volumes/volume-actions.ts';

const table = {
  // Everywhere.
  command: { hint: 'command', help: 'Type a command; Tab completes it', keys: [':'] },
  filter: {
    hint: 'filter',
    help: 'Filter rows: regular expression, !inverse, -f fuzzy, -l label=value, column:value',
    keys: ['/'],
  },
  help: {
    hint: 'help',
    help: 'All keys of this page, and all pages; Enter runs the chosen one',
    keys: ['?'],
    command: 'help',
  },
  menu: {
    hint: 'actions',
    help: 'The menu of all actions of the selected row',
    keys: ['.'],
    command: 'menu',
  },
  problems: { hint: 'problems', help: 'Problems by cause, with their ways out', keys: ['!'] },
  setTime: {
    hint: 'time',
    help: 'Show logs, charts and reasons of a past time, or of now again',
    keys: ['@'],
  },
  escape: { hint: 'back', help: 'Clear the filter or the marks, then go back', keys: ['escape'] },
  back: { hint: 'back', help: 'Go back', keys: ['q'] },
  historyBack: { hint: 'history back', help: 'Back in the history of pages', keys: ['['] },
  historyForward: { hint: 'history forward', help: 'Forward in the history of pages', keys: [']'] },
  lastPage: { hint: 'last page', help: 'Switch between this page and the previous one', keys: ['-'] },
  quit: { hint: 'quit', help: 'Leave; consoles run on for ten minutes', keys: ['ctrl-c'], command: 'quit' },
  suspend: {
    hint: 'suspend',
    help: 'Stop the UI as job control does; fg brings it back',
    keys: [],
    command: 'suspend',
  },
  refresh: {
    hint: 'refresh',
    help: 'Ask the server for everything again',
    keys: ['ctrl-r'],
    command: 'refresh',
  },
  redraw: { hint: 'redraw', help: 'Draw the whole screen again', keys: ['ctrl-l'], command: 'redraw' },
  times: { hint: 'times', help: 'Times as age, local time or UTC', keys: ['T'], command: 'times' },
  readOnly: { hint: 'read-only', help: 'Switch read-only mode on or off', keys: [], command: 'ro' },
  mouse: {
    hint: 'mouse',
    help: 'Switch the mouse on or off; with Shift you still select text',
    keys: [],
    command: 'mouse',
  },
  showCommand: {
    hint: 'as command',
    help: 'Show and copy the skep command that does the same',
    keys: ['ctrl-o'],
    command: 'cli',
  },
  save: { hint: 'save', help: 'Save what the page shows to a file', keys: ['ctrl-s'], command: 'save' },
  messages: {
    hint: 'messages',
    help: 'Earlier messages, with errors',
    keys: [],
    command: 'messages',
  },
  panes: { hint: 'consoles', help: 'Go to the console panes, or back', keys: ['ctrl-]'], command: 'panes' },
  openLrps: { hint: 'LRPs', help: 'To the LRPs, as you left them', keys: ['1'] },
  openCells: { hint: 'cells', help: 'To the cells', keys: ['2'] },
  openTasks: { hint: 'tasks', help: 'To the tasks', keys: ['3'] },
  openEvents: { hint: 'events', help: 'To the events', keys: ['4'] },
  openVolumes: { hint: 'volumes', help: 'To the volumes', keys: ['6'] },
  openRoutes: { hint: 'routes', help: 'To the routes', keys: ['7'] },
  openPages: { hint: 'more', help: 'To the list of all pages', keys: ['0'] },

  // Moving.
  up: { hint: 'up', help: 'One row up', keys: ['up', 'k'], pages: scrolled },
  down: { hint: 'down', help: 'One row down', keys: ['down', 'j'], pages: scrolled },
  left: { hint: 'left', help: 'Scroll to the left; in a tree, fold', keys: ['left', 'h'], pages: scrolled },
  right: { hint: 'right', help: 'Scroll to the right; in a tree, unfold', keys: ['right'], pages: scrolled },
  pageUp: { hint: 'page up', help: 'One screen up', keys: ['pageup', 'ctrl-b'], pages: scrolled },
  pageDown: { hint: 'page down', help: 'One screen down', keys: ['pagedown', 'ctrl-f'], pages: scrolled },
  top: { hint: 'top', help: 'To the first row', keys: ['g', 'home'], pages: scrolled },
  bottom: {
    hint: 'bottom',
    help: 'To the last row; in logs, follow again',
    keys: ['G', 'end'],
    pages: scrolled,
  },

  // Tables.
  enter: { hint: 'open', help: 'Open what the row is about', keys: ['enter'], pages: scrolled },
  mark: { hint: 'mark', help: 'Mark the row and move to the next', keys: ['space'], pages: tables },
  fold: { hint: 'fold', help: 'Fold the branch, or unfold it', keys: ['|'], pages: ['tree'] },
  markRange: {
    hint: 'mark range',
    help: 'Mark all rows from the last marked one to here',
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
    hint: 'broken first',
    help: 'Broken rows first, then by name, as at the beginning',
    keys: ['P'],
    pages: tables,
  },
  sortCpu: { hint: 'by CPU', help: 'Sort by CPU: what uses most comes first', keys: ['C'], pages: tables },
  sortMemory: {
    hint: 'by memory',
    help: 'Sort by memory: what uses most comes first',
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
    help: 'Show all columns; left and right scroll',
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
    help: 'Copy the name to the clipboard of your terminal',
    keys: ['Y'],
    pages: ofRows,
  },
  copyCell: {
    hint: 'copy name',
    help: "Copy the cell's name to the clipboard of your terminal",
    keys: ['Y'],
    pages: ofRows,
  },

  // Objects.
  describe: { hint: 'describe', help: 'Describe it', keys: ['d'], pages: ofRows },
  raw: {
    hint: 'yaml',
    help: 'Show its records as YAML; press again for JSON',
    keys: ['y'],
    pages: ofRows,
  },
  events: {
    hint: 'events',
    help: 'Show what happened to it',
    keys: ['v'],
    pages: ofRows,
  },
  why: {
    hint: 'why',
    help: 'Explain its state, or what happened at an event',
    keys: ['W'],
    pages: ofRows,
  },
  tree: {
    hint: 'tree',
    help: 'Show a tree: LRP, instances, cells, or the reverse',
    keys: ['x'],
    pages: ofRows,
    command: 'tree',
  },
  owner: {
    hint: 'owner',
    help: 'Go to its LRP',
    keys: ['J'],
    pages: ofRows,
  },
  cellOf: {
    hint: 'cell',
    help: 'Go to its cell: the load, and what runs there',
    keys: ['o'],
    pages: ofRows,
  },
  routes: { hint: 'routes', help: 'Show the routes to it', keys: ['I'], pages: ofRows },
  logs: {
    hint: 'logs',
    help: 'Show the output of all its instances',
    keys: ['l'],
    pages: ofRows,
  },
  previousLogs: {
    hint: 'previous logs',
    help: 'Show the output of the container that crashed',
    keys: ['p'],
    pages: ofRows,
  },

  // Changing.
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
    help: 'Open a shell on the whole terminal; of marked rows side by side',
    keys: ['S'],
    pages: ofRows,
    changes: true,
    right: 'console',
  },
  hostShell: {
    hint: 'host shell in a pane',
    help: 'Open a shell on the host itself, if its settings allow that',
    keys: ['$'],
    pages: ofRows,
    changes: true,
    right: 'console',
  },
  attach: {
    hint: 'attach',
    help: 'Watch its main process, or a console of somebody',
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
    help: 'Replace instances one after another',
    keys: ['r'],
    pages: ofRows,
    changes: true,
  },
  stop: {
    hint: 'stop',
    help: 'Stop all instances and keep the definition',
    keys: ['z'],
    pages: ofRows,
    changes: true,
  },
  edit: {
    hint: 'edit',
    help: 'Change the whole definition in your editor; shows the plan first',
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
    help: 'Remove it; asks first',
    keys: ['ctrl-d'],
    pages: ofRows,
    changes: true,
  },
  drain: {
    hint: 'drain',
    help: 'Move everything off the cell; first shows what finds no place',
    keys: ['D'],
    pages: ofRows,
    changes: true,
  },
  cordon: {
    hint: 'cordon',
    help: 'Place nothing new on the cell',
    keys: ['c'],
    pages: ofRows,
    changes: true,
  },
  uncordon: {
    hint: 'uncordon',
    help: 'Allow new work on the cell again; also ends a drain',
    keys: ['u'],
    pages: ofRows,
    changes: true,
  },
  drainProgress: {
    hint: 'drain progress',
    help: 'Show the progress of the drain',
    keys: ['R'],
    pages: ofRows,
  },

  // Text and logs.
  nextMatch: { hint: 'next', help: 'Next match', keys: ['n'], pages: texts },
  previousMatch: { hint: 'previous', help: 'Previous match', keys: ['N'], pages: texts },
  highlight: {
    hint: 'filter/highlight',
    help: 'Hide lines that do not match, or only highlight the others',
    keys: ['tab'],
    pages: texts,
  },
  wrap: { hint: 'wrap', help: 'Break long lines, or scroll sideways', keys: ['w'], pages: texts },
  follow: {
    hint: 'follow',
    help: 'Pause, or follow again; no line is lost',
    keys: ['Z'],
    pages: ['logs'],
  },
  ...logActions,
} as const satisfies Readonly<Record<string, Action>>;

export type ActionId = keyof typeof table;
export const actions: Readonly<Record<ActionId, Action>> = table;
export const actionIds = Object.keys(table) as readonly ActionId[];

/** What every page with a cursor can do. */
export const moving: readonly ActionId[] = ['up', 'down', 'pageUp', 'pageDown', 'top', 'bottom'];

/** How a list can be sorted. */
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

/** What every list can do with its rows and columns. */
export const tabling: readonly ActionId[] = [
  'faults',
  'mark',
  'markRange',
  'clearMarks',
  ...sorting,
  'wide',
  'columns',
];

/** What a page can do that also scrolls sideways. */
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
