/**
 * YAML for `-o yaml` and the terminal UI. It is a module of ours because the bundler gives a package that is imported
 * at run time no named exports.
 */
import { Document, type Pair, Scalar, visit } from 'yaml';
import { escapeData, isUnsafe } from './core/escape.ts';

export { parse } from 'yaml';

/** Writes control characters as escapes, because a terminal would obey them. The data stay the same. */
export function stringify(data: unknown): string {
  const document = new Document(data);
  visit(document, {
    Pair: (_key, pair: Pair) => quote(pair.key),
    Scalar: (_key, scalar) => quote(scalar),
  });
  return escapeData(document.toString());
}

/** The package loses the spaces of a text that has only blank lines, unless it has quotes. */
function quote(node: unknown): void {
  if (!(node instanceof Scalar) || typeof node.value !== 'string') return;
  if (isUnsafe(node.value) || /^\s+$/.test(node.value)) node.type = Scalar.QUOTE_DOUBLE;
}
