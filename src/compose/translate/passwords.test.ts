import fc from 'fast-check';
import { expect, test } from 'vitest';
import { lineOf, specOf, translated, whatRuns } from '../../../test/kit/applications/compose-apps.ts';
import { readingOf, readTexts } from '../../../test/kit/applications/compose-files.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { holdsPassword } from '../../model/passwords.ts';
import { fillReferences } from '../../model/references.ts';
import { exportApplication } from '../export/export.ts';
import { redactedProject } from './redact.ts';

const valuesOf = ({ secrets }: ApplicationSpec) =>
  Object.fromEntries(
    secrets.map(({ name, base64 }) => [name, base64 && Buffer.from(base64, 'base64').toString()]),
  );
const envOf = ({ services }: ApplicationSpec, at = 0) =>
  Object.fromEntries(services[at]?.lrp.env.map(({ name, value }) => [name, value]) ?? []);

test('definitions contain only references, and secrets hold the values', () => {
  const result = translated(
    {
      'compose.yml': `
services:
  db:
    image: db:\${TAG}
    ports: ["\${PORT}:80"]
    command: serve --requirepass \${REDIS_PASSWORD} --other \${OTHER_TOKEN:-fallback}
    env_file: db.env
    environment:
      VERSION: \${TAG} \${PORT} \${LEVEL:-info}
      FROM_SHELL:
      ROOT_PASSWORD: hunter-2
      URL: postgres://me:in-url@db/x
      DB_PASSWORD_FILE: /run/x
    healthcheck: {test: ping -phunter-2}`,
      '.env': 'TAG=17\nPORT=81\nREDIS_PASSWORD=from-env',
      'db.env': 'USER=from-file\nEMPTY=',
    },
    { shell: { FROM_SHELL: 'from-shell' } },
  );
  const spec = specOf(result);
  expect(valuesOf(spec)).toEqual({
    shop_REDIS_PASSWORD: 'from-env',
    shop_OTHER_TOKEN: 'fallback',
    shop_FROM_SHELL: 'from-shell',
    shop_db_env_USER: 'from-file',
    shop_db_ROOT_PASSWORD: 'hunter-2',
    shop_db_URL: 'in-url',
  });
  expect(envOf(spec)).toMatchObject({
    VERSION: '17 81 info',
    URL: 'postgres://me:${db_URL}@db/x',
    DB_PASSWORD_FILE: '/run/x',
    EMPTY: '',
  });
  expect(spec.services[0]?.lrp).toMatchObject({
    action: { args: ['serve', '--requirepass', '${REDIS_PASSWORD}', '--other', '${OTHER_TOKEN}'] },
    healthcheck: { test: ['CMD-SHELL', 'ping -p${db_ROOT_PASSWORD}'] },
  });
  expect(JSON.stringify([result.findings, spec.services, exportApplication(spec)])).not.toMatch(
    /from-|hunter|in-url|fallback/,
  );
});

test.each([
  'PGPASSWORD',
  'db.password',
  'apiKey',
  'JWT_SECRET',
  'SECRET_KEY_BASE',
  'SERVICE_PASSWORD_DB',
  'MYSQL_PWD',
  'SMTP_PASS',
])('treats %s as a password variable', (name) => expect(holdsPassword(name, 'x')).toBe(true));
test.each(['KEYCLOAK_ADMIN', 'PWD', 'TOKEN_TTL', 'SSH_KEY_PATH', 'BYPASS', 'MONKEY'])(
  'does not treat %s as a password variable',
  (name) => expect(holdsPassword(name, 'x')).toBe(false),
);

test('rejects a password in a field that cannot hold secrets, without revealing it', () => {
  const file = 'services: {a: {image: a, labels: {x: "${API_TOKEN}"}, volumes: ["./${API_TOKEN}.txt:/x"]}}';
  const shell = { API_TOKEN: 'tok-123' };
  const said = translated(file, { shell }).findings.map(lineOf).join('\n');
  expect(said).toContain('refused services.a.labels.x: ${API_TOKEN} looks like a password');
  expect(said).not.toContain('tok-123');
  expect(
    specOf(translated(`${file}\nx-skep: {plain: [API_TOKEN]}`, { shell })).services[0]?.lrp.labels,
  ).toEqual({ x: 'tok-123' });
});

test('a variable that names an image is not mistaken for a password', () => {
  const file = 'services: {a: {image: "${TOKEN_SERVICE_IMAGE}"}}';
  const spec = specOf(translated(file, { shell: { TOKEN_SERVICE_IMAGE: 'tokens:1' } }));
  expect(spec.services[0]?.lrp.image).toBe('tokens:1');
});

test('stores a config that contains a secret as a secret', () => {
  const file =
    'services: {a: {image: a, configs: [c, d]}}\nconfigs: {c: {content: "x=${X}"}, d: {content: "é"}}';
  const spec = specOf(translated(file, { shell: { X: 'y' } }));
  expect(spec.secrets.map(({ kind }) => kind)).toEqual(['secret', 'file']);
  expect(valuesOf(spec)).toEqual({ shop_c: 'x=y', shop_d: 'é' });
});

test('in an edited export, a new value does not overwrite a secret that another service keeps', () => {
  const file = `x-skep: {stored: [a_PASSWORD]}
services:
  a: {image: a, environment: {PASSWORD: new}}
  b: {image: b, environment: {P: "\${a_PASSWORD}"}}`;
  const result = translated(file);
  expect(result.findings).toEqual([]);
  expect(valuesOf(specOf(result))).toEqual({ shop_a_PASSWORD: undefined, shop_a_PASSWORD_2: 'new' });
});

test('the container gets the same value as with Compose, even after an export', () => {
  const text = fc.string({
    unit: fc.constantFrom('$', '{', '}', 'A', '${A}', ' ', '"', '\n', 'é', '😀', '“', '\t', '#'),
    maxLength: 6,
  });
  fc.assert(
    fc.property(text, text, text, (before, value, after) => {
      const written = `${before.replaceAll('$', '$$$$')}\${A}${after.replaceAll('$', '$$$$')}`;
      const file = JSON.stringify({ services: { a: { image: 'a', environment: { X: written } } } });
      const spec = specOf(translated(file, { shell: { A: value } }));
      const values = new Map(Object.entries(valuesOf(spec)).map(([name, one]) => [name.slice(5), one ?? '']));
      expect(fillReferences(envOf(spec)['X'] ?? '', values)).toBe(before + value + after);
      expect(whatRuns(specOf(translated(exportApplication(spec))))).toEqual(whatRuns(spec));
    }),
    { examples: [['', '', ' \n']] },
  );
});

test.each([
  'environment: {BROKERS: "amqp://a:one-pw@x,amqp://a:two-pw@y"}',
  'environment: {DB: "Server=db;User Id=sa;Password=one-pw;Encrypt=false"}',
  'environment: {DB: "jdbc:mysql://db/x?user=me&password=one-pw"}',
  'environment: {JAVA_OPTS: "-Xmx1g -Ddb.password=one-pw"}',
  'environment: {PAPERLESS_DBPASS: one-pw, REDISCLI_AUTH: two-pw}',
  'environment: {MINIO_SECRETKEY: one-pw, ADMINPW: two-pw}',
  'command: celery --broker redis://:one-pw@redis/0',
  'healthcheck: {test: mysqladmin ping --password=one-pw}',
])('extracts every password from %s', (line) => {
  const spec = specOf(translated(`services: {a: {image: a, ${line}}}`));
  expect(JSON.stringify(spec.services)).not.toContain('-pw');
  expect(Object.values(valuesOf(spec))).toEqual(line.match(/\w+-pw/g));
  expect(whatRuns(specOf(translated(exportApplication(spec))))).toEqual(whatRuns(spec));
});

test('does not treat shell expansions in the container as passwords', () => {
  const test = 'ping --password="$$(cat /run/x)" --password=$$PW mysql://me:$$PW@db';
  expect(specOf(translated(`services: {a: {image: a, healthcheck: {test: '${test}'}}}`)).secrets).toEqual([]);
});

test('keeps build passwords off the docker command line', () => {
  const file = 'services: {a: {build: {context: ., args: {NPM_TOKEN: "${T}", LEVEL: "2"}}}}';
  const [build] = translated(file, { shell: { T: 'tok-123' } }).builds;
  expect(build?.args).toEqual(expect.arrayContaining(['--build-arg=NPM_TOKEN', '--build-arg=LEVEL=2']));
  expect(build?.env).toEqual({ NPM_TOKEN: 'tok-123' });
});

const notesOf = (line: string) => translated(`services: {a: {image: a, ${line}}}`).findings.map(lineOf);

test.each([
  'command: [redis-server, --requirepass, one-pw]',
  'entrypoint: [serve, --password], command: [one-pw]',
  'command: [proxy, --cookie-secret=one-pw]',
  'command: tunnel run --token one-pw',
  'entrypoint: serve --db-password one-pw',
  'healthcheck: {test: mysqladmin ping -uroot -pone-pw}',
  'healthcheck: {test: [CMD, redis-cli, -a, one-pw, ping]}',
  'environment: {DSN: "me:one-pw@tcp(db:3306)/x"}',
  'environment: {ARGS: "--requirepass one-pw"}',
  'command: [redis-server, --requirepass, "one-pw; and more"]',
])('stores the password in %s as a secret', (line) => {
  const text = `services: {a: {image: a, ${line}}}`;
  const spec = specOf(translated(text));
  expect(valuesOf(spec)).toEqual({ shop_a_inline_password: /one-pw(; and more)?/.exec(line)?.[0] });
  expect(JSON.stringify(spec.services)).toContain('${a_inline_password}');
  expect(JSON.stringify([spec.services, redactedProject(readingOf(readTexts(text)))])).not.toMatch(
    /one-pw|more/,
  );
});

test('the project that --check prints has placeholders instead of passwords', () => {
  const reading = readingOf(
    readTexts({
      'compose.yml': `
x-common: {API_TOKEN: pw-anchor}
services:
  a:
    image: "a:\${TAG}"
    env_file: a.env
    command: [serve, Pw-literal-1]
    build: {context: ., args: {NPM_TOKEN: "\${DB}"}}
    environment: {URL: "db://me:\${DB}@db", DB_PASSWORD: Pw-literal-1, DSN: "db://me:pw-url@db", MODE: fast}`,
      '.env': 'TAG=7\nDB=pw-env',
      'a.env': 'OTHER=pw-file',
    }),
  );
  const project = redactedProject(reading);
  expect(JSON.stringify(project)).not.toMatch(/pw-/i);
  expect(project.services['a']).toMatchObject({
    image: 'a:7',
    environment: { URL: 'db://me:${DB}@db', DB_PASSWORD: '(hidden)', OTHER: '${OTHER}', MODE: 'fast' },
  });
});

test.each([
  'command: httpd -p 80 -a all -production --password-file /run/x --password --verbose',
  'command: serve --password=one-pw',
  'healthcheck: {test: \'mysqladmin ping -p$$PW -p"$$(cat /x)" && ls -pl; redis-cli -p 6379 -a "$$PW"\'}',
  'environment: {DB_PASSWORD: one-pw, DSN: "me:one-pw@tcp(db)/x"}, command: redis-server --requirepass one-pw',
])('no note for %s', (line) => expect(notesOf(line)).toEqual([]));
