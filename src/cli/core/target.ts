/** Reads `NAME` and `NAME/INDEX`, and finds the LRP, task or cell that a name or its beginning means. */
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { escapeText } from './escape.ts';
import { parseWhole, wrongValue } from './quantity.ts';

export interface Target {
  readonly name: string;
  readonly index?: number | undefined;
}

/** Throws `InvalidRequest` when the index is not a number. */
export function parseTarget(text: string): Target {
  const slash = text.indexOf('/');
  if (slash < 0) return { name: text };
  if (slash === 0) throw wrongValue('name', text, 'NAME or NAME/INDEX');
  const index = parseWhole('index', text.slice(slash + 1), 0, 999_999_999);
  return { name: text.slice(0, slash), index };
}

/** Cuts `web:proxy` and `web/0:proxy` before the name of the sidecar. */
export function splitSidecar(text: string): readonly [target: string, sidecar: string | undefined] {
  const colon = text.indexOf(':');
  return colon < 0 ? [text, undefined] : [text.slice(0, colon), text.slice(colon + 1)];
}

const maxListed = 10;

/**
 * Finds the one of `known` that `name` means: the same name, or the only one that begins with it. Throws
 * `InvalidRequest` with the candidates when there are several, and `ResourceNotFound` with the nearest name when
 * there is none.
 * @param kind 'LRP', 'task' or 'cell', for messages
 */
export function resolveName(
  kind: string,
  name: string,
  known: readonly string[],
  nearest: (word: string, known: Iterable<string>) => string | undefined,
): string {
  if (known.includes(name)) return name;
  const candidates = known.filter((other) => other.startsWith(name)).sort();
  if (candidates.length === 1 && candidates[0] !== undefined && name !== '') return candidates[0];
  if (candidates.length > 1 && name !== '') {
    const message = `"${escapeText(name)}" may mean ${someOf(candidates, maxListed)}`;
    throw new SkepError('InvalidRequest', message, { field: 'name', hint: 'type more of the name' });
  }
  const close = nearest(name, known);
  const hint =
    close === undefined ? 'to see the names: skep ps, skep task ls, skep cells' : `did you mean "${close}"?`;
  throw new SkepError('ResourceNotFound', `there is no ${kind} "${escapeText(name)}"`, {
    field: 'name',
    hint,
  });
}
