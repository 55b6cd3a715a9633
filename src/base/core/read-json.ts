/** Parses and validates untrusted JSON. */
import type { z } from 'zod';

/** Returns undefined if the text is not valid JSON or does not match the schema. */
export function readJson<T>(schema: z.ZodType<T>, text: string): T | undefined {
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}
