/**
 * The subprocess that reads a checkout's Compose files for the server. Load it only with `await import()`, so the build
 * emits a separate file that Node can run.
 */
import { dirname, join } from 'node:path';

const file = import.meta.filename;
const top = join(file, '../../../../..');

/** `code` lists the paths the program needs read access to in order to start. */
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
