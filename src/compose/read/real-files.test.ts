/** Compares the parsing of real files with the reference implementation. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  expectedOf,
  noSharedCompose,
  readFromDisk,
  readingOf,
  readShared,
  readTexts,
  sharedCompose,
} from '../../../test/kit/applications/compose-files.ts';
import { because } from '../../../test/kit/skips.ts';
import { decodeText } from '../../base/read-text.ts';
import { printable } from './printable.ts';
import type { ReadResult } from './reading.ts';

/**
 * Normalizes compose-go's output, which includes empty structs and unset commands but omits false and default values.
 */
function comparable(value: unknown): unknown {
  const text = JSON.stringify(value, (key, child: unknown) => {
    if (/^(ipam|bind|volume|resources|placement)$/.test(key)) {
      return Object.keys(child as object).every((name) => name === 'create_host_path') ? undefined : child;
    }
    return child === false && key !== 'required'
      ? undefined
      : /^(command|entrypoint)$/.test(key)
        ? (child ?? undefined)
        : child;
  });
  return JSON.parse(text);
}

/**
 * compose-go also had these variables. The directory's `env` file omits them because no file references them with `$`.
 */
const shell = {
  S3_ENDPOINT_URL: 's3_endpoint_url',
  MAIL_HOST: 'mail_host',
  MAIL_PORT: '8080',
  TRUST_PROXY: 'trust_proxy',
  REG_TOKEN: 'reg_token',
};

const read = (result: ReadResult): unknown => comparable(printable(readingOf(result).project));

describe.skipIf(because(noSharedCompose))('the files of ../shared/compose', () => {
  const expected = expectedOf<{ file: string; project: unknown }>('.');

  test('are all read as compose-go reads them', () => {
    expect(expected.length).toBeGreaterThan(100);
    for (const { file, project } of expected) {
      expect.soft(read(readShared('.', file, { name: 'sample', shell })), file).toEqual(comparable(project));
    }
  });

  test('the reader supports every service key in the specification', () => {
    const schema = JSON.parse(readFileSync(join(sharedCompose, 'compose-spec.schema.json'), 'utf8'));
    const keys = Object.keys((schema.definitions ?? schema.$defs).service.properties);
    const { findings } = readTexts(`services:\n  web:\n${keys.map((key) => `    ${key}:\n`).join('')}`);
    expect(findings.map(({ text }) => text)).toEqual(['The service requires "image" or "build".']);
  });

  const utf8 = (text: string): Uint8Array => Buffer.from(text);
  const crlf = (text: string): string => text.replaceAll('\n', '\r\n');
  const indented = (by: (spaces: string) => string) => (text: string) => utf8(text.replace(/^ +/gm, by));
  const ways: readonly (readonly [string, (text: string) => Uint8Array, RegExp | undefined])[] = [
    ['with CRLF', (text) => utf8(crlf(text)), undefined],
    ['by Notepad, with a byte-order mark', (text) => utf8(`\ufeff${crlf(text)}`), undefined],
    ['by PowerShell, in UTF-16', (text) => Buffer.from(`\ufeff${crlf(text)}`, 'utf16le'), undefined],
    ['in UTF-16 BE', (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(), undefined],
    ['without a trailing newline', (text) => utf8(text.trimEnd()), undefined],
    ['with tabs', indented((spaces) => spaces.replaceAll('  ', '\t')), /a tab/],
    ['with no-break spaces', indented((spaces) => '\u00a0'.repeat(spaces.length)), /non-breaking space/],
    [
      'with every second space no-break',
      indented((spaces) => spaces.replaceAll('  ', ' \u00a0')),
      /non-breaking space/,
    ],
    ['with typographic quotes', (text) => utf8(text.replace(/(["'])(.*?)\1/g, '“$2”')), /typographic quote/],
    ['with dashes for bullets', (text) => utf8(text.replace(/^( +)- /gm, '$1– ')), /typographic dash/],
    ['inside a Markdown code fence', (text) => utf8(`\`\`\`yaml\n${text}\`\`\`\n`), /Markdown code fences/],
  ];

  describe.each(['files/dokploy/zulip.yml', 'files/dokploy/zabbix.yml', 'files/awesome-compose/fastapi.yml'])(
    '%s',
    (file) => {
      test.each(ways)(
        'parse identically when saved %s, or are rejected with a line number',
        (_, save, reason) => {
          const path = join(sharedCompose, file);
          const result = readShared('.', file, {
            name: 'sample',
            read: (one) =>
              one === path ? decodeText(save(readFileSync(path, 'utf8')), one) : readFromDisk(one),
          });
          if (!reason)
            expect(read(result)).toEqual(comparable(expected.find((one) => one.file === file)?.project));
          else {
            expect(result.reading).toBeUndefined();
            const first = result.findings.find(({ severity }) => severity === 'refused');
            expect(first?.text).toMatch(reason);
            expect(first?.line).toBeGreaterThan(0);
          }
        },
      );
    },
  );
});
