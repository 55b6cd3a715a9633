/**
 * YAML for `-o yaml` and the terminal UI. This wrapper exists because the bundler provides no named exports for
 * dynamically imported packages.
 */
import { Document, type Pair, parse as parseYaml, Scalar, visit, YAMLParseError } from 'yaml';
import { pastedIn, reasonOf } from '../../compose/read/yaml-words.ts';
import { escapeData, isUnsafe } from '../core/escape.ts';

/** Parses YAML. On a syntax error, throws an Error with the reason and the `line`. */
export function parse(text: string): unknown {
  try {
    return parseYaml(text);
  } catch (error) {
    if (!(error instanceof YAMLParseError)) throw error;
    const { line, text: reason } = pastedIn(text) ?? {
      line: error.linePos?.[0].line,
      text: reasonOf(error, text),
    };
    throw Object.assign(new Error(reason), { line });
  }
}

/** Escapes control characters so a terminal does not interpret them. The parsed data is unchanged. */
export function stringify(data: unknown): string {
  const document = new Document(data);
  visit(document, {
    Pair: (_key, pair: Pair) => quote(pair.key),
    Scalar: (_key, scalar) => quote(scalar),
  });
  return escapeData(document.toString());
}

/** The yaml package drops spaces from whitespace-only strings unless they are quoted. */
function quote(node: unknown): void {
  if (!(node instanceof Scalar) || typeof node.value !== 'string') return;
  if (isUnsafe(node.value) || /^\s+$/.test(node.value)) node.type = Scalar.QUOTE_DOUBLE;
}
