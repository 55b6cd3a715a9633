/** Reads Skep's version from package.json in a checkout, or from the file next to an installed program. */
import { readFileSync } from 'node:fs';

export function version(): string {
  for (const path of ['./package.json', '../../../package.json']) {
    try {
      const found = JSON.parse(readFileSync(new URL(path, import.meta.url), 'utf8')) as {
        name?: unknown;
        version?: unknown;
      };
      if (found.name === 'skep' && typeof found.version === 'string') return found.version;
    } catch {
      // Try the next path.
      continue;
    }
  }
  return 'unknown';
}
