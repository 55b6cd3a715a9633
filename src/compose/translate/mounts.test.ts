import { expect, test } from 'vitest';
import {
  directoryItem,
  fileItem,
  lineOf,
  type More,
  specOf,
  translated,
} from '../../../test/kit/applications/compose-apps.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import { markedName } from './directory-names.ts';

const fileWith = (keys: string, rest = ''): string => `services:\n  a: {image: a, ${keys}}\n${rest}`;
const lrpOf = (keys: string, rest = '', more: More = {}) =>
  specOf(translated(fileWith(keys, rest), more)).services[0]?.lrp;
const disk = { key: fileItem('x', { uid: 999, gid: 70, mode: 0o600 }), d: directoryItem() };

test.each<[string, object]>([
  ['volumes: ["./key:/k:ro"]', { uid: 999, gid: 70, mode: '0600' }],
  ['secrets: [s]', { uid: 999, gid: 70, mode: '0600' }],
  ['configs: [s], deploy: {resources: {}}', { uid: 999, gid: 70, mode: '0600' }],
  ['secrets: [{source: s, uid: "5", mode: 0440}]', { uid: 5, gid: 70, mode: '0440' }],
  ['secrets: [s], deploy: {replicas: 1}', {}],
  ['secrets: [{source: s, uid: "5"}], deploy: {replicas: 1}', { uid: 5, mode: '0444' }],
])('sets the mode and owner of a file with %s', (keys, access) => {
  const [use] = lrpOf(keys, 'secrets: {s: {file: key}}\nconfigs: {s: {file: key}}', { disk })?.secrets ?? [];
  expect(use).toEqual({ name: expect.any(String), path: expect.any(String), ...access });
});

test('warns about a writable file mount and suggests a fix', () => {
  const said = (mount: string) =>
    translated(fileWith(`volumes: ["${mount}"]`), { disk }).findings.map(lineOf);
  expect(said('./key:/k')).toEqual([expect.stringMatching(/^2 warning .*mounted read-only.*directory.*:ro/)]);
  expect(said('./key:/k:ro')).toEqual([]);
});

// Without memoisation, this would take 10^41 steps.
test('resolves each service in a volumes_from chain only once', () => {
  const services = Array.from(
    { length: 198 },
    (_, at) => `  s${at + 2}: {image: a, volumes_from: [s${at + 1}, "s${at}:ro"]}`,
  );
  const text = `services:\n  s0: {image: a, volumes: [/x]}\n  s1: {image: a, volumes: [/y]}\n${services.join('\n')}`;
  expect(specOf(translated(text)).services.at(-1)?.lrp.mounts).toEqual([
    { kind: 'volume', volume: 's1-y', path: '/y', readOnly: true },
    { kind: 'volume', volume: 's0-x', path: '/x', readOnly: true },
  ]);
});

const namesOf = (spec: ApplicationSpec): string[] =>
  volumeMounts(spec.services[0]?.lrp ?? {}).map(({ volume }) => volume);
const mounting = (paths: string[], more: More = {}) =>
  translated(
    fileWith(`volumes: ${JSON.stringify(paths.map((path) => `${path}:/${markedName(path)}`))}`),
    more,
  );

test.each([
  ['./данные', './логи', 'project.folder'],
  ['./data', '../data', 'data.folder'],
  ['./db/data', './db-data', 'db-data.folder'],
])('%s and %s each keep their volume when the other is added or removed', (first, second, usual) => {
  expect(new Set(namesOf(specOf(mounting([first, second])))).size).toBe(2);
  for (const disk of [{}, { [first.slice(2)]: directoryItem() }]) {
    const alone = specOf(mounting([first], { disk }));
    expect(namesOf(alone)).toEqual([usual]);
    const both = specOf(mounting([second, first], { disk, earlier: { volumes: [usual], spec: alone } }));
    const [added = ''] = namesOf(both);
    expect(namesOf(both)).toEqual([expect.stringMatching(/-[\da-f]{8}\.folder$/), usual]);
    const earlier = { volumes: [usual, added], spec: both };
    expect(namesOf(specOf(mounting([first, second], { disk, earlier })))).toEqual([usual, added]);
    expect(namesOf(specOf(mounting([second], { earlier })))).toEqual([added]);
  }
});

test('rejects a volume that could belong to either directory, and the suggested rename fixes it', () => {
  const paths = ['./data', '../data'];
  const { spec, findings } = mounting(paths, { earlier: { volumes: ['data.folder'] } });
  expect(spec).toBeUndefined();
  const renamed = /rename shop\/data.folder shop\/(\S+)/.exec(findings[0]?.text ?? '')?.[1] ?? '';
  expect(namesOf(specOf(mounting(paths, { earlier: { volumes: [renamed] } })))[0]).toBe(renamed);
});

test('treats a volume that binds a relative path as a mount of that directory', () => {
  const texts = {
    'compose.yml': `${fileWith('volumes: ["v:/v", "w:/w"]', 'volumes: {v: {driver_opts: {o: bind, device: ./d}}}')}\ninclude: [sub/c.yml]`,
    'sub/c.yml': 'volumes: {w: {driver_opts: {type: none, o: bind, device: ../d/w}}}',
  };
  const { volumes, services } = specOf(translated(texts, { disk: { ...disk, 'd/w': directoryItem() } }));
  expect(volumes).toEqual([{ name: 'd.folder', fill: { folder: 'd', digest: 'one' } }]);
  expect(services[0]?.lrp.mounts).toEqual([
    { kind: 'volume', volume: 'd.folder', path: '/v' },
    { kind: 'volume', volume: 'd.folder', subpath: 'w', path: '/w' },
  ]);
});

test('expands ~ to the home directory', () => {
  const keys = 'volumes: ["~/data:/d"]';
  expect(lrpOf(keys, '', { shell: { HOME: '/home/ann' } })?.mounts).toMatchObject([
    { kind: 'host', source: '/home/ann/data' },
  ]);
  expect(() => lrpOf(keys)).toThrow('only if HOME is set');
});

test('a service name template in a volume name gives each service its own volume', () => {
  const rest =
    '  b: {image: b, volumes: ["v:/v", "v:/w"]}\nvolumes: {v: {name: "{{.Service.Name}}_{{.Task.Slot}}"}}';
  const { volumes, services } = specOf(translated(fileWith('volumes: ["v:/v"]', rest)));
  expect(volumes).toEqual(['a', 'b'].map((name) => ({ name, adopt: `shop_${name}_{{.Task.Slot}}` })));
  expect(services.map(({ lrp }) => lrp.mounts?.[0])).toMatchObject(
    ['a', 'b'].map((volume) => ({ volume, each: true })),
  );
});

test("says that a directory's volume starts empty only if it does not exist yet", () => {
  const file = 'services: {web: {image: web, volumes: ["./data:/d"]}}';
  const notes = (volumes: string[]) => translated(file, { earlier: { volumes } }).findings.map(lineOf).join();
  expect(notes([])).toContain('It starts empty');
  expect(notes(['data.folder'])).not.toContain('It starts empty');
});

test('a volume with only empty driver options is an ordinary volume', () => {
  const file =
    'services: {a: {image: a, volumes: [data:/d]}}\nvolumes: {data: {driver_opts: {type: "", o: "", device: ""}}}';
  expect(specOf(translated(file)).volumes).toEqual([{ name: 'data', adopt: 'shop_data' }]);
});
