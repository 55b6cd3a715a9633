/** House rules that oxlint cannot check. The others are in .oxlintrc.json. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import config from '../../vitest.config.ts';
import { isCore, isTest, root, type Source, sources, withoutComments } from './sources.ts';

type Rule = (file: Source) => string[];

const at = (file: Source, line: number, why: string): string => `${file.path}:${line} ${why}`;

/** A rule that forbids a pattern on any line. */
function noMatch(pattern: RegExp, why: string, read: (text: string) => string = (text) => text): Rule {
  return (file) =>
    read(file.text)
      .split('\n')
      .flatMap((line, index) => (pattern.test(line) ? [at(file, index + 1, why)] : []));
}

const ambient = noMatch(
  /\bnew Date\(\)|\bperformance\.now\(|\bcrypto\.random/,
  'reads a clock or randomness: take them as arguments',
  withoutComments,
);
const silentSkip = noMatch(
  /\.runIf\(|\.skipIf\((?!because\(|$)/,
  'skips without a reason: write skipIf(because(REASON)), see test/kit/skips.ts',
  withoutComments,
);

const everything = sources('src', 'test', 'bench', 'scripts').filter((f) => !f.path.startsWith('test/repo/'));
const shipped = everything.filter((file) => file.path.startsWith('src/') && !isTest(file.path));
const sample = (text: string, path = 'src/x/core/sample.ts'): Source => ({ path, text });

describe('purity of cores', () => {
  test('holds', () => expect(shipped.filter((f) => isCore(f.path)).flatMap(ambient)).toEqual([]));
  test.each(['const t = performance.now();', 'const d = new Date();'])('detects %s', (text) =>
    expect(ambient(sample(text))).toHaveLength(1),
  );
  test('allows comments and explicit timestamps', () => {
    expect(ambient(sample('// never new Date() here\nconst d = new Date(now);'))).toEqual([]);
  });
});

describe('skipped tests', () => {
  const tests = everything.filter((file) => !file.path.startsWith('src/') || isTest(file.path));
  test('give a reason', () => {
    const good = sample("test.skipIf(because(noDocker))('x', f);");
    expect([silentSkip(good), tests.flatMap(silentSkip)].flat()).toEqual([]);
    expect(silentSkip(sample("test.skipIf(!docker)('x', f);"))).toHaveLength(1);
  });
});

/** npm signals only a script's shell, which would exit and leave the program running. */
test('npm scripts that start processes use exec', () => {
  const { scripts } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as {
    scripts: Record<string, string>;
  };
  const starting = ['test', 'contract', 'e2e', 'bench', 'reliability', 'dev'];
  expect(starting.filter((name) => !scripts[name]?.startsWith('exec '))).toEqual([]);
});

/** A test file outside every project in vitest.config.ts would silently never run. */
describe('test files', () => {
  const patterns = (config.test?.projects ?? []).flatMap((project) => {
    const { test: options } = project as { test: { include: string[] } };
    return options.include.map((glob) => glob.slice(0, glob.indexOf('**')));
  });
  const homeless = (paths: readonly string[]): string[] =>
    paths.filter((path) => isTest(path) && !patterns.some((prefix) => path.startsWith(prefix)));
  test('are all run', () => {
    expect(homeless(sources('src', 'test', 'bench', 'scripts').map((file) => file.path))).toEqual([]);
  });
  test('are detected if they belong to no project', () =>
    expect(homeless(['test/oops/x.test.ts'])).toHaveLength(1));
});

test("the checkout's Node is also available at the path of the npm package `node`", () => {
  execFileSync('sh', ['scripts/prepare.sh'], { cwd: root });
  const version = execFileSync(join(root, 'node_modules/node/bin/node'), ['--version'], { encoding: 'utf8' });
  expect(version.trim()).toBe(process.version);
});
