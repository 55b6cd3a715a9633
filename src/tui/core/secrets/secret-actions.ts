/** The keys of the page of secrets and files: a part of the table in ../actions.ts. */
import type { Action } from '../action.ts';

export const secretActions = {
  newSecret: { hint: 'new', help: 'Create a secret', keys: ['+'], pages: ['secrets'], changes: true },
  setSecret: {
    hint: 'set',
    help: 'Store a new version, and update the LRPs that use it',
    keys: ['e'],
    pages: ['secrets'],
    changes: true,
  },
  returnSecret: {
    hint: 'back to this one',
    help: 'Return to the value of the selected version; asks first',
    keys: ['B'],
    pages: ['secrets'],
    changes: true,
  },
  showFile: { hint: 'show', help: 'Print the file; never a secret', keys: ['d'], pages: ['secrets'] },
} as const satisfies Readonly<Record<string, Action>>;
