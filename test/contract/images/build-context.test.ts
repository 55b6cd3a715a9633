/** Tests that the build context hash covers exactly the files that Docker copies. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { contextHash } from '../../../src/cli/applications/build-context.ts';

const paths = `a.log A.LOG .b.log d/a.log d/e/.f/a.log d/keep d/e/keep (a|b) a {a,b} x1 xy src/a.go src/t/a.go
  grün #c "q" constructor`.split(/\s+/);

test.each([
  '*.log\n#c\n(a|b)\n{a,b}\n"q"',
  '\uFEFF**/*.log\r\n  /src/t/  \r\nx[0-9]\ngr?n',
  'd\n! d/keep\n./src/../a\nx[^1]',
  '*\n!src\nsrc/t\n!d/e/keep',
  'd/**\n!d/e\n*/*.go',
])('hashes the files that Docker copies with the .dockerignore rules %j', async (rules) => {
  const top = fs.mkdtempSync(join(tmpdir(), 'skep-context-'));
  onTestFinished(() => fs.rmSync(top, { recursive: true }));
  const [context, out] = [join(top, 'context'), join(top, 'out')];
  for (const path of paths) {
    fs.mkdirSync(dirname(join(context, path)), { recursive: true });
    fs.writeFileSync(join(context, path), '');
  }
  fs.writeFileSync(join(context, '.dockerignore'), rules);
  const image = execFileSync('docker', ['build', '-q', '-f', '-', context], {
    input: 'FROM scratch\nCOPY . /files',
    stdio: 'pipe',
  });
  const copy = 'id=$(docker create "$1" x); docker cp "$id:/files" "$2"; docker rm "$id"; docker rmi "$1"';
  execFileSync('sh', ['-ec', copy, 'sh', image.toString().trim(), out]);

  const sum = () => contextHash(context, [join(context, '.dockerignore')], new AbortController().signal);
  const counted: string[] = [];
  for (const path of paths) {
    const before = await sum();
    fs.writeFileSync(join(context, path), 'changed');
    if ((await sum()) !== before) counted.push(path);
  }
  expect(counted).toEqual(paths.filter((path) => fs.existsSync(join(out, path))));
});
