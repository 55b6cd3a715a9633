/** An older release never drops a field: what the last release did not store has a row in the table of capabilities. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { allCapabilities, type Capability, newestFormat } from '../../src/model/capabilities.ts';
import { domainSchema } from '../../src/model/cell.ts';
import { plainRecords, storedFields } from './stored-fields.ts';

const released = readFileSync(new URL('released-fields.txt', import.meta.url), 'utf8')
  .trim()
  .split('\n');
const today = storedFields();

const listedIn = (rows: readonly Capability[]): string[] =>
  rows.flatMap(({ fields = {} }) =>
    Object.entries(fields).flatMap(([kind, paths]) => paths.map((path) => `${kind} ${path}`)),
  );

function withoutRow(fields: readonly string[], rows: readonly Capability[]): string[] {
  const known = new Set(released);
  // An older release reads no record of a kind that it does not know.
  const kinds = new Set(released.map((line) => line.split(' ')[0]));
  const listed = listedIn(rows);
  const isListed = (field: string): boolean =>
    listed.some((one) => field === one || field.startsWith(`${one}.`) || field.startsWith(`${one}=`));
  return fields.filter((field) => kinds.has(field.split(' ')[0]) && !known.has(field) && !isListed(field));
}

test('each new field and value has a row in src/model/capabilities.ts', () => {
  expect(withoutRow(today, allCapabilities)).toEqual([]);
});

test('a new field is found, also deep in a list, until a row names it', () => {
  const sidecars = z.array(z.object({ kind: z.enum(['vpn']) })).optional();
  const fields = storedFields({ domain: domainSchema.extend({ sidecars }) });
  expect(withoutRow(fields, [])).toEqual([
    'domain sidecars',
    'domain sidecars.kind',
    'domain sidecars.kind=vpn',
  ]);
  expect(withoutRow(fields, [{ what: 'sidecars', format: 3, fields: { domain: ['sidecars'] } }])).toEqual([]);
});

test('no field of the last release is gone', () => {
  const fields = new Set(today);
  expect(released.filter((field) => !fields.has(field))).toEqual([]);
});

test('a row names only fields that exist, in a format that this release reads and can write', () => {
  const fields = new Set(today);
  expect(listedIn(allCapabilities).filter((field) => !fields.has(field))).toEqual([]);
  expect(allCapabilities.filter(({ format }) => format > newestFormat)).toEqual([]);
  const guarded = listedIn(allCapabilities.filter(({ format }) => format > 1));
  expect(guarded.filter((field) => (field.split(' ')[0] ?? '') in plainRecords)).toEqual([]);
});

test('a row with new fields does not use format 2, whose readers drop them', () => {
  expect(listedIn(allCapabilities.filter(({ format }) => format === 2))).toEqual([]);
});
