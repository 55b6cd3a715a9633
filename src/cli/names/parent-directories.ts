import { resolve } from 'node:path';

/** Returns the working directory, followed by each of its ancestors. */
export function directoriesUp(): string[] {
  const depth = resolve('.').split('/').filter(Boolean).length;
  return Array.from({ length: depth + 1 }, (_, up) => `./${'../'.repeat(up)}`);
}
