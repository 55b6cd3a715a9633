import fc from 'fast-check';
import { expect, test } from 'vitest';
import { fillReferences, withReferences } from './references.ts';

const values = new Map([
  ['PW', '$&${E}'],
  ['E', ''],
]);

test.each([
  ['u:${PW}@db${E}', 'u:$&${E}@db'],
  ['$PW ${OTHER} $${OTHER} ${PW:-x} $$ ${PW', '$PW ${OTHER} $${OTHER} ${PW:-x} $$ ${PW'],
  ['$${PW} $$${E}', '${PW} $'],
])('%s becomes %s', (text, filled) => {
  expect(fillReferences(text, values)).toBe(filled);
});

test('preserves any literal text around references', () => {
  const part = fc.constantFrom('$', '$$', '{PW}', '{', 'PW', '}', '{X}', { ref: 'PW' }, { ref: 'E' });
  fc.assert(
    fc.property(fc.array(part), (parts) => {
      const meant = parts.map((one) => (typeof one === 'string' ? one : values.get(one.ref))).join('');
      expect(fillReferences(withReferences(parts, new Set(values.keys())), values)).toBe(meant);
    }),
    { numRuns: 2_000 },
  );
});
