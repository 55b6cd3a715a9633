import fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseEntries } from './core/log-entry.ts';
import { plainRecords } from './plain-records.ts';

/** Encodes a record with Go's JSON escaping. */
const recordOf = (log: string, stream: string, time: string): string =>
  `${JSON.stringify({ log, stream, time }).replace(/[<>&\u2028\ufffd]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)}\n`;

const lines = fc.array(
  fc.record({
    text: fc.string({ unit: fc.constantFrom(...Array.from('an"\\/<\t\r\0\u001bü€😀\u2028\ufffd')) }),
    stream: fc.constantFrom('stdout', 'stderr'),
    at: fc.integer({ min: 0, max: 20_000 }).map((step) => 1.8e12 + step * 50),
    nanos: fc.constantFrom('000000', '999999', '120000'),
  }),
  { minLength: 1 },
);
const chunkOf = (all: typeof lines extends fc.Arbitrary<infer Lines> ? Lines : never): Buffer =>
  Buffer.from(
    all
      .map(({ text, stream, at, nanos }) => {
        const time = `${new Date(at).toISOString().slice(0, -1)}${nanos}`.replace(/\.?0*$/, 'Z');
        return recordOf(`${text}\n`, stream, time);
      })
      .join(''),
  );

test('parses all standard records', () => {
  fc.assert(
    fc.property(lines, (all) => {
      const { text = '', ...rest } = plainRecords(chunkOf(all)) ?? {};
      const times = all.map(({ at }) => at);
      expect(parseEntries(text)).toEqual(all.map(({ nanos: _, ...line }) => ({ kind: 'line', ...line })));
      const [from, to] = [Math.min(...times), Math.max(...times)];
      expect(rest).toEqual({ count: all.length, marks: 0, from, to, lastAt: times.at(-1) });
    }),
  );
});

test('either matches JSON.parse or returns undefined for a corrupted chunk', () => {
  fc.assert(
    fc.property(lines, fc.nat(), fc.nat(255), (all, place, byte) => {
      const chunk = chunkOf(all);
      chunk[place % chunk.length] = byte;
      const run = plainRecords(chunk);
      if (run === undefined) return;
      const records = chunk.toString().trimEnd().split('\n');
      expect(parseEntries(run.text)).toEqual(
        records
          .map((record) => JSON.parse(record) as { log: string; stream: string; time: string })
          .map(({ log, stream, time }) => ({
            kind: 'line',
            at: Date.parse(time),
            stream,
            text: log.slice(0, -1),
          })),
      );
    }),
  );
});

test.each([
  ['a partial line', recordOf('part', 'stdout', '2027-01-01T00:00:00Z')],
  ['two lines', recordOf('one\ntwo\n', 'stdout', '2027-01-01T00:00:00Z')],
  ['an escaped newline', recordOf('one<two\n', 'stdout', '2027-01-01T00:00:00Z').replace('003c', '000a')],
  ['a clock that was never set', recordOf('old\n', 'stdout', '1970-01-01T00:00:09Z')],
  ['a time zone', recordOf('far\n', 'stdout', '2027-01-01T00:00:00+01:00')],
  ['a torn record', recordOf('torn\n', 'stdout', '2027-01-01T00:00:00Z').slice(0, -9)],
])('leaves %s to the fallback parser', (_name, record) => {
  expect(plainRecords(Buffer.from(record))).toBeUndefined();
});
