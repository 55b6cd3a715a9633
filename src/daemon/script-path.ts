/** Finds the scripts of packaging/. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Beside the installed program, or in the checkout. */
export function scriptPath(name: string): string {
  const folder = dirname(process.argv[1] ?? '/');
  const installed = join(folder, 'packaging', name);
  return existsSync(installed) ? installed : join(folder, '../../packaging', name);
}
