/** Prevents the previous release from dropping a field: every field added since then is listed in new-fields.ts. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { domainSchema } from '../../src/model/cell.ts';
import { droppableFields, guardedFields } from '../../src/model/new-fields.ts';
import { kindRows } from '../../src/store/core/kinds.ts';
import { plainRecords, storedFields } from './stored-fields.ts';

const released = new Set(
  readFileSync(new URL('released-fields.txt', import.meta.url), 'utf8')
    .trim()
    .split('\n'),
);
const kindOf = (field: string): string => field.split(' ')[0] ?? '';
const releasedKinds = new Set([...released].map(kindOf));
const today = new Set(storedFields());
const listed = [...guardedFields, ...droppableFields].map((field) => field.join(' '));

function unlisted(fields: Iterable<string>, paths: readonly string[]): string[] {
  const isListed = (field: string): boolean =>
    paths.some((path) => field === path || field.startsWith(`${path}.`) || field.startsWith(`${path}=`));
  // An older release ignores record kinds that it does not know.
  return [...fields].filter(
    (field) => releasedKinds.has(kindOf(field)) && !released.has(field) && !isListed(field),
  );
}

test('each new field and value is listed in src/model/new-fields.ts', () => {
  expect(unlisted(today, listed)).toEqual([]);
});

test('reports a new field, even nested in a list, until it is listed', () => {
  const sidecars = z.array(z.object({ kind: z.enum(['vpn']) })).optional();
  const fields = storedFields({ domain: domainSchema.extend({ sidecars }) });
  expect(unlisted(fields, [])).toEqual([
    'domain sidecars',
    'domain sidecars.kind',
    'domain sidecars.kind=vpn',
  ]);
  expect(unlisted(fields, ['domain sidecars'])).toEqual([]);
});

test('no field from the last release has been removed', () => {
  expect([...released].filter((field) => !today.has(field))).toEqual([]);
});

test('the lists contain only fields that exist and are new', () => {
  expect(listed.filter((field) => !today.has(field) || released.has(field))).toEqual([]);
});

test('no guarded field is in a record that bypasses the codec', () => {
  expect(guardedFields.filter(([kind]) => kind in plainRecords)).toEqual([]);
});

test('exactly the record kinds that the last release lacks set `isNew`, which blocks a rollback', () => {
  const wrong = Object.entries(kindRows).filter(
    ([kind, { isNew = false }]) => isNew === releasedKinds.has(kind),
  );
  expect(wrong.map(([kind]) => kind)).toEqual([]);
});
