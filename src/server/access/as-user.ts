/** Lets a server act with the permissions of an application-scoped user. */
import type { Call } from '../context.ts';

/**
 * Keeps the call's fence and actor, but makes `planApplication` and `applyApplication` enforce the application's
 * grants.
 */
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
