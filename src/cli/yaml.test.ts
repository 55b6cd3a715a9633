import fc from 'fast-check';
import { expect, test } from 'vitest';
import { isUnsafe } from './core/escape.ts';
import { parse, stringify } from './yaml.ts';

test('every text is read back as it was written, and no control character is written', () => {
  const text = fc.string({
    unit: fc.constantFrom('a', ' ', '\n', '\t', '#', ':', '\u001b', '\u009b'),
    maxLength: 6,
  });
  fc.assert(
    fc.property(text, text, (key, value) => {
      const data = { env: { [key]: value }, args: [value] };
      const written = stringify(data);
      expect(parse(written)).toEqual(data);
      expect(isUnsafe(written)).toBe(false);
    }),
    { numRuns: 1_000, examples: [['a', ' \n']] },
  );
});
