/** Injects terminal escape sequences into every string of a record that allows them, to test how they are displayed. */
import type { z } from 'zod';
import { terminalTricks } from './hostile.ts';

/** Matches control, bidirectional and invisible characters, except newlines. */
export const obeyed =
  /[\p{Cf}\p{Cs}\u2028\u2029[\p{Cc}--[\n]][\p{Default_Ignorable_Code_Point}--\p{Variation_Selector}]]/v;

/** All of the sequences, after an `X` marker. */
export const trick = `X${terminalTricks.join('')}`;

type Holder = Record<string, unknown>;

/**
 * Returns a copy with `trick` added to every string, and as a key of every free-form map, where the schema allows it.
 */
export function poison<T>(value: T, schema: z.ZodType): T {
  const copy = structuredClone(value);
  for (const holder of holdersOf(copy)) {
    for (const [key, child] of Object.entries(holder)) {
      if (typeof child !== 'string') continue;
      holder[key] = child + trick;
      if (!schema.safeParse(copy).success) holder[key] = child;
    }
    const name = `k${trick}`;
    holder[name] = 'v';
    const parsed = schema.safeParse(copy);
    // A non-strict schema accepts unknown keys but drops them.
    if (!parsed.success || !JSON.stringify(parsed.data).includes(JSON.stringify(name))) delete holder[name];
  }
  return copy;
}

function holdersOf(value: unknown, found: Holder[] = []): Holder[] {
  if (typeof value !== 'object' || value === null) return found;
  if (!Array.isArray(value)) found.push(value as Holder);
  else if (value.some((one) => typeof one === 'string')) found.push(value as unknown as Holder);
  for (const child of Object.values(value)) holdersOf(child, found);
  return found;
}
