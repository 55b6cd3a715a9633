import fc from 'fast-check';
import { expect, test } from 'vitest';
import { requiredTexts } from './required-texts.ts';

test.each([
  ['timeout|refused', ['timeout', 'refused']],
  ['^GET /api/\\d+ .*status=5', ['GET /api/']],
  ['colou?r', ['colo']],
  ['10\\.0\\.0\\.7', ['10.0.0.7']],
  ['(error|warning): disk', [': disk']],
  ['error|\\d', []],
  ['\\x41bc', []],
  ['(?i)error', []],
])('%s', (source, texts) => expect(requiredTexts(source)).toEqual(texts));

test('every matching line contains one of the required texts', () => {
  const parts = [
    'a',
    'b',
    'ab',
    'ba',
    '|',
    '(',
    ')',
    '(?:',
    '?',
    '*',
    '+',
    '{0}',
    '{2}',
    '{',
    '}',
    '[ab|(]',
    '.',
    '\\.',
    '\\b',
  ];
  const sources = fc.array(fc.constantFrom(...parts), { maxLength: 6 }).map((all) => all.join(''));
  const lines = fc.array(fc.string({ unit: fc.constantFrom('a', 'b', '.', '{'), maxLength: 6 }), {
    minLength: 10,
  });
  const compiled = (source: string): RegExp | undefined => {
    try {
      return new RegExp(source);
    } catch {
      return undefined;
    }
  };
  fc.assert(
    fc.property(sources, lines, (source, all) => {
      const texts = requiredTexts(source);
      const matching = texts.length === 0 ? [] : all.filter((line) => compiled(source)?.test(line));
      return matching.every((line) => texts.some((text) => line.includes(text)));
    }),
    { numRuns: 1_000 },
  );
});
