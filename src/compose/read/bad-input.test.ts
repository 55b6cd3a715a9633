import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { readingOf, readTexts, type Texts } from '../../../test/kit/applications/compose-files.ts';

const file = (lines: string): string =>
  `services:\n  web:\n    image: nginx\n${lines.replace(/^/gm, '    ')}\n`;
const withEnv = (text: string): Texts => ({ 'compose.yml': file(''), '.env': text });
const times = (count: number, line: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => line(index)).join('\n');

function refusals(texts: Texts): string[] {
  const { reading, findings } = readTexts(texts, { shell: { PW: 'hunter2', QUOTED: 'hunter2"' } });
  expect(reading).toBeUndefined();
  expect(JSON.stringify(findings)).not.toContain('hunter2');
  return findings
    .filter(({ severity }) => severity === 'refused')
    .map(({ file, line, key, text }) => `${file}:${line} ${key}: ${text}`);
}

test.each<[Texts, RegExp]>([
  [file('enviroment: []'), /:4 services.web.enviroment: .*Did you mean "environment"/],
  [file('replicas: 2'), /belongs under "deploy"/],
  ['web:\n  image: a', /:1 web: .*under "services:"/],
  [file('ports: 80'), /:4 services.web.ports: This must be a list/],
  [file('ports:\n  - 80\n  - 70000'), /:6 services.web.ports\[1\]: "70000" is not a valid port/],
  [file('ports: [1-2:1-3]'), /different lengths/],
  [file('ports: ["$PW:80"]'), /"\$\{PW\}:80" is not a valid port/],
  [file('ports: [{published: 80}]'), /"target" is missing/],
  [file('stop_grace_period: 30'), /with a unit/],
  [file('mem_limit: 1,5g'), /not a size/],
  [file('deploy: {replicas: $PW}'), /not a whole number/],
  [file('deploy: {mode: globl}'), /did you mean "global"/],
  [file('volumes: [":/a"]'), /an empty section/],
  [file('volumes: [data:/a]'), /Undefined volume "data"/],
  [file('networks: [proxy]'), /:4 services.web.networks.proxy: Undefined network "proxy"/],
  [file('healthcheck: {test: [curl, a]}'), /must start with CMD/],
  [file('command: a $QUOTED'), /unclosed quote or bracket, possibly in a variable's value/],
  [file('environment:\n  - A=hunter2: b'), /:5 .*put the item in quotes/],
  [file('environment: A=hunter2'), /must be a list of NAME=VALUE/],
  [file('A=hunter2: b'), /Unknown Compose key/],
  [file('environment:\n  A: *hunter2'), /:5 .*starts an alias/],
  [file('environment:\n  A: !hunter2'), /:5 .*starts a tag/],
  [file('environment:\n  A: @hunter2'), /:5 .*cannot start/],
  [file('environment:\n  A: {{hunter2}}'), /:5 /],
  [file('user: "hunter2\\q"'), /:4 .*backslash/],
  [file('user: ${A'), /:4 services.web.user: Unterminated/],
  [file('user: ${A:hunter2}'), /Invalid interpolation format/],
  [file('user: ${A:?say who}'), /A is required \(say who\)/],
  [file('image: again'), /:4 .*already defined on line 3/],
  [file('command: run –hunter2'), /:4 .*typographic dash/],
  [file('environment:\n  - A=“hunter2”'), /:5 .*typographic quote/],
  [file('user:\u00a0a'), /:4 .*non-breaking space/],
  [file('user: a\u001b[0m'), /:4 .*control character/],
  ['services:\n\tweb:\n\t\timage: a', /:2 .*a tab/],
  ['{"services": {"web": {"image": "a"}}', /:1 /],
  ['', /:0 services: The file has no services/],
  ['- a', /top level must be a mapping/],
  [{}, /compose.yml:0 .*does not exist/],
  [file('env_file: gone'), /:4 services.web.env_file\[0\]: The file gone does not exist/],
  [withEnv('A=1\nB="hunter2\nC=3'), /^.env:2 B: .*unterminated/],
  [withEnv('A="1\n2"\nhunter2 x'), /^.env:3 .*Expected NAME=VALUE/],
  [withEnv('A="a"hunter2'), /after the closing quote/],
  [withEnv('A=‘hunter2’'), /typographic quote/],
  [file('depends_on: [web]'), /cycle detected: web -> web/],
  [`${file('links: [db]')}  db: {image: a, profiles: [b]}`, /inactive profile/],
  [file('scale: 1\ndeploy: {replicas: 2}'), /conflicts with/],
  [file('extends: wbe'), /did you mean "web"/],
  [file('extends: web'), /Circular reference in extends/],
  [
    { 'compose.yml': 'include: [a/b.yml]', 'a/b.yml': 'include: [../compose.yml]' },
    /compose.yml -> a\/b.yml -> compose.yml/,
  ],
  ['include: ["oci://example.com/a"]', /Remote files are not supported/],
  ['x-a: &a [*a]', /the anchor that contains it/],
])('refuses %j', (texts, reason) => expect(refusals(texts)[0]).toMatch(reason));

test("reports all of a file's errors at once, in line order", () => {
  const lines = refusals(file('portz: []\nuser: ${A\ntty: maybe\nimage: b')).map(
    (text) => text.split(' ')[0],
  );
  expect(lines).toEqual([4, 5, 6, 7].map((line) => `compose.yml:${line}`));
});

test.each([
  ['user: "a\u00a0b"', /non-breaking space/],
  ['user: |\n  say “a”', /typographic quote/],
  ['user: pa$hunter2', /use \$\$/],
  ['user: ${NAME}', /NAME is not set/],
  ['environment:\n  - A=1\n   - B=2', /indented too far/],
  ['labels:\n  a.${B}: c', /not interpolated in keys/],
  ['volumes: ["./a:/b:readonly"]', /unknown option/],
])('warns of %j', (lines, reason) => {
  const { findings } = readTexts(`# “a comment”\u00a0is free\n${file(lines)}`);
  expect(findings).toMatchObject([{ severity: 'warning', text: expect.stringMatching(reason) }]);
  expect(findings[0]?.text).not.toContain('hunter2');
});

describe('rejects input that expands excessively', () => {
  const includes = Array.from({ length: 40 }, (_, n) => [
    `${n}.yml`,
    `include: [${n + 1}.yml, {path: ${n + 1}.yml, project_directory: .}]`,
  ]);
  test.each<[string, Texts, RegExp]>([
    [
      'aliases',
      `x-0: &a0 [a]\n${times(40, (n) => `x-${n + 1}: &a${n + 1} [*a${n}, *a${n}]`)}`,
      /expands to more than/,
    ],
    ['variables', withEnv(`A=12345678\n${times(60, () => 'A=$A$A')}`), /expands to more than/],
    ['ranges', file('ports: [1-65535]'), /expands to more than/],
    [
      'includes',
      {
        ...Object.fromEntries(includes),
        'compose.yml': 'include: [0.yml]',
        '40.yml': `x-a: ${'a'.repeat(100_000)}\n${file(`user: ${'a'.repeat(100_000)}`)}`,
      },
      /expands to more than/,
    ],
    ['brackets', `x-a: ${'['.repeat(5_000)}${']'.repeat(5_000)}`, /nested/],
    ['defaults', file(`user: ${'${A:-'.repeat(100)}${'}'.repeat(100)}`), /nested/],
    ['documents', '---\na: b\n'.repeat(21), /more than 20 YAML documents/],
    ['a large file', `# ${'a'.repeat(1 << 20)}`, /exceeds the 1 MiB limit/],
  ])('%s', (_, texts, reason) => expect(refusals(texts).join()).toMatch(reason));
});

describe('properties', () => {
  const settings = { seed: 18, numRuns: 150 };
  const awkward = fc.string({ unit: fc.constantFrom(...'ab1 .-$"\'\\#:={}&;é\n\t'.split('')) });

  test('preserves any value from an env file or in a command argument', () => {
    const property = fc.property(awkward, (value) => {
      const quoted = `"${value.replace(/["\\]/g, '\\$&')}"`;
      const command = `run ${quoted}`.replaceAll('$', '$$$$');
      const compose = JSON.stringify({ services: { web: { image: 'a', command, user: '${A}' } } });
      const { project, sources } = readingOf(
        readTexts({ 'compose.yml': compose, '.env': `A=${quoted.replaceAll('$', '\\$')}` }),
      );
      expect(project.services['web']).toMatchObject({ command: ['run', value], user: value });
      expect(
        sources
          .parts(['services', 'web', 'command', 1])
          .map(({ text }) => text)
          .join(''),
      ).toBe(value);
    });
    fc.assert(property, settings);
  });

  test('a corrupted file is parsed or rejected with a line number, and never leaks a password', () => {
    const sound = file(
      'command: a "$PW"\nports: ["80:80", {target: 1}]\nvolumes:\n  - ./a:/b:ro\nenvironment: &e\n  A: ${PW:-b}\nlabels: {<<: *e}\nmem_limit: 1g',
    );
    const damage = fc.tuple(
      fc.nat(sound.length),
      fc.nat(4),
      fc.constantFrom(...'\n\t:-[]{}"\'&*!|>$#?% '.split(''), '$PW', '', '---\n'),
    );
    const property = fc.property(fc.array(damage, { minLength: 1, maxLength: 3 }), (damages) => {
      const text = damages.reduce(
        (all, [at, cut, put]) => all.slice(0, at) + put + all.slice(at + cut),
        sound,
      );
      const { reading, findings } = readTexts(text, { shell: { PW: 'hunter2' } });
      expect(
        reading !== undefined || findings.some(({ severity, line }) => severity === 'refused' && line > 0),
      ).toBe(true);
      expect(JSON.stringify(findings)).not.toContain('hunter2');
    });
    fc.assert(property, { ...settings, numRuns: 400 });
  });

  test('never throws on a value of the wrong type', () => {
    const key = fc.constantFrom(
      ...'build deploy ports volumes depends_on networks extra_hosts ulimits env_file extends secrets gpus healthcheck test target source path type'.split(
        ' ',
      ),
    );
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.constantFrom<unknown>(null, '', 'web', 1, true),
        fc.array(tie('value'), { maxLength: 2 }),
        fc.dictionary(key, tie('value'), { maxKeys: 2 }),
      ),
    }));
    const property = fc.property(key, value, (name, given) => {
      const { reading, findings } = readTexts(
        stringify({ services: { web: { image: 'a', [name]: given } } }),
      );
      expect(reading !== undefined || findings.length > 0).toBe(true);
    });
    fc.assert(property, { ...settings, numRuns: 400 });
  });
});
