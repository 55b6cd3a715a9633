/** The functions that comment-hook.ts injects calls to. Each returns a value that behaves like its argument. */
import { z } from 'zod';

/** A top-level constant. */
export interface Constant {
  readonly name: string;
  readonly file: string;
  readonly isExported: boolean;
  readonly comment?: string;
}

/** All constants whose name ends with `Schema`. */
export const schemaConstants: Constant[] = [];

/** The comments on values other than schemas, such as routes. */
export const commentsOfObjects = new WeakMap<object, string>();

export function describe(value: unknown, description: string): unknown {
  if (value instanceof z.ZodType) return withMeta(value, () => ({ description }));
  if (typeof value === 'object' && value !== null) commentsOfObjects.set(value, description);
  return value;
}

/** A named schema keeps its name when another constant aliases it, even through a `preprocess`. */
export function declare(value: unknown, constant: Constant): unknown {
  const described = constant.comment === undefined ? value : describe(value, constant.comment);
  if (!(described instanceof z.ZodType) || !constant.name.endsWith('Schema')) return described;
  schemaConstants.push(constant);
  const inner = described instanceof z.ZodPipe ? z.globalRegistry.get(described.out) : undefined;
  return withMeta(described, (before) => ({
    constant: before['constant'] ?? inner?.['constant'] ?? constant,
  }));
}

/** Sets the metadata inside `optional` and `default`, so that it survives `unwrap`. */
function withMeta(schema: z.ZodType, metaOf: (before: z.GlobalMeta) => z.GlobalMeta): z.ZodType {
  const def: z.core.$ZodTypeDef & { innerType?: z.ZodType } = schema.def;
  if (def.innerType === undefined) return schema.meta(metaOf(schema.meta() ?? {}));
  const marked = { ...def, innerType: withMeta(def.innerType, metaOf) };
  return schema.clone(marked);
}
