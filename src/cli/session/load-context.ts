/** Loads and validates a context. */

import { SkepError } from '../../base/core/errors.ts';
import type { NamedContext } from '../core/context.ts';
import { checkContextName, parseContext } from '../core/context.ts';
import type { ContextFiles } from '../terminal/io.ts';

/** Throws `ResourceNotFound` listing the available contexts, or `InvalidConfig` for a corrupt file. */
export function loadContext(files: ContextFiles, name: string): NamedContext {
  const text = files.read(checkContextName(name));
  if (text !== undefined) return { name, context: parseContext(text, `context ${name}`) };
  const known = files.list().join(', ') || 'none';
  throw new SkepError('ResourceNotFound', `context ${name} not found`, {
    hint: `contexts: ${known}; to add one: skep ctx add FILE`,
  });
}

/** @param data a context as JSON, optionally base64-encoded */
export function contextIn(variable: string, data: string): NamedContext {
  const hint = "set this CI secret to the full line printed by 'skep user add NAME --app APP'";
  // CI systems expand a missing secret to an empty string. Fail instead of deploying with the runner's own context.
  if (data.trim() === '')
    throw new SkepError('InvalidConfig', `${variable} is set, but empty`, {
      hint: `${hint}, or unset the variable`,
    });
  const text = data.trimStart().startsWith('{') ? data : Buffer.from(data, 'base64').toString();
  return { name: variable, context: parseContext(text, variable, hint) };
}
