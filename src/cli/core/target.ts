/** Parses `NAME` and `NAME/INDEX`. */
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

/** Splits `web:proxy` or `web/0:proxy` into target and sidecar. */
export function splitSidecar(text: string): readonly [target: string, sidecar: string | undefined] {
  const colon = text.indexOf(':');
  return colon < 0 ? [text, undefined] : [text.slice(0, colon), text.slice(colon + 1)];
}
