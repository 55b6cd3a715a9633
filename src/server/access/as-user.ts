/** Lets a server act with the rights of a user for one application. */
import type { Call } from '../context.ts';

/** The same call, with its fence and its actor. `planApplication` and `applyApplication` then keep to the grants. */
export const asUserOf = (application: string, call: Call): Call => ({
  ...call,
  caller: {
    name: call.actor,
    roles: ['deployer'],
    application,
    how: 'certificate',
    address: undefined,
    actor: call.actor,
  },
});
