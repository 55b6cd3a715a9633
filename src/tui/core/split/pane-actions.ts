/** The keys of the pane below a list: a part of the table in ../actions.ts. */
import { tables } from '../page-groups.ts';

export const paneActions = {
  paneNext: { hint: 'next', help: 'Next view of the pane below the list', keys: ['tab'], pages: tables },
  panePrevious: {
    hint: 'previous',
    help: 'Previous view of the pane below the list',
    keys: ['shift-tab'],
    pages: tables,
  },
  paneHide: {
    hint: 'pane',
    help: 'Hide the pane below the list, or show it again',
    keys: ['_'],
    pages: tables,
  },
  paneUp: {
    hint: 'larger pane',
    help: 'Move the line above the pane up',
    keys: ['ctrl-up', '{'],
    pages: tables,
  },
  paneDown: {
    hint: 'smaller pane',
    help: 'Move the line above the pane down',
    keys: ['ctrl-down', '}'],
    pages: tables,
  },
} as const;
