/** Keys for the secrets and files page. Part of the table in ../actions.ts. */
import type { Action } from './action.ts';

export const secretActions = {
  newSecret: { hint: 'new', help: 'Create a secret', keys: ['+'], pages: ['secrets'], changes: true },
  setSecret: {
    hint: 'set',
    help: 'Save a new version and update the services that use it',
    keys: ['e'],
    pages: ['secrets'],
    changes: true,
  },
  returnSecret: {
    hint: 'roll back',
    help: 'Roll back to the selected version after confirmation',
    keys: ['B'],
    pages: ['secrets'],
    changes: true,
  },
  showFile: {
    hint: 'show',
    help: "Show the file's contents; not available for secrets",
    keys: ['d'],
    pages: ['secrets'],
  },
} as const satisfies Readonly<Record<string, Action>>;
