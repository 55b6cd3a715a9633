import fc from 'fast-check';
import { expect, test } from 'vitest';
import { isUnsafe } from '../core/escape.ts';
import { parse, stringify } from './yaml.ts';

test('round-trips strings without emitting control characters', () => {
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

test.each([
  ['a: 1\nb:\u00a02\nc: 3', 2, 'a non-breaking space'],
  ['```\na: 1\n```', 1, 'Markdown code fences'],
  ['a: 1\nb\nc: 3', 2, '": " after a key'],
])('explains the syntax error in %j', (text, line, words) => {
  expect(() => parse(text)).toThrow(
    expect.objectContaining({ line, message: expect.stringContaining(words) }),
  );
});
