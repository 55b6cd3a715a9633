/** An older release never drops a field: what the last release did not store has a row in the table of capabilities. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { allCapabilities, type Capability, newestFormat } from '../../src/model/capabilities.ts';
import { domainSchema } from '../../src/model/cell.ts';
import { formatsOf } from '../../src/store/core/formats.ts';
import { kindRows } from '../../src/store/core/kinds.ts';
import { formatOfField, plainRecords, storedFields } from './stored-fields.ts';

const releasedFormats = new Map(
  readFileSync(new URL('released-fields.txt', import.meta.url), 'utf8')
    .trim()
    .split('\n')
    .map((line) => [line.slice(line.indexOf(' ') + 1), Number.parseInt(line, 10)]),
);
const released = [...releasedFormats.keys()];
const lastReleasedFormat = Math.max(...releasedFormats.values());
const today = storedFields();

const listedIn = (rows: readonly Capability[]): string[] =>
  rows.flatMap(({ fields = {} }) =>
    Object.entries(fields).flatMap(([kind, paths]) => paths.map((path) => `${kind} ${path}`)),
  );

function withoutRow(fields: readonly string[], rows: readonly Capability[]): string[] {
  const known = new Set(released);
  // An older release reads no record of a kind that it does not know.
  const kinds = new Set(released.map((line) => line.split(' ')[0]));
  // The readers of a released format would drop the field. Format 1 says that this does no harm.
  const listed = listedIn(rows.filter(({ format }) => format === 1 || format > lastReleasedFormat));
  const isListed = (field: string): boolean =>
    listed.some((one) => field === one || field.startsWith(`${one}.`) || field.startsWith(`${one}=`));
  return fields.filter((field) => kinds.has(field.split(' ')[0]) && !known.has(field) && !isListed(field));
}

test('each new field and value has a row in src/model/capabilities.ts', () => {
  expect(withoutRow(today, allCapabilities)).toEqual([]);
});

test('a new field is found, also deep in a list, until a row gives it a new format', () => {
  const sidecars = z.array(z.object({ kind: z.enum(['vpn']) })).optional();
  const fields = storedFields({ domain: domainSchema.extend({ sidecars }) });
  expect(withoutRow(fields, [])).toEqual([
    'domain sidecars',
    'domain sidecars.kind',
    'domain sidecars.kind=vpn',
  ]);
  const row = { what: 'sidecars', fields: { domain: ['sidecars'] } };
  expect(withoutRow(fields, [{ ...row, format: lastReleasedFormat }])).toHaveLength(3);
  expect(withoutRow(fields, [{ ...row, format: lastReleasedFormat + 1 }])).toEqual([]);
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

function movedFields(rows: readonly Capability[]): string[] {
  const format = formatsOf(rows);
  return released.filter((field) => formatOfField(field, format) !== releasedFormats.get(field));
}

test('each released field keeps its format', () => expect(movedFields(allCapabilities)).toEqual([]));

test('a released row that gets another format is found', () => {
  const raised = allCapabilities.map((row) => (row.servers === 'request-wait' ? { ...row, format: 4 } : row));
  expect(movedFields(raised)).toEqual(['settings requestWaitSeconds']);
});

test('a new kind names a new format in `since`, so that it stops a rollback', () => {
  const unmarked = Object.entries(kindRows).filter(
    ([kind, { since = 1 }]) =>
      since > newestFormat ||
      (since <= lastReleasedFormat && !released.some((field) => field.startsWith(`${kind} `))),
  );
  expect(unmarked.map(([kind]) => kind)).toEqual([]);
});
