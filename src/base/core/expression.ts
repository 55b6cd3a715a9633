/**
 * Compiles search patterns so that they cannot freeze the UI. JavaScript's engine backtracks catastrophically on
 * patterns such as `(a+)+$`, so it is used only where that is impossible. RE2 handles the rest.
 */

export interface Expression {
  /** The pattern is invalid or unsafe, so it is matched literally. */
  readonly isLiteral: boolean;
  test(text: string): boolean;
  /** Where the text matches, as [from, to). */
  ranges(text: string): readonly (readonly [number, number])[];
}

export type LinearExpression = Omit<Expression, 'isLiteral'>;

/** Compiles with RE2. Throws for unsupported syntax, such as backreferences. */
export type CompileLinear = (source: string, ignoresCase: boolean) => LinearExpression;

/** Longer patterns are matched literally. */
const sourceMaxLength = 300;
/**
 * With one unbounded repetition, matching can be quadratic in the text length. Up to this length it takes under 0.5 ms.
 */
const squareMaxLength = 512;
/** Each optional part, as in `a?a?a?` or `(a|a)(a|a)`, doubles the number of backtracking paths. */
const optionalMax = 8;

/**
 * @param linear absent while RE2 is not loaded
 * @param ignoresCase default: true when the text has no capital letters
 */
export function expressionOf(
  source: string,
  linear: CompileLinear | undefined,
  ignoresCase = source === source.toLowerCase(),
): Expression {
  const native = nativeOf(source, ignoresCase);
  if (native === undefined) return literalOf(source, ignoresCase);
  const cost = costOf(source);
  if (cost === 'linear') return { isLiteral: false, ...native };
  const safe = linear === undefined ? undefined : attempt(() => linear(source, ignoresCase));
  if (cost === 'square') return { isLiteral: false, ...byLength(native, safe ?? beginning(native)) };
  return safe === undefined ? literalOf(source, ignoresCase) : { isLiteral: false, ...safe };
}

function nativeOf(source: string, ignoresCase: boolean): LinearExpression | undefined {
  if (source.length > sourceMaxLength) return undefined;
  return attempt(() => running(new RegExp(source, ignoresCase ? 'gi' : 'g')));
}

const byLength = (short: LinearExpression, long: LinearExpression): LinearExpression => ({
  test: (text) => (text.length <= squareMaxLength ? short : long).test(text),
  ranges: (text) => (text.length <= squareMaxLength ? short : long).ranges(text),
});

/** Wraps an expression so that it searches only the beginning of the text. */
const beginning = ({ test, ranges }: LinearExpression): LinearExpression => ({
  test: (text) => test(text.slice(0, squareMaxLength)),
  ranges: (text) => ranges(text.slice(0, squareMaxLength)),
});

function literalOf(source: string, ignoresCase: boolean): Expression {
  const escaped = source.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
  return { isLiteral: true, ...running(new RegExp(escaped, ignoresCase ? 'gi' : 'g')) };
}

function running(expression: RegExp): LinearExpression {
  return {
    test(text) {
      expression.lastIndex = 0;
      return expression.test(text);
    },
    ranges(text) {
      expression.lastIndex = 0;
      return Array.from(text.matchAll(expression), (match): readonly [number, number] => [
        match.index,
        match.index + match[0].length,
      ]).filter(([from, to]) => to > from);
    },
  };
}

function attempt<T>(make: () => T): T | undefined {
  try {
    return make();
  } catch {
    // The expression may be incomplete, meant as plain text, or unknown to the engine. It is then searched as plain
    // text.
    return undefined;
  }
}

/**
 * Estimates the worst-case cost in JavaScript's engine. `square` means one unbounded repetition of a single character.
 */
export function costOf(source: string): 'linear' | 'square' | 'unbounded' {
  // An escaped character, or a class in brackets, counts as one character.
  const plain = source.replace(/\\./gs, 'x').replace(/\[\^?\]?[^\]]*\]/g, 'x');
  const groups = plain.replace(/\(\?(?:[:=!]|<[=!]|<\w+>)/g, '(');
  const repeats = groups.match(/[*+{]/g)?.length ?? 0;
  const optional = groups.match(/\?/g)?.length ?? 0;
  const choices = groups.split(/[()]/).reduce((sum, part) => sum + Math.log2(part.split('|').length), 0);
  const repeatsGroup = /\)[*+{]/.test(groups);
  if (repeats > 1 || repeatsGroup || optional + choices > optionalMax) return 'unbounded';
  return repeats === 1 ? 'square' : 'linear';
}
