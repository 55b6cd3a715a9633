/**
 * Selects a command's context. Validation code is loaded only if there is one, so that commands on the local socket
 * start quickly.
 */

import type { TlsSource } from '../../base/certificates.ts';
import type { Context, NamedContext } from '../core/context.ts';
import type { GlobalFlags } from '../parsing/flags.ts';
import type { Io } from '../terminal/io.ts';

/** The environment variable that holds an entire context. Also used as that context's name. */
export const contextVariable = 'SKEP_CONTEXT_DATA';

/**
 * Selects the context from the flag, the environment, or `skep ctx use`, in that order. Returns undefined if there is
 * none, in which case the local socket is used. Throws like `loadContext`.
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
