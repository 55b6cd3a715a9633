/**
 * Tokenizes YAML as Compose does. The standard requires continuation lines of quoted or bracketed values to be indented
 * past their key, but Compose does not. Such values are lexed again as standalone documents, where no indentation is
 * needed.
 */
import { CST, Lexer } from 'yaml';

/** Stop scanning at this depth, since the reader rejects such values anyway. */
const maxBrackets = 1_000;
const markers: readonly string[] = [CST.DOCUMENT, CST.SCALAR, CST.FLOW_END];
const widthOf = (token: string): number => (markers.includes(token) ? 0 : token.length);
const endOfLine = /[ \t]*(#|\n|$)/y;

interface Value {
  readonly tokens: readonly string[];
  readonly end: 'closed' | 'open' | 'too deep';
}

export function* tokensOf(source: string): Generator<string, void> {
  let lexer = new Lexer().lex(source);
  let [offset, last, mayRetry] = [0, '', true];
  for (let next = lexer.next(); !next.done; next = lexer.next()) {
    const strict = last !== CST.SCALAR && /^["'[{]/.test(next.value) ? valueOf(next.value, lexer) : undefined;
    const loose: Value | undefined =
      mayRetry && strict?.end === 'open' ? looseValue(source, offset) : undefined;
    // If the lenient pass also fails, the file is invalid and the strict tokens locate the error best.
    if (strict?.end === 'open') mayRetry = loose !== undefined;
    for (const token of (loose ?? strict)?.tokens ?? [next.value]) {
      offset += widthOf(token);
      last = token;
      yield token;
    }
    if (loose !== undefined) lexer = withoutStart(source.slice(offset));
  }
}

function looseValue(source: string, offset: number): Value | undefined {
  const lexer = withoutStart(source.slice(offset));
  const value = valueOf(lexer.next().value ?? '', lexer);
  endOfLine.lastIndex = value.tokens.reduce((sum, token) => sum + widthOf(token), offset);
  return value.end === 'too deep' || (value.end === 'closed' && endOfLine.test(source)) ? value : undefined;
}

/** Lexes text that continues an open document, skipping the document start marker. */
function* withoutStart(text: string): Generator<string, void> {
  let hasStarted = false;
  for (const token of new Lexer().lex(text)) {
    if (hasStarted || token !== CST.DOCUMENT) yield token;
    else hasStarted = true;
  }
}

/** Takes the tokens of one value in quotes or brackets, up to its end or to where the lexer gives up. */
function valueOf(first: string, lexer: Iterator<string, void>): Value {
  const tokens: string[] = [];
  let depth = 0;
  for (let token: string | void = first; token !== undefined; token = lexer.next().value) {
    const isText = tokens.at(-1) === CST.SCALAR;
    tokens.push(token);
    if (isText) continue;
    if (token === '[' || token === '{') depth += 1;
    else if (token === ']' || token === '}') depth -= 1;
    if (token === CST.FLOW_END || isOpenQuote(token)) break;
    if (depth > maxBrackets) return { tokens, end: 'too deep' };
    if (depth === 0) return { tokens, end: 'closed' };
  }
  return { tokens, end: 'open' };
}

function isOpenQuote(token: string): boolean {
  if (token.startsWith("'")) return !token.slice(1).replaceAll("''", '').endsWith("'");
  return token.startsWith('"') && !token.slice(1).replace(/\\./gs, '').endsWith('"');
}
