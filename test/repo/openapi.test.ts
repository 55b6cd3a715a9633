/**
 * Checks docs/reference/openapi.json and http.md against the route table. reference.test.ts checks that they are up to
 * date.
 */
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import type { OpenApi, Operation } from '../../scripts/reference/openapi.ts';
import { mapShape, type Shape } from '../../scripts/reference/shape.ts';
import { currentPage } from '../../scripts/reference.ts';
import { type RouteName, routes } from '../../src/api/endpoints.ts';

const text = currentPage('docs/reference/openapi.json');
const api = JSON.parse(text) as OpenApi;
const names = Object.keys(routes) as RouteName[];
const { schemas } = api.components;

const pathOf = (name: RouteName): string => routes[name].path.replace(/:(\w+)/g, '{$1}');
const operationOf = (name: RouteName) =>
  api.paths[pathOf(name)]?.[routes[name].method.toLowerCase()] as Operation;
const bodyOf = (name: RouteName): Shape =>
  operationOf(name).requestBody?.content['application/json']?.schema ?? {};
const resolve = (shape: Shape): Shape => schemas[shape.$ref?.split('/').at(-1) ?? ''] ?? shape;

/** Reads the fields from zod directly, independently of the generator. */
function fieldsOf(schema: unknown): string[] {
  if (schema === undefined) return [];
  if (schema instanceof z.ZodUnion) return schema.options.flatMap(fieldsOf);
  return Object.keys((schema as z.ZodObject).shape);
}

function requestFields(name: RouteName) {
  const { params, query, body } = routes[name] as { params?: unknown; query?: unknown; body?: unknown };
  return { params: fieldsOf(params), query: fieldsOf(query), body: fieldsOf(body) };
}

test('the OpenAPI document includes every field of every request', () => {
  const found = names.map((name) => {
    const { parameters = [] } = operationOf(name);
    const inPlace = (place: string) => parameters.filter((one) => one.in === place).map((one) => one.name);
    const options = resolve(bodyOf(name)).oneOf ?? [bodyOf(name)];
    const body = options.flatMap((option) => Object.keys(resolve(option).properties ?? {}));
    return { name, params: inPlace('path'), query: inPlace('query'), body };
  });
  expect(found).toEqual(names.map((name) => ({ name, ...requestFields(name) })));
});

/** Returns a shape's object types, including those inside lists and maps. */
function objectsIn(shape: Shape): Shape[] {
  const { oneOf = [], anyOf = [], allOf = [], items, additionalProperties } = resolve(shape);
  const inner = [...oneOf, ...anyOf, ...allOf, items, additionalProperties];
  return [resolve(shape), ...inner.flatMap((one) => (typeof one === 'object' ? objectsIn(one) : []))];
}

/** Returns the paths of fields that are in the zod schema but in none of the documented shapes. */
function missingFields(known: Shape, documented: readonly Shape[], path: string): string[] {
  const fields = objectsIn(known).flatMap(({ properties = {} }) => Object.entries(properties));
  return fields.flatMap(([field, shape]) => {
    const found = documented.flatMap(objectsIn).flatMap(({ properties }) => properties?.[field] ?? []);
    return found.length === 0 ? `${path}.${field}` : missingFields(shape, found, `${path}.${field}`);
  });
}

test('the document has every response field, at every depth', () => {
  const missing = names.flatMap((name) => {
    const known = z.toJSONSchema(routes[name].response, { unrepresentable: 'any' }) as Shape;
    const documented = operationOf(name).responses[200].content['application/json']?.schema ?? {};
    return missingFields(known, [documented], name);
  });
  expect(missing).toEqual([]);
});

test('the HTTP reference includes every field of every request', () => {
  const sections = currentPage('docs/reference/http.md').split('\n### ');
  const missing = names.flatMap((name) => {
    const section = sections.find((one) => one.startsWith(`${routes[name].method} ${pathOf(name)}\n`));
    const { query, body } = requestFields(name);
    const lacks = [...query, ...body].filter((field) => !section?.includes(`\n| \`${field}\` |`));
    return section === undefined ? [name] : lacks.map((field) => `${name} ${field}`);
  });
  expect(missing).toEqual([]);
});

test('a route that only hosts may call is internal', () => {
  const ofHosts = names.filter((name) => ['host', 'server', 'cell'].includes(routes[name].right));
  expect(ofHosts).toContain('syncMesh');
  expect(ofHosts.filter((name) => !operationOf(name)['x-internal'])).toEqual([]);
  expect(operationOf('desireLrp')['x-internal']).toBe(false);
});

test.each<[RouteName, string[]]>([
  ['version', []],
  ['getLrp', ['viewer', 'operator', 'admin', 'server', 'deployer', 'observer']],
  ['desireLrp', ['operator', 'admin']],
  ['applyApplication', ['operator', 'admin', 'deployer']],
  ['addUser', ['admin']],
])('%s allows the roles %j', (name, roles) => expect(operationOf(name)['x-roles']).toEqual(roles));

test('fields with the same name get their own descriptions', () => {
  const descriptionOf = (type: string, field: string) => schemas[type]?.properties?.[field]?.description;
  expect(descriptionOf('PublishedPortInput', 'hostPort')).toBe('Port to publish on every host.');
  expect(descriptionOf('RolloutView', 'at')).toBe('When it was requested, in ms since 1970.');
  expect(descriptionOf('DefinitionView', 'at')).toBe('When it was created, in ms since 1970.');
  // This schema reuses the field through `unwrap`.
  expect(descriptionOf('UpdatedFieldsInput', 'stopGraceMs')).toBe(descriptionOf('DesiredLrp', 'stopGraceMs'));
});

test('every field has a type', () => {
  const untyped = Object.entries(schemas).flatMap(([name, shape]) => {
    const found: string[] = [];
    mapShape(shape, (one) => {
      for (const [field, { type, $ref, anyOf, oneOf, enum: values }] of Object.entries(one.properties ?? {}))
        if ((type ?? $ref ?? anyOf ?? oneOf ?? values) === undefined) found.push(`${name} ${field}`);
      return one;
    });
    return found;
  });
  expect(untyped).toEqual([]);
});

test('the document has no syntax specific to JavaScript or the generator', () => {
  expect(text.match(/\\\\[pP]\{|\\\\0|"prefixItems"|"constant"|"shortForm"|"\$defs"/g)).toBeNull();
});

test('no union mixes a constant with another string or number, which breaks generated clients', () => {
  const unions = text.match(/"anyOf":\[[^\]]*"type":"(string|number|integer)","const"[^\]]*\]/g) ?? [];
  expect(unions.filter((union) => !union.endsWith('{"type":"null"}]'))).toEqual([]);
});

describe('a validator agrees with the server', () => {
  const ajv = new Ajv2020({ strict: false, validateFormats: false });
  const validate = ajv.compile({ ...bodyOf('desireLrp'), components: { schemas } });
  const download = { kind: 'download', from: 'https://files.example/a.tgz', to: '/app' };

  test.each<[boolean, object]>([
    [true, {}],
    [true, { instances: 3, ports: [80, 80], checks: [{ kind: 'http', port: 80, path: '/' }] }],
    [true, { setup: { kind: 'serial', actions: [{ kind: 'try', action: download }] } }],
    [true, { setup: { ...download, checksum: `MD5:${'A'.repeat(32)}` } }],
    [true, { secrets: [{ name: 'key', path: '/run/clé' }] }],
    [true, { mounts: [{ kind: 'host', source: '/', path: '/host', readOnly: true }] }],
    [true, { mounts: [{ kind: 'host', source: '/srv', path: '/data' }] }],
    [false, { mounts: [{ kind: 'host', source: 'srv', path: '/data' }] }],
    [false, { secrets: [{ name: 'key', path: '/run/a\nb' }] }],
    [false, { setup: { kind: 'serial', actions: [{ kind: 'try', action: { kind: 'walk' } }] } }],
    [false, { instances: -1 }],
    [false, { instance: 1 }],
    [false, { image: undefined }],
  ])('both return valid=%s for %j', (isValid, fields) => {
    const body = { guid: 'web', image: 'demo', ...fields };
    expect([validate(body), routes.desireLrp.body.safeParse(body).success]).toEqual([isValid, isValid]);
  });
});
