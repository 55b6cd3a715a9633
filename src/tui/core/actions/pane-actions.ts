/** Keys for the pane below a list. Part of the table in ../actions.ts. */
import { tables } from './page-groups.ts';

export const paneActions = {
  paneNext: { hint: 'next', help: 'Show the next tab in the detail pane', keys: ['tab'], pages: tables },
  panePrevious: {
    hint: 'previous',
    help: 'Show the previous tab in the detail pane',
    keys: ['shift-tab'],
    pages: tables,
  },
  paneHide: {
    hint: 'pane',
    help: 'Toggle the detail pane',
    keys: ['_'],
    pages: tables,
  },
  paneUp: {
    hint: 'larger pane',
    help: 'Enlarge the detail pane',
    keys: ['ctrl-up', '{'],
    pages: tables,
  },
  paneDown: {
    hint: 'smaller pane',
    help: 'Shrink the detail pane',
    keys: ['ctrl-down', '}'],
    pages: tables,
  },
} as const;
