/** Reads JSON from outside. */
import type { z } from 'zod';

/** Undefined when it is no JSON of this shape. */
export function readJson<T>(schema: z.ZodType<T>, text: string): T | undefined {
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}
