import fc from 'fast-check';
import { expect, test } from 'vitest';
import { redact } from './bundle.ts';

test('redacts values in raw, JSON-escaped and doubly escaped form', () => {
  const value = 'hun"ter\\2\n';
  const log = JSON.stringify({ msg: `exec failed: ${value}`, inner: JSON.stringify({ value }) });
  const text = redact(`${value} ${log}`, [value]);
  expect(text).not.toContain('hun');
  expect(JSON.parse(text.slice(text.indexOf('{')))).toMatchObject({ msg: 'exec failed: [removed]' });
});

test('fully redacts a value that contains another', () => {
  expect(redact('key=abcdef-ghijkl', ['abcdef', 'abcdef-ghijkl'])).toBe('key=[removed]');
});

test.each([
  ['password: hunter2', 'password: [removed]'],
  ['{"token":"a.b\\"c","n":1}', '{"token":[removed],"n":1}'],
  ['API_KEY=xyz next', 'API_KEY=[removed] next'],
  ['Authorization: Bearer abc.def', 'Authorization: [removed]'],
  ['amqp://user:pa55@host/v', 'amqp://[removed]@host/v'],
  ['mode: 1, count=true, 8080', 'mode: 1, count=true, 8080'],
])('%s', (text, wanted) => {
  expect(redact(text, ['1', 'true', '8080'])).toBe(wanted);
});

test('redacts every value of four or more characters', () => {
  const value = fc.string({ minLength: 4, maxLength: 30 }).filter((text) => !/^\d+$/.test(text));
  const values = fc.array(value, { minLength: 1, maxLength: 5 });
  fc.assert(
    fc.property(values, fc.string(), (secrets, around) => {
      const text = redact(around + secrets.join(around) + JSON.stringify(secrets), secrets);
      // Skip values that are substrings of the placeholder.
      for (const secret of secrets) {
        if (!'[removed][removed]'.includes(secret))
          expect(text.replaceAll('[removed]', '\u0000')).not.toContain(secret);
      }
    }),
  );
});
