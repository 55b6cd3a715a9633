/**
 * The program that reads the Compose files of a checkout for a server. It runs only where it is loaded with
 * `await import()`: the build then makes it a file of its own, which Node can start.
 */
import { dirname, join } from 'node:path';

const file = import.meta.filename;
const top = join(file, '../../../../..');

/** `code`: what it must read to start. */
export const readerProgram = {
  file,
  code: file.endsWith('.ts')
    ? ['src', 'node_modules', 'package.json'].map((name) => join(top, name))
    : [dirname(file)],
};

if (import.meta.main) {
  const { readerMain } = await import('./read-checkout.ts');
  await readerMain();
}
