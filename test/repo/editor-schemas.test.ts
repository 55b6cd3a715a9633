/** Checks that the editor schemas accept what Skep accepts, and reject common mistakes. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { currentPage } from '../../scripts/reference.ts';
import { agentConfigSchema, checkAgentConfig } from '../../src/daemon/core/agent-config.ts';
import { translated } from '../kit/applications/compose-apps.ts';
import { root } from './sources.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');

/** Returns a function that lists the invalid paths in a YAML text. Throws on an unknown schema keyword. */
function validatorOf(file: string): (yaml: string) => string[] {
  const ajv = new Ajv({ strictTypes: false, validateFormats: false, allErrors: true });
  const validate = ajv.compile(JSON.parse(currentPage(`docs/reference/${file}`)) as object);
  return (yaml) =>
    validate(parse(yaml, { merge: true }))
      ? []
      : (validate.errors ?? []).map(({ instancePath, params }) =>
          [instancePath, params['additionalProperty'] ?? params['missingProperty'] ?? []].flat().join('/'),
        );
}

const examples = globSync(['README.md', 'docs/**/*.md'], { cwd: root }).flatMap((page) =>
  [...read(page).matchAll(/^```yaml\n([\s\S]*?)^```/gm)].map(([, yaml = '']) => ({ page, yaml })),
);

describe('x-skep', () => {
  const faultsOf = validatorOf('compose.schema.json');
  const service = (fields: string): string =>
    `services: {web: {image: "shop:7", expose: [80], x-skep: {${fields}}}}`;
  const volume = (fields: string): string =>
    `services: {db: {image: db, volumes: ["data:/data"]}}\nvolumes: {data: {x-skep: {${fields}}}}`;
  const isRefused = (yaml: string): boolean => translated(yaml).spec === undefined;

  test("accepts the manual's examples", () => {
    const own = examples.filter(({ yaml }) => yaml.includes('x-skep:'));
    expect(own.length).toBeGreaterThan(5);
    expect(own.flatMap(({ page, yaml }) => faultsOf(yaml).map((fault) => `${page} ${fault}`))).toEqual([]);
  });

  test.each([
    service('routes: [shop.example.com, {name: shop.example.com/admin, port: 80, https: "off"}]'),
    service('watchImage: true'),
    service('watchImage: false'),
    service('logBytesPerSecond: 1.5MiB'),
    service('schedules: {nap: {cron: daily, command: [sleep, 5]}}'),
    service('setup: {kind: try, action: {kind: run, path: sleep, args: [5], env: [{name: A, value: true}]}}'),
    service('lrp: {memoryMb: 64, healthcheck: null, placement: {tags: [edge]}}'),
    service('priority: "${PRIORITY:-5}"'),
    volume('backup: "off", standby: false'),
    volume('backup: {target: /mnt/backups/data}'),
    'services:\n  web:\n    image: shop\n    x-skep:\n    x-other: 1\nvolumes:\n  data:\n',
  ])('the schema and Skep both accept %s', (yaml) =>
    expect([faultsOf(yaml), isRefused(yaml)]).toEqual([[], false]),
  );

  test.each([
    [service('route: [shop.example.com]'), '/services/web/x-skep/route'],
    [service('routes: shop.example.com'), '/services/web/x-skep/routes'],
    [service('routes: [{name: shop.example.com, port: 70000}]'), '/services/web/x-skep/routes/0/port'],
    [service('routes: [{port: 80}]'), '/services/web/x-skep/routes/0/name'],
    [service('watchImage: daily'), '/services/web/x-skep/watchImage'],
    [service('logBytesPerSecond: many'), '/services/web/x-skep/logBytesPerSecond'],
    [service('reload: {/etc/a.conf: KILL}'), '/services/web/x-skep/reload/~1etc~1a.conf'],
    [
      service('setup: {kind: try, action: {kind: run, program: ls}}'),
      '/services/web/x-skep/setup/action/program',
    ],
    [service('lrp: {memoryMb: much}'), '/services/web/x-skep/lrp/memoryMb'],
    [service('lrp: {guid: other}'), '/services/web/x-skep/lrp/guid'],
    [volume('backup: daily'), '/volumes/data/x-skep/backup'],
    [`${service('')}\nx-skep: {plain: LOG_LEVEL}`, '/x-skep/plain'],
  ])('the schema and Skep both reject %s', (yaml, place) => {
    expect(faultsOf(yaml)).toContain(place);
    expect(isRefused(yaml)).toBe(true);
  });
});

describe('agent.yaml', () => {
  const faultsOf = validatorOf('agent.schema.json');
  const template = read('packaging/agent.yaml');

  test('accepts the template and its commented-out defaults', () => {
    const defaults = template.split('# Default values:')[1]?.replace(/^# /gm, '') ?? '';
    expect(defaults).toContain('hostPorts');
    expect([template, defaults].flatMap(faultsOf)).toEqual([]);
  });

  test("accepts the manual's examples", () => {
    const settings = Object.keys(agentConfigSchema.shape).filter((name) => name !== 'name');
    const own = examples.filter(({ yaml }) => settings.some((name) => `\n${yaml}`.includes(`\n${name}:`)));
    expect(own.length).toBeGreaterThan(1);
    expect(own.flatMap(({ page, yaml }) => faultsOf(yaml).map((fault) => `${page} ${fault}`))).toEqual([]);
  });

  test.each([
    ['adress: 10.0.0.1', '/adress'],
    ['server: maybe', '/server'],
    ['join: 10.0.0.1:7400', '/join'],
    ['dataDir: data', '/dataDir'],
    ['ports: {api: 70000}', '/ports/api'],
    ['cell: {devices: [{name: zigbee}]}', '/cell/devices/0/path'],
  ])('the schema and Skep both reject %s', (yaml, place) => {
    expect(faultsOf(yaml)).toContain(place);
    expect(checkAgentConfig({ name: 'host', ...(parse(yaml) as object) }).ok).toBe(false);
  });
});
