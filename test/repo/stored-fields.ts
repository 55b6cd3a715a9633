/**
 * Lists the fields and enum values of every stored record and host request as paths. Regenerate only after a release:
 * `sh scripts/node.sh test/repo/stored-fields.ts >test/repo/released-fields.txt`.
 */
import { z } from 'zod';
import { streamRequestSchema } from '../../src/api/cells/cell-protocol.ts';
import * as auth from '../../src/model/auth.ts';
import { keyringSchema } from '../../src/model/keyring.ts';
import { registrySchema } from '../../src/model/registry.ts';
import { pushedSchema } from '../../src/server/images/pushed.ts';
import { kindRows } from '../../src/store/core/kinds.ts';

const schemas = Object.fromEntries(Object.entries(kindRows).map(([kind, { schema }]) => [kind, schema]));

/**
 * These records bypass the codec, so they cannot have a newer format. Move a record into the codec before adding a
 * field.
 */
export const plainRecords = {
  pushedImage: pushedSchema,
  registry: registrySchema,
  keyring: keyringSchema,
  authorities: auth.caSetSchema,
  token: auth.tokenSchema,
  certificate: auth.certificateSchema,
  user: auth.userSchema,
  trustConfirmation: auth.trustConfirmationSchema,
};

function pathsOf(schema: z.core.$ZodType, path: string): string[] {
  const below = (name: string, inner: z.core.$ZodType): string[] => {
    const next = path === '' ? name : `${path}.${name}`;
    return [next, ...pathsOf(inner, next)];
  };
  const all = (inner: readonly z.core.$ZodType[]): string[] => inner.flatMap((one) => pathsOf(one, path));
  if (schema instanceof z.ZodObject)
    return Object.entries(schema.shape).flatMap(([name, one]) => below(name, one));
  if (schema instanceof z.ZodRecord) return below('*', schema.valueType);
  if (schema instanceof z.ZodEnum) return schema.options.map((value) => `${path}=${value}`);
  if (schema instanceof z.ZodLiteral) return [...schema.values].map((value) => `${path}=${value}`);
  if (schema instanceof z.ZodUnion) return all(schema.options);
  if (schema instanceof z.ZodTuple) return all(schema.def.items);
  if (schema instanceof z.ZodIntersection) return all([schema.def.left, schema.def.right]);
  if (schema instanceof z.ZodPipe) return all([schema.in, schema.out]);
  return 'unwrap' in schema && typeof schema.unwrap === 'function' ? all([schema.unwrap()]) : [];
}

/** Lists every stored field as a line such as `volume job.kind=move`. */
export const storedFields = (
  records: Record<string, z.ZodType> = { ...schemas, ...plainRecords, request: streamRequestSchema },
): string[] =>
  Object.entries(records).flatMap(([kind, schema]) =>
    [...new Set(pathsOf(schema, ''))].sort().map((path) => `${kind} ${path}`),
  );

if (import.meta.main) console.log(storedFields().join('\n'));
