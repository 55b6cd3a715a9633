/**
 * test/e2e/secrets/secret-leaks.test.ts puts a marker in the hidden fields and searches everything a viewer receives
 * for it.
 */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { allTextFields, hiddenFields, shownFields, textsOf } from '../kit/secrets/text-fields.ts';

test('each text field of each route is in one of the lists of test/kit/secrets/text-fields.ts', () => {
  expect(allTextFields().sort()).toEqual([...hiddenFields, ...shownFields].sort());
});

test('text is found in lists, records, unions and pipes', () => {
  const body = z.object({
    count: z.number(),
    list: z.array(z.object({ key: z.string().trim() })).optional(),
    byName: z.record(z.string(), z.union([z.number(), z.tuple([z.string()])])),
    long: z.string().transform((text) => text.length),
    any: z.unknown(),
  });
  const target = { name: 'new', method: 'POST', path: '/', right: 'change', isSocket: false, body } as const;
  const texts = textsOf(target, {
    body: { list: [{ key: 'a' }], byName: { x: ['b'] }, long: 'c', any: 'd' },
  });
  expect(Object.fromEntries(texts)).toEqual({
    'new:list.key': 'a',
    'new:byName.*': 'b',
    'new:long': 'c',
    'new:any': 'd',
  });
});
