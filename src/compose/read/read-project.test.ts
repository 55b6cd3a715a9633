import { describe, expect, test } from 'vitest';
import { readingOf, readTexts, type Texts } from '../../../test/kit/applications/compose-files.ts';
import { printable } from './printable.ts';
import type { ReadRequest } from './reading.ts';

const file = (lines: string): string =>
  `services:\n  web:\n    image: nginx\n${lines.replace(/^/gm, '    ')}\n`;
const web = (texts: Texts, more?: Partial<ReadRequest>) =>
  readingOf(readTexts(texts, more)).project.services['web']!;
const warnings = (texts: Texts) => readTexts(texts).findings.filter(({ severity }) => severity === 'warning');
const port = { mode: 'ingress', protocol: 'tcp' };

describe('short forms', () => {
  test.each<[string, unknown]>([
    [
      'ports: [22:22, 80]',
      [
        { ...port, target: 22, published: '22' },
        { ...port, target: 80 },
      ],
    ],
    [
      'ports: ["[::1]:53:53/UDP"]',
      [{ ...port, host_ip: '::1', target: 53, published: '53', protocol: 'udp' }],
    ],
    ['ports: ["127.0.0.1::80"]', [{ ...port, host_ip: '127.0.0.1', target: 80 }]],
    [
      'ports: [90-91:80-81]',
      [
        { ...port, target: 80, published: '90' },
        { ...port, target: 81, published: '91' },
      ],
    ],
    ['ports: [90-99:80]', [{ ...port, target: 80, published: '90-99' }]],
    ['ports: [{target: "80", published: 81}, 81:80]', [{ ...port, target: 80, published: '81' }]],
    ['volumes: [/data/]', [{ type: 'volume', target: '/data' }]],
    [
      'volumes: ["./a:/b:ro,Z"]',
      [
        {
          type: 'bind',
          source: './a',
          target: '/b',
          read_only: true,
          bind: { selinux: 'Z', create_host_path: true },
        },
      ],
    ],
    [
      "volumes: ['C:\\a:/b']",
      [{ type: 'bind', source: 'C:\\a', target: '/b', bind: { create_host_path: true } }],
    ],
    ['devices: [/dev/dri]', [{ source: '/dev/dri', target: '/dev/dri', permissions: 'rwm' }]],
    ['extra_hosts: ["a:::1", "b=[::2]"]', ['a=::1', 'b=::2']],
    ['extra_hosts: {a: [10.0.0.1, 10.0.0.2]}', ['a=10.0.0.1', 'a=10.0.0.2']],
    ['dns: 10.0.0.1', ['10.0.0.1']],
    ['gpus: all', [{ count: -1 }]],
    ['build: ./web', { context: './web', dockerfile: 'Dockerfile' }],
    ['labels: [a=b=c, d]', { a: 'b=c', d: '' }],
    [
      'healthcheck: {test: exit 0, interval: 1h1m1.5s}',
      { test: ['CMD-SHELL', 'exit 0'], interval: 3_661_500 },
    ],
    ['mem_limit: 1.5GB', 1.5 * 2 ** 30],
    ['shm_size: 1024', 1024],
    ['read_only: yes', true],
    ['restart: no', 'no'],
    ['command: ""', []],
    [`command: a "b c" 'd\\e' f\\ g "" h"i"`, ['a', 'b c', 'd\\e', 'f g', '', 'hi']],
    ['command: echo $$(date +%s) `a b`', ['echo', '$(date +%s)', '`a b`']],
    ['command: [sleep, 10, sleep]', ['sleep', '10', 'sleep']],
    ['x-mine: {a: 1, b: "1", c: [true, no, ~]}', { a: 1, b: '1', c: [true, 'no', null] }],
  ])('%s', (line, value) => {
    expect((web(file(line)) as Record<string, unknown>)[line.split(':')[0]!]).toEqual(value);
    expect(warnings(file(line))).toEqual([]);
  });

  test('parses a mode as octal if quoted or prefixed with 0, and warns about a likely mistake', () => {
    const text = (mode: string) =>
      `${file(`secrets: [{source: a, mode: ${mode}}]`)}secrets: {a: {external: {name: b}}}`;
    expect(
      ['0440', '0o440', '"440"', '288', '440'].map((mode) => web(text(mode)).secrets?.[0]?.mode),
    ).toEqual([288, 288, 288, 288, 440]);
    expect([warnings(text('288')).length, warnings(text('440')).length]).toEqual([0, 1]);
    expect(printable(readingOf(readTexts(text('0440'))).project)).toMatchObject({
      services: { web: { secrets: [{ target: '/run/secrets/a', mode: '0440' }] } },
      secrets: { a: { name: 'b', external: true } },
    });
  });

  test.each([
    ['no', 'no', 0],
    ['22:22', '22:22', 0],
    ['2024-01-01', '2024-01-01', 0],
    ['12345678901234567890123', '12345678901234567890123', 0],
    ['"010"', '010', 0],
    ['!!str 1.10', '1.10', 0],
    ['True', 'true', 0],
    ['1.10', '1.1', 1],
    ['010', '8', 1],
    ['1_000', '1000', 1],
  ])('parses the environment value %s as %s', (written, value, warned) => {
    const text = file(`environment:\n  A: ${written}`);
    expect([web(text).environment?.['A'], warnings(text).length]).toEqual([value, warned]);
  });

  test('truncates a command at a shell operator, with a warning', () => {
    expect(web(file('command: a b 2>&1 && c')).command).toEqual(['a', 'b']);
    expect(warnings(file('command: a && c'))).toMatchObject([{ line: 4, key: 'services.web.command' }]);
  });
});

describe('variables', () => {
  test.each([
    ['$A ${A} $$A $$$A $ $1 a$', 'a a $A $a $ $1 a$'],
    ['${E:-d}|${E-d}|${U:-d}|${U-d}|${A:-d}', 'd||d|d|a'],
    ['${E:+d}|${E+d}|${U:+d}|${U+d}|${A:+d}', '|d|||d'],
    ['${A:?no}${E?no}', 'a'],
    ['${U:-${V:-<${A}>}}.${A:-${U:?unused}}', '<a>.a'],
    ['${U:-{"a":{}}}}', '{"a":{}}}'],
    ['$D', '${A}'],
    ['${constructor:-none} ${COMPOSE_PROJECT_NAME}', 'none shop'],
  ])('%s', (written, value) => {
    expect(web(file(`user: '${written}'`), { shell: { A: 'a', E: '', D: '${A}' } }).user).toBe(value);
  });

  test('tracks the origin of each part of a string, including command arguments', () => {
    const lines = [
      'command: run --pass=${PW} "${TWO}" $TWO',
      'healthcheck: {test: "ping $PW"}',
      'env_file: web.env',
      'environment: ["URL=u:${NONE}@${HOST:-db}", TWO]',
    ];
    const texts = {
      'compose.yml': file(lines.join('\n')),
      '.env': 'PW=s3\nTWO=loses',
      'web.env': '\nKEY=k$PW',
    };
    const { sources } = readingOf(readTexts(texts, { shell: { TWO: 'a b' } }));
    const parts = (...path: (string | number)[]) => sources.parts(['services', 'web', ...path]);
    const of = (text: string, name: string, from: string, whole = true) => ({
      text,
      variable: { name, from, whole },
    });
    expect([1, 2, 3, 4].map((word) => parts('command', word))).toEqual([
      [{ text: '--pass=' }, of('s3', 'PW', '.env')],
      [of('a b', 'TWO', 'shell')],
      [of('a', 'TWO', 'shell', false)],
      [of('b', 'TWO', 'shell', false)],
    ]);
    expect(parts('healthcheck', 'test', 1)).toEqual([{ text: 'ping ' }, of('s3', 'PW', '.env')]);
    expect(parts('environment', 'URL')).toEqual([
      { text: 'u:' },
      of('', 'NONE', 'unset'),
      { text: '@' },
      of('db', 'HOST', 'default'),
    ]);
    expect(parts('environment', 'TWO')).toEqual([of('a b', 'TWO', 'shell')]);
    expect(parts('environment', 'KEY')).toEqual([of('ks3', 'KEY', 'env_file')]);
    expect(sources.place(['services', 'web', 'environment', 'KEY'])).toEqual({ file: 'web.env', line: 2 });
  });

  test.each<[string, Record<string, string>]>([
    ['# c\n\n export A = b c # d\nB: e#f\nC=', { A: 'b c', B: 'e#f', C: '' }],
    [`A='$B \\n it\\'s' # c`, { A: "$B \\n it's" }],
    ['A="a\\tb\\n\\"\\$B\\\\\\x"', { A: 'a\tb\n"$B\\\\x' }],
    ['A="1\n2"\nB=${A}3', { A: '1\n2', B: '1\n23' }],
    ['\ufeffA=1\r\nB="2\r\n3"\r\n', { A: '1', B: '2\n3' }],
    ['SET\nUNSET', { SET: 'shell' }],
    ['A=Bob’s', { A: 'Bob’s' }],
  ])('parses the env file %j', (text, values) => {
    expect(
      web({ 'compose.yml': file('env_file: a.env'), 'a.env': text }, { shell: { SET: 'shell' } }).environment,
    ).toEqual(values);
  });

  test('a later env file wins, and `environment` wins over all', () => {
    const lines =
      'env_file: [a, {path: b, format: raw}, {path: c, required: false}]\nenvironment: [C=own, D]\nlabel_file: a';
    expect(web({ 'compose.yml': file(lines), a: 'A=a\nB=a\nC=a\nD=a', b: 'B="$b" # b' })).toMatchObject({
      environment: { A: 'a', B: '"$b" # b', C: 'own', D: null },
      labels: { A: 'a' },
    });
  });

  test('the value of a secret is not printed', () => {
    const { project } = readingOf(
      readTexts(`${file('')}secrets: {a: {environment: PW}}`, { shell: { PW: 'hunter2' } }),
    );
    expect(project.secrets?.['a']?.content).toBe('hunter2');
    expect(JSON.stringify(printable(project))).not.toContain('hunter2');
  });
});

describe('several files', () => {
  const two = { files: ['compose.yml', 'over.yml'] };
  test.each<[string, string, unknown]>([
    ['command: a b', 'command: [c]', ['c']],
    ['command: a', 'command: null', undefined],
    [
      'healthcheck: {test: [CMD, a], retries: 2}',
      'healthcheck: {test: b}',
      { test: ['CMD-SHELL', 'b'], retries: 2 },
    ],
    [
      'environment: [A=1, B=2, C=3, D=4]',
      'environment: {B: x, C: !reset null, D: }',
      { A: '1', B: 'x', D: null },
    ],
    ['environment: [A=1]', 'environment: !override [B=2]', { B: '2' }],
    ['ports: [80, 81]', 'ports: [{target: 81}, 82]', [80, 81, 82].map((target) => ({ ...port, target }))],
    ['ports: [80]', 'ports: !reset []', undefined],
    ['ports: [80]', 'ports: !override [81]', [{ ...port, target: 81 }]],
    ['volumes: ["./a:/a", /b]', 'volumes: [/a]', ['/a', '/b'].map((target) => ({ type: 'volume', target }))],
    ['dns: a', 'dns: [b, a]', ['a', 'b']],
    ['build: a', 'build: {target: b}', { context: 'a', target: 'b', dockerfile: 'Dockerfile' }],
    ['networks: {default: {aliases: [a]}}', 'networks: [default]', { default: { aliases: ['a'] } }],
    ['logging: {driver: a, options: {b: c}}', 'logging: {driver: d}', { driver: 'd' }],
  ])('merges %s with the override %s', (first, second, value) => {
    const service = web({ 'compose.yml': file(first), 'over.yml': file(second) }, two);
    expect((service as Record<string, unknown>)[first.split(':')[0]!]).toEqual(value);
  });

  test('tracks source lines through anchors, extends, include and overrides', () => {
    const texts = {
      'app/compose.yml':
        'include: [db/db.yml]\nx-a: &a\n  user: a\n  tty: true\nservices:\n  web:\n    <<: *a\n    tty: false\n    extends: {file: ../lib/base.yml, service: base}\n    cap_add: !reset []',
      'app/over.yml': 'services:\n  web:\n    ports:\n      - 81',
      'lib/base.yml':
        'services:\n  root: {image: nginx, cap_add: [ALL]}\n  base:\n    extends: root\n    ports: [80]\n    volumes: ["./conf:/conf"]\n    env_file: base.env',
      'lib/base.env': 'A=1',
      'app/db/db.yml':
        'services:\n  db:\n    image: pg:$TAG\n    build: {target: a}\n    secrets: [pw]\nsecrets:\n  pw: {file: pw.txt}',
      'app/db/.env': 'TAG=16',
    };
    const { project, sources, folder } = readingOf(
      readTexts(texts, { files: ['app/compose.yml', 'app/over.yml'] }),
    );
    expect(folder).toBe('app');
    expect(project).toMatchObject({
      services: {
        web: { image: 'nginx', tty: false, volumes: [{ source: '../lib/conf' }], environment: { A: '1' } },
        db: { image: 'pg:16', build: { context: 'db' } },
      },
      secrets: { pw: { file: './db/pw.txt', name: 'shop_pw' } },
    });
    expect(project.services['web']?.cap_add).toBeUndefined();
    const paths = [
      ['web', 'user'],
      ['web', 'image'],
      ['web', 'ports', 0],
      ['web', 'ports', 1, 'target'],
      ['web', 'init'],
      ['db', 'image'],
    ];
    expect(paths.map((path) => Object.values(sources.place(['services', ...path])).join(':'))).toEqual([
      'app/compose.yml:3',
      'lib/base.yml:2',
      'lib/base.yml:5',
      'app/over.yml:4',
      'app/compose.yml:6',
      'app/db/db.yml:3',
    ]);
  });
});

test('selects services by profile', () => {
  const text = `${file('depends_on: {debug: {required: false}}')}  debug: {image: a, profiles: [dev]}`;
  const names = (more: Partial<ReadRequest>) =>
    Object.keys(readingOf(readTexts(text, more)).project.services).join();
  const choices = [{}, { profiles: ['dev'] }, { profiles: ['*'] }, { shell: { COMPOSE_PROFILES: 'a, dev' } }];
  expect(choices.map(names)).toEqual(['web', 'web,debug', 'web,debug', 'web,debug']);
  expect(web(text).depends_on).toBeUndefined();
});

test('takes the project name from the flag, variable, name key or directory, in that order', () => {
  const name = (text: string, more: Partial<ReadRequest>) =>
    readingOf(readTexts(text + file(''), more)).project.name;
  const shell = { COMPOSE_PROJECT_NAME: 'b' };
  expect(name('name: c\n', { name: 'a', shell })).toBe('a');
  expect(name('name: c\n', { shell })).toBe('b');
  expect(name('name: ${N:-c}\n', {})).toBe('c');
  expect(name('', { folderName: '_My Shop.2' })).toBe('myshop2');
});

test('parses tab-indented JSON', () => {
  const json = JSON.stringify({ services: { web: { image: 'a/b', tty: true, ports: [80] } } }, null, '\t');
  expect(web(json.replace('/', '\\/'))).toMatchObject({ image: 'a/b', tty: true, ports: [{ target: 80 }] });
});

test('treats JavaScript property names such as __proto__ as ordinary keys', () => {
  const { project } = readingOf(
    readTexts('services:\n  __proto__:\n    image: a\n    environment: {__proto__: b, constructor: c}'),
  );
  expect(JSON.stringify(printable(project))).toContain(
    '{"__proto__":{"image":"a","environment":{"__proto__":"b","constructor":"c"}',
  );
  expect(readTexts(file('depends_on: [constructor]')).reading).toBeUndefined();
  expect(readTexts(file('toString: a')).reading).toBeUndefined();
});
