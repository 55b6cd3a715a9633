/**
 * Prevents an older release from dropping a field: every field added since the last release needs a row in the
 * capabilities table.
 */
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
  // An older release ignores record kinds that it does not know.
  const kinds = new Set(released.map((line) => line.split(' ')[0]));
  // Readers of a released format would drop the field. Format 1 declares that to be harmless.
  const listed = listedIn(rows.filter(({ format }) => format === 1 || format > lastReleasedFormat));
  const isListed = (field: string): boolean =>
    listed.some((one) => field === one || field.startsWith(`${one}.`) || field.startsWith(`${one}=`));
  return fields.filter((field) => kinds.has(field.split(' ')[0]) && !known.has(field) && !isListed(field));
}

test('each new field and value has a row in src/model/capabilities.ts', () => {
  expect(withoutRow(today, allCapabilities)).toEqual([]);
});

test('reports a new field, even nested in a list, until a row gives it a new format', () => {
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

test('no field from the last release has been removed', () => {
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

test('detects a format change in a released row', () => {
  const raised = allCapabilities.map((row) => (row.servers === 'request-wait' ? { ...row, format: 4 } : row));
  expect(movedFields(raised)).toEqual(['settings requestWaitSeconds']);
});

test('a new record kind sets `since` to a new format, so that it blocks a rollback', () => {
  const unmarked = Object.entries(kindRows).filter(
    ([kind, { since = 1 }]) =>
      since > newestFormat ||
      (since <= lastReleasedFormat && !released.some((field) => field.startsWith(`${kind} `))),
  );
  expect(unmarked.map(([kind]) => kind)).toEqual([]);
});
