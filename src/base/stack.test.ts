import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { stackOf } from './stack.ts';

test('a stack of the built program names the file and line of the source, if the map is there', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-stack-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [source, outfile] = [join(folder, 'src/fault.ts'), join(folder, 'dist/part.mjs')];
  mkdirSync(join(folder, 'src'));
  writeFileSync(source, "const text = 'broken';\n\nexport const error = new Error(text);\n");
  await build({ entryPoints: [source], outfile, format: 'esm', minify: true, sourcemap: 'linked' });
  // In a process of its own, because the tests have Node's source maps on.
  const print = `console.log((await import('${pathToFileURL(outfile).href}')).error.stack)`;
  const stack = execFileSync(process.execPath, ['--input-type=module', '-e', print], { env: {} }).toString();
  const error = Object.assign(new Error(), { stack });
  const resolved = /^Error: broken\n +at src\/fault\.ts:3\n/;
  renameSync(`${outfile}.map`, `${outfile}.away`);
  expect(stackOf(error)).toMatch(/at file:.*part\.mjs:1:/);
  renameSync(`${outfile}.away`, `${outfile}.map`);
  expect(stackOf(error)).toMatch(resolved);
  // The second time it needs no map.
  rmSync(`${outfile}.map`);
  expect(stackOf(error)).toMatch(resolved);
  expect(stackOf('text')).toBeUndefined();
});
