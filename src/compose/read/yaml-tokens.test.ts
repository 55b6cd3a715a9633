/** Non-standard YAML that Compose accepts. The expected values come from `docker compose config`. */
import fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Lexer, Parser, stringify } from 'yaml';
import { readingOf, readTexts } from '../../../test/kit/applications/compose-files.ts';
import { tokensOf } from './yaml-tokens.ts';

const file = (lines: string): string => `x-b: &b {user: me}\nservices:\n  a:\n    ${lines}\n    image: x\n`;

test.each<[string, object]>([
  [`user: '{\n  "a": "it''s"\n\n}'`, { user: `{ "a": "it's"\n}` }],
  ['user: "a\\"\n\tb\\\nc" # d', { user: 'a" bc' }],
  ['command: [\n"a\nb",\n  c\n d, # e\n\t"]"\n]', { command: ['a b', 'c d', ']'] }],
  ['labels: {\na: b,\n    c: "d\n}"\n  }\n    tty: true', { labels: { a: 'b', c: 'd }' }, tty: true }],
  ['command:\n    - "a\n- b"\n    - |\n      "c\n    - d', { command: ['a - b', '"c\n', 'd'] }],
  ['command: [a,#b\n      "c"]#d\n    user: "e"#f', { command: ['a', 'c'], user: 'e' }],
  ['!!merge <<: *b', { user: 'me' }],
])('%j', (lines, expected) => {
  const result = readTexts(file(lines));
  const { project, sources } = readingOf(result);
  expect(project.services['a']).toMatchObject({ ...expected, image: 'x' });
  expect(sources.place(['services', 'a', 'image']).line).toBe(4 + lines.split('\n').length);
  expect(result.findings).toEqual([]);
});

test.each([
  ['user: "a\n    hostname: "b"', 4],
  ['command: [a\n    ports: [80]', 5],
  ['user: "a\nb"\n    hostname: "c\n    domainname: "d"', 6],
])('still rejects %j with a line number', (lines, line) => {
  expect(readTexts(file(lines)).findings).toMatchObject([{ severity: 'refused', line }]);
});

test('matches the standard lexer on valid YAML, and never drops characters from other input', () => {
  const same = fc.property(fc.jsonValue(), fc.constantFrom('flow', 'block'), (value, collectionStyle) => {
    const text = stringify({ a: value }, { collectionStyle, lineWidth: 20 });
    expect([...tokensOf(text)]).toEqual([...new Lexer().lex(text)]);
  });
  fc.assert(same, { seed: 31 });
  const pieces = fc.constantFrom('a: ', '- ', '\n', '  ', '"', "'", '[', ']', '{', '}', ',', 'b', ' #', '|');
  const whole = fc.property(fc.string({ unit: pieces, maxLength: 30, size: 'max' }), (text) => {
    expect([...tokensOf(text)].join('').replace(/[^\P{Cc}\n]/gu, '')).toBe(text);
  });
  fc.assert(whole, { seed: 31, numRuns: 1_000 });
});

test.each(['[', '{a: ', '- ', '[\n'])('rejects %j repeated 200,000 times without parsing it all', (step) => {
  const parsed = vi.spyOn(Parser.prototype, 'next');
  onTestFinished(() => void vi.restoreAllMocks());
  const { findings } = readTexts(`x-é:\n  ${step.repeat(200_000)}`);
  expect(findings[0]).toMatchObject({ severity: 'refused', text: expect.stringContaining('nested') });
  expect(parsed.mock.calls.length).toBeLessThan(1_000);
});

test.each(['Der „Laden“', 'Café “Sonne”', '« x »', '“Sonne” am See'])(
  '%s is read with a warning',
  (title) => {
    const result = readTexts({
      'compose.yml': file(`hostname: ${title}\n    environment:\n      - A=${title}\n      - B`),
      '.env': `B=${title}`,
    });
    expect(readingOf(result).project.services['a']).toMatchObject({
      hostname: title,
      environment: { A: title, B: title },
    });
    expect(result.findings.map(({ severity }) => severity)).toEqual(['warning', 'warning', 'warning']);
  },
);
