/** RE2 regular expressions. Matching takes linear time, so no pattern can freeze the UI. */
import type { RE2JS } from 're2js';
import type { CompileLinear } from './core/expression.ts';

/** The largest compiled expression. Together with the length of a line, it limits the time of one match. */
const programMax = 300;

/** Compiles an expression. Throws when it is invalid or too large. */
export const linearExpression =
  (engine: typeof RE2JS): CompileLinear =>
  (source, ignoresCase) => {
    const program = engine.compile(source, ignoresCase ? engine.CASE_INSENSITIVE : 0);
    if (program.programSize() > programMax) throw new RangeError('the regular expression is too large');
    return {
      test: (text) => program.test(text),
      ranges(text) {
        const ranges: (readonly [number, number])[] = [];
        const matcher = program.matcher(text);
        while (matcher.find())
          if (matcher.end() > matcher.start()) ranges.push([matcher.start(), matcher.end()]);
        return ranges;
      },
    };
  };

/** Loads the RE2 engine. */
export async function loadLinear(): Promise<CompileLinear> {
  return linearExpression((await import('re2js')).RE2JS);
}

/** Begins to load the engine at the first call. Undefined until it is loaded, or if it cannot be loaded. */
export function lazyLinear(): () => CompileLinear | undefined {
  let compile: CompileLinear | undefined;
  let isAsked = false;
  return () => {
    if (!isAsked) {
      isAsked = true;
      loadLinear().then(
        (loaded) => (compile = loaded),
        () => undefined,
      );
    }
    return compile;
  };
}
