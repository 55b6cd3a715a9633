/**
 * Finds the context that a command uses. The code that checks its content is loaded only if there is one, so that a
 * command on the local socket starts fast.
 */

import type { TlsSource } from '../base/certificates.ts';
import type { Context, NamedContext } from './core/context.ts';
import type { GlobalFlags } from './flags.ts';
import type { Io } from './io.ts';

/** It holds a whole context, and is also the name of that. */
export const contextVariable = 'SKEP_CONTEXT_DATA';

/**
 * The context of the flag, else of the variables, else of `skep ctx use`. Undefined: none, so the command uses the
 * local socket. Throws as loadContext does.
 */
export async function chosenContext(
  flags: Pick<GlobalFlags, 'context'>,
  io: Pick<Io, 'env' | 'contexts'>,
): Promise<NamedContext | undefined> {
  const named = flags.context ?? (io.env['SKEP_CONTEXT'] || undefined);
  const data = io.env[contextVariable];
  if (data !== undefined && (named ?? contextVariable) === contextVariable)
    return (await import('./load-context.ts')).contextIn(contextVariable, data);
  const name = named ?? io.contexts.current;
  if (name === undefined) return undefined;
  const { loadContext } = await import('./load-context.ts');
  return loadContext(io.contexts, name);
}

export const tlsOf = ({ ca, certificate, key }: Context): TlsSource => {
  const material = { ca, certificate, key };
  return { current: () => material };
};
