import { readFileSync } from 'node:fs';
import type { z } from 'zod';
import { readJson } from './core/read-json.ts';

/** Returns undefined if the file is missing, unreadable or does not match the schema. */
export function readJsonFile<T>(schema: z.ZodType<T>, path: string): T | undefined {
  try {
    return readJson(schema, readFileSync(path, 'utf8'));
  } catch {
    return undefined;
  }
}
