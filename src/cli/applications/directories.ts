import { resolve } from 'node:path';

/** The working directory, and then each one above it. */
export function directoriesUp(): string[] {
  const depth = resolve('.').split('/').filter(Boolean).length;
  return Array.from({ length: depth + 1 }, (_, up) => `./${'../'.repeat(up)}`);
}
