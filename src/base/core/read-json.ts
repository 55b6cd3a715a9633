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

/** Returns undefined if the text is not valid JSON. The parser's error is dropped, because it can quote secrets. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
