/** The OpenAPI document of the HTTP API, from the table of routes. */
import type { z } from 'zod';
import { type RouteName, routes } from '../../src/api/endpoints.ts';
import {
  backupMime,
  backupPath,
  type Limit,
  metricsPath,
  openApiPath,
  type Path,
  requestIdHeader,
  staleHeader,
  ticketHeader,
} from '../../src/api/paths.ts';
import { errorCatalogue } from '../../src/base/core/errors.ts';
import { version } from '../../src/base/node/version.ts';
import { defaultPorts } from '../../src/model/defaults.ts';
import { mayDoInApplication, type Right, type Role, roles, rolesWith } from '../../src/model/identity.ts';
import { commentsOfObjects } from './comment-marks.ts';
import { Components, type Dialect } from './components.ts';
import { mapValues, type Shape, shapeOf, without } from './shape.ts';

export interface Parameter {
  readonly name: string;
  readonly in: 'path' | 'query';
  readonly required: boolean;
  readonly description: string | undefined;
  readonly schema: Shape;
}

type Content = Readonly<Record<string, { readonly schema: Shape }>>;

export interface Operation {
  readonly operationId: string;
  readonly tags: readonly string[];
  readonly description: string;
  readonly 'x-internal': boolean;
  readonly 'x-right': Right;
  readonly 'x-roles': readonly Role[];
  readonly 'x-limit': Limit | undefined;
  readonly parameters: readonly Parameter[] | undefined;
  readonly requestBody: { readonly content: Content } | undefined;
  readonly responses: { readonly 200: { readonly content: Content } };
}

export interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Shape>> };
}

interface Route extends Path {
  readonly name: string;
  readonly comment: string;
  readonly params?: z.ZodType;
  readonly query?: z.ZodType;
  readonly body?: z.ZodType;
  readonly response?: z.ZodType;
  /** The response content of a route that has no `response` schema. */
  readonly content?: Content;
}

export const json = 'application/json';
const bytes = { schema: { type: 'string', format: 'binary' } };

/** Endpoints that are not in the route table. */
const otherRoutes: readonly Route[] = [
  {
    name: 'getOpenApi',
    comment: "Returns this server's OpenAPI document.",
    method: 'GET',
    path: openApiPath,
    right: 'read',
    limit: 'caller',
    content: { [json]: { schema: { type: 'object' } } },
  },
  {
    name: 'getMetrics',
    comment: "Returns this server's Prometheus metrics.",
    method: 'GET',
    path: metricsPath,
    right: 'read',
    content: { 'text/plain': { schema: { type: 'string' } } },
  },
  {
    name: 'downloadBackup',
    comment:
      'Streams a backup of the cluster state. On failure, the last line is missing or contains the error.',
    method: 'GET',
    path: backupPath,
    right: 'admin',
    isInternal: true,
    // Client generators recognise only application/octet-stream as binary.
    content: { [backupMime]: bytes, 'application/octet-stream': bytes },
  },
];

/** Without a format, generators use 32 bits, which is too small for a timestamp in ms. */
function withNumberFormat(shape: Shape): Shape {
  if (shape.type === 'integer') return { ...shape, format: 'int64' };
  return shape.type === 'number' ? { ...shape, format: 'double' } : shape;
}

/** Collapses a union with constants into one type, because generated clients try only the first constant. */
function withoutConstants(shape: Shape): Shape {
  const { anyOf = [], ...rest } = shape;
  const values = anyOf.flatMap((one) => one.const ?? []);
  const [other, ...more] = anyOf.filter((one) => one.const === undefined);
  if (values.length === 0) return shape;
  if (other === undefined && values.every(Number.isInteger))
    return { ...rest, type: 'integer', enum: values };
  if (other?.type !== 'string' || more.length > 0) return shape;
  const exact = values.map((value) => `^${String(value).replace(/[$()*+.?[\\\]^{|}]/g, '\\$&')}$`);
  return {
    ...other,
    ...rest,
    ...(other.description && { description: `${other.description} Or \`${values.join('`, `')}\`.` }),
    ...(other.pattern && { pattern: [...exact, other.pattern].join('|') }),
  };
}

const forGenerators = (shape: Shape): Shape => withNumberFormat(withoutConstants(shape));

/** The server rejects unknown fields, even where the schema would just strip them. */
const requests: Dialect = {
  io: 'input',
  suffix: 'Input',
  adapt: (shape) => forGenerators(shape.properties ? { additionalProperties: false, ...shape } : shape),
};

const limits = 'minimum exclusiveMinimum maximum minLength maxLength pattern maxItems propertyNames format';

/** Responses have types but no constraints, because later releases add fields and viewers get some values masked. */
const answers: Dialect = {
  io: 'output',
  suffix: '',
  adapt(shape) {
    const loose = without(shape, ...(limits.split(' ') as (keyof Shape)[]));
    const open = shape.additionalProperties === false ? without(loose, 'additionalProperties') : loose;
    return forGenerators(withHiddenValues(open));
  },
};

/** `withoutValues` and `withEnvSince` add these fields to any object with `env`. */
function withHiddenValues(shape: Shape): Shape {
  if (shape.properties?.['env']?.type !== 'array' || 'kind' in shape.properties) return shape;
  const envHidden = {
    description: 'Set for viewers, to indicate that the values in `env` are hidden.',
    type: 'boolean',
  };
  const envSince = {
    description:
      'Set for viewers in a list of definitions. For each variable, the oldest definition with the same value.',
    type: 'array',
    items: withNumberFormat({ type: 'integer' }),
  };
  return { ...shape, properties: { ...shape.properties, envHidden, envSince } };
}

const codes = Object.entries(errorCatalogue);
const statuses = [...new Set(codes.map(([, { status }]) => status))].toSorted((a, b) => a - b);
const codeList = (some: typeof codes): string => some.map(([code]) => `\`${code}\``).join(', ');
const text = (description: string): Shape => ({ description, type: 'string' });
const schemaPrefix = '#/components/schemas/';

const errorShapes: Readonly<Record<string, Shape>> = {
  ErrorAnswer: {
    type: 'object',
    properties: { error: { $ref: `${schemaPrefix}ErrorBody` } },
    required: ['error'],
  },
  ErrorBody: {
    type: 'object',
    properties: {
      code: {
        ...text(`These errors can be retried: ${codeList(codes.filter(([, { retryable }]) => retryable))}.`),
        enum: codes.map(([code]) => code),
      },
      message: text('A human-readable description of the error.'),
      field: text('The first invalid field in the request.'),
      hint: text('A suggested fix.'),
      violations: {
        description: 'All invalid fields in the request.',
        type: 'array',
        items: {
          type: 'object',
          properties: { field: { type: 'string' }, message: { type: 'string' } },
          required: ['field', 'message'],
        },
      },
    },
    required: ['code', 'message'],
  },
};

const errorAnswer = (status: number) => ({
  description: codeList(codes.filter(([, error]) => error.status === status)),
  content: { [json]: { schema: { $ref: `${schemaPrefix}ErrorAnswer` } } },
});

const headers = {
  [requestIdHeader]:
    'Identifies the request in logs and events. Clients can supply their own ID in the same header.',
  [staleHeader]: 'Indicates that the response may be stale. The value is the percent-encoded reason.',
};

/** Parameters are sent as strings, so document the types that the server parses them into. */
function parametersOf(schema: z.ZodType | undefined, place: Parameter['in'], components: Components) {
  if (schema === undefined) return [];
  const { required = [] } = shapeOf(schema, 'input');
  return Object.entries(shapeOf(schema, 'output').properties ?? {}).map(([name, field]): Parameter => {
    const shape = components.share(field, requests);
    const { description } = shape;
    return {
      name,
      in: place,
      required: required.includes(name),
      description,
      schema: without(shape, 'description'),
    };
  });
}

function rolesOf({ right, limit }: Route): Role[] {
  const limited = limit === undefined ? [] : roles.filter((role) => mayDoInApplication([role], right));
  return right === 'none' ? [] : [...rolesWith(right), ...limited];
}

function operationOf(route: Route, components: Components): Operation {
  const contentOf = (schema: z.ZodType, dialect: Dialect): Content => ({
    [json]: { schema: components.share(shapeOf(schema, dialect.io), dialect) },
  });
  const allowed = rolesOf(route);
  const parameters = [
    ...parametersOf(route.params, 'path', components),
    ...parametersOf(route.query, 'query', components),
  ];
  const answer = {
    description: 'Success.',
    headers: mapValues(headers, (_, name) => ({ $ref: `#/components/headers/${name}` })),
    content: route.response ? contentOf(route.response, answers) : (route.content ?? {}),
  };
  const errors = statuses.map((status) => [status, { $ref: `#/components/responses/${status}` }] as const);
  const requestBody = route.body && { required: true, content: contentOf(route.body, requests) };
  return {
    operationId: route.name,
    tags: [route.path.replace(/^\/(v1\/)?|(?<=\w)[/.].*/g, '')],
    description: `${route.comment}\n\nRoles: ${allowed.join(', ') || 'none required'}.`,
    'x-internal': route.isInternal === true,
    'x-right': route.right,
    'x-roles': allowed,
    'x-limit': route.limit,
    ...(route.right === 'none' && { security: [] }),
    parameters: parameters.length > 0 ? parameters : undefined,
    requestBody,
    responses: { 200: answer, ...Object.fromEntries(errors) },
  };
}

function allRoutes(): Route[] {
  const listed = (Object.keys(routes) as RouteName[]).map((name): Route => {
    const comment = commentsOfObjects.get(routes[name]);
    if (comment === undefined) throw new Error(`the route ${name} needs a comment above it`);
    return { ...(routes[name] as Path), name, comment };
  });
  return [...listed, ...otherRoutes].toSorted((a, b) => a.path.localeCompare(b.path, 'en'));
}

const about = `The HTTP API for a Skep cluster, available on every server.

\`x-internal\` marks endpoints that are intended only for Skep's own agents and CLI. Callers need one of the roles listed in \`x-roles\`.

Requests with unknown fields are rejected. Later releases may add response fields and enum values. For WebSocket endpoints, see http.md.`;

export function openApi(): OpenApi {
  const components = new Components(schemaPrefix);
  const paths: Record<string, Record<string, Operation>> = {};
  for (const route of allRoutes()) {
    const path = route.path.replace(/:(\w+)/g, '{$1}');
    paths[path] = { ...paths[path], [route.method.toLowerCase()]: operationOf(route, components) };
  }
  const document = {
    openapi: '3.1.0',
    info: { title: 'Skep', version: version(), description: about },
    servers: [
      { url: `https://{server}:${defaultPorts.api}`, variables: { server: { default: '127.0.0.1' } } },
    ],
    security: [{ certificate: [] }, { ticket: [] }],
    paths,
    components: {
      securitySchemes: {
        certificate: { type: 'mutualTLS', description: 'The certificate and the key from `skep user add`.' },
        ticket: {
          type: 'apiKey',
          in: 'header',
          name: ticketHeader,
          description: 'For the local socket only. Obtain a ticket from the `challenge` endpoint.',
        },
      },
      headers: mapValues(headers, (description) => ({ description, schema: { type: 'string' } })),
      responses: Object.fromEntries(statuses.map((status) => [status, errorAnswer(status)])),
      schemas: { ...errorShapes, ...components.all },
    },
  };
  return document;
}
