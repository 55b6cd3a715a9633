/** JSON schemas for user-edited files: `x-skep` in a Compose file, and `agent.yaml`. */
import type { z } from 'zod';
import {
  contentExtensionSchema,
  projectExtensionSchema,
  serviceExtensionSchema,
  volumeExtensionSchema,
} from '../../src/compose/translate/extension.ts';
import { agentConfigSchema } from '../../src/daemon/core/agent-config.ts';
import { desiredLrpSpecSchema } from '../../src/model/desired-lrp.ts';
import { Components, type Dialect } from './components.ts';
import { mapValues, type Shape, shapeOf, without } from './shape.ts';

/** The newest draft that all editors support. */
const draft = 'http://json-schema.org/draft-07/schema#';
const prefix = '#/definitions/';

const definitionsOf = ({ all }: Components) => mapValues(all, (shape) => without(shape, 'discriminator'));

export function agentSchema(): object {
  const components = new Components(prefix);
  // `name` is optional because the agent defaults it to the hostname.
  const shape = shapeOf(agentConfigSchema.partial({ name: true }), 'input');
  return {
    $schema: draft,
    title: 'Skep agent settings',
    ...components.share(shape, { io: 'input', suffix: '', adapt: (one) => one }),
    definitions: definitionsOf(components),
  };
}

const variable: Shape = {
  description: 'A string containing a variable, such as `${PORT}`.',
  type: 'string',
  pattern: '\\$',
};
const word: Shape = { type: ['string', 'integer', 'boolean'] };

/** Also accepts a variable, because a value cannot be validated before interpolation. */
function withVariables(shape: Shape): Shape {
  const types = [shape.type].flat();
  const isChecked =
    (shape.pattern ?? shape.enum ?? shape.format) !== undefined ||
    types.some((type) => type === 'integer' || type === 'number' || type === 'boolean');
  return isChecked ? { anyOf: [shape, { $ref: `${prefix}Variable` }] } : shape;
}

/** A step takes numbers in `args`, and as the values of `env`. */
function withWords(shape: Shape): Shape {
  const { properties } = shape;
  if (properties?.['kind']?.const !== 'run') return shape;
  const entry = { type: 'object', properties: { name: { type: 'string' }, value: word } };
  const env = {
    ...properties['env'],
    items: { ...entry, required: ['name', 'value'], additionalProperties: false },
  };
  return { ...shape, properties: { ...properties, args: { ...properties['args'], items: word }, env } };
}

const compose: Dialect = {
  io: 'input',
  suffix: '',
  adapt: (shape) =>
    shape.properties ? withWords({ additionalProperties: false, ...shape }) : withVariables(shape),
};

/** Makes every field optional and nullable. Null removes the field. */
function overrides(shape: Shape): Shape {
  const properties = mapValues(shape.properties ?? {}, (field) => ({
    ...(field.description !== undefined && { description: field.description }),
    anyOf: [without(field, 'description', 'default'), { type: 'null' }],
  }));
  return { ...without(shape, 'constant', 'required'), properties };
}

/**
 * The Compose reader validates `lrp` fields only once the whole LRP is assembled. `placement` and `service` are merged.
 */
function serviceShape(): Shape {
  const service = shapeOf(serviceExtensionSchema, 'input');
  const { lrp = {} } = service.properties ?? {};
  const { properties: fields = {} } = shapeOf(desiredLrpSpecSchema, 'input');
  const properties = mapValues(lrp.properties ?? {}, (_, name) =>
    name === 'placement' || name === 'service' ? overrides(fields[name] ?? {}) : (fields[name] ?? {}),
  );
  return { ...service, properties: { ...service.properties, lrp: overrides({ ...lrp, properties }) } };
}

/** Leaves Compose's own keys unconstrained, so that it can be used alongside the Compose schema. */
export function composeSchema(): object {
  const components = new Components(prefix);
  const input = (schema: z.ZodType): Shape => shapeOf(schema, 'input');
  const extended = (shape: Shape) => ({
    'x-skep': {
      description: 'Skep features that have no Compose equivalent.',
      anyOf: [components.share(shape, compose), { type: 'null' }],
    },
  });
  const section = (shape: Shape): Shape => ({ additionalProperties: { properties: extended(shape) } });
  return {
    $schema: draft,
    title: 'x-skep in a Compose file',
    type: 'object',
    properties: {
      ...extended(input(projectExtensionSchema)),
      services: section(serviceShape()),
      volumes: section(input(volumeExtensionSchema)),
      secrets: section(input(contentExtensionSchema)),
      configs: section(input(contentExtensionSchema)),
    },
    definitions: { ...definitionsOf(components), Variable: variable },
  };
}
