/** Checks every `skep` command and Compose file in the manual with the real parsers. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { messageOf } from '../../src/base/core/errors.ts';
import { verbs } from '../../src/cli/run/all-verbs.ts';
import { sortWords } from '../../src/cli/run/program.ts';
import { pathsOf } from '../../src/compose/translate/disk.ts';
import { fileItem, lineOf, translated } from '../kit/applications/compose-apps.ts';
import { readingOf, readTexts } from '../kit/applications/compose-files.ts';
import { parsedLine, skepCalls } from '../kit/cli/parsed-line.ts';
import { root } from './sources.ts';

/** Skips the command reference, which is generated from the help. help.test.ts parses those examples. */
const pages = globSync(['README.md', 'CHANGELOG.md', 'docs/**/*.md'], { cwd: root })
  .filter((path) => !path.startsWith('docs/reference/commands'))
  .map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }));

const fenced = /^ *```(\w*)\n([^]*?)^ *```/gm;
const blocksOf = (text: string) =>
  [...text.matchAll(fenced)].map(([, language = '', body = '']) => ({ language, body }));

/** A command starts a line or follows a pipe. A prompt, variables or a YAML key may precede it. */
const commandStart = /(?:^\s*(?:[\w-]*[$#] +|- (?:run: )?)?(?:\w+=\S* )*|\| )(skep(?: .*)?)$/;

/** Returns the commands in code blocks, which must be complete. */
const typedIn = (text: string): string[][] =>
  blocksOf(text)
    .flatMap(({ body }) => body.replaceAll('\\\n', ' ').split('\n'))
    .flatMap((line) => skepCalls(commandStart.exec(line)?.[1] ?? ''));

/** The commands inside sentences and tables. */
const namedIn = (text: string): string[][] =>
  [...text.replace(fenced, '').matchAll(/`([^`\n]+)`/g)]
    .map(([, span = '']) => span.replaceAll('\\|', '|'))
    .filter((span) => span.startsWith('skep '))
    .flatMap(skepCalls);

/** `skep` handles two forms before parsing: `skep help`, and flags alone, which open the terminal UI. */
function forParser(typed: readonly string[]): readonly string[] {
  const [first = ''] = sortWords(verbs, typed).words;
  if (first === 'help') return [...typed.slice(1).filter((word) => word !== '--man'), '--help'];
  return /^-(?!-help$|-version$)/.test(first) ? ['ui', ...typed] : typed;
}

const refusalOf = (words: readonly string[]): Promise<string | undefined> =>
  parsedLine(forParser(words)).then(
    () => undefined,
    // `--help` and `--version` also throw, with exit code 0.
    (error: unknown) => ((error as { exitCode?: number }).exitCode === 0 ? undefined : messageOf(error)),
  );

/** A sentence may leave out an argument or a value, or have a word such as HOST in its place. */
const isOnlyShort = (refusal: string): boolean =>
  /^\S+( \S+)?:? (is missing|requires a value|"[A-Z]+" is not)/.test(refusal);

async function wrongCommands(text: string): Promise<string[]> {
  const wrong: string[] = [];
  const calls = [
    ...typedIn(text).map((words) => ({ words, isWhole: true })),
    ...namedIn(text).map((words) => ({ words, isWhole: false })),
  ];
  for (const { words, isWhole } of calls) {
    const refusal = await refusalOf(words);
    if (refusal !== undefined && (isWhole || !isOnlyShort(refusal)))
      wrong.push(`skep ${words.join(' ')}: ${refusal}`);
  }
  return wrong;
}

const composeFilesIn = (text: string): string[] =>
  blocksOf(text)
    .filter(({ language, body }) => language === 'yaml' && /^(services|volumes|x-skep):/m.test(body))
    .map(({ body }) => body);

/**
 * Returns the warnings and errors from `skep up --check`, assuming that all variables and mounted files exist. An
 * example with only volumes gets a service that mounts them.
 */
function findingsOf(file: string): string[] {
  const { services, volumes = {} } = parse(file) as { services?: object; volumes?: object };
  const mounts = Object.keys(volumes).map((name) => `${name}:/${name}`);
  const whole = services ? file : `${file}services: {web: {image: web:1, volumes: [${mounts}]}}\n`;
  const shell = Object.fromEntries([...file.matchAll(/\$\{(\w+)\}/g)].map(([, name]) => [name, 'a-value']));
  const disk = Object.fromEntries(
    pathsOf(readingOf(readTexts(whole, { shell }))).map((path) => [path, fileItem('')]),
  );
  return translated(whole, { shell, disk })
    .findings.filter(({ severity }) => severity !== 'note')
    .map(lineOf);
}

const block = (language: string, body: string): string => `\`\`\`${language}\n${body}\n\`\`\`\n`;

describe('commands', () => {
  test.each(pages)('$path', async ({ text }) => expect(await wrongCommands(text)).toEqual([]));

  test.each([
    block('sh', 'skep launch'),
    block('sh', 'host-a# skep up --now   # a comment'),
    block('sh', 'skep volume move data'),
    block('', '$ tar c . | skep volume import data \\\n  --quick'),
    block('sh', 'skep up --yes && skep down --now'),
    block('yaml', 'steps:\n  - run: skep up --now'),
    'Type `skep volume mv`.',
    '| `skep volume move --fast` |',
  ])('detects the error in %j', async (text) => expect(await wrongCommands(text)).toHaveLength(1));

  test('lets a sentence name a command without its arguments', async () => {
    expect(await wrongCommands('`skep volume move` and `skep update --image` ask first.')).toEqual([]);
  });
});

describe('Compose files', () => {
  const files = pages.flatMap(({ path, text }) => composeFilesIn(text).map((file) => ({ path, file })));

  test('are found', () => expect(files.map(({ path }) => path)).toContain('docs/start/getting-started.md'));

  test.each(files)('$path', ({ file }) => expect(findingsOf(file)).toEqual([]));

  test.each([
    'services: {web: {image: web:1, x-skep: {route: [shop.example.com]}}}\n',
    'volumes: {data: {x-skep: {standby: often}}}\n',
  ])('detects the error in %j', (file) => expect(findingsOf(file)).toHaveLength(1));
});
