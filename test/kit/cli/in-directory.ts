import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';

/** Creates the directory `shop` with these files, and changes into it for the rest of the test. */
export function inDirectory(files: Readonly<Record<string, string>>, below = '.'): string {
  const [before, top] = [process.cwd(), mkdtempSync(join(tmpdir(), 'skep-compose-'))];
  const folder = join(top, 'shop');
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  process.chdir(join(folder, below));
  onTestFinished(() => {
    process.chdir(before);
    rmSync(top, { recursive: true });
  });
  return folder;
}
