/** docs/start/getting-started.md is short, and its commands exist. Row 81 of `npm run reliability` runs them. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parsedLine } from '../kit/cli/parsed-line.ts';
import { commands, page, threeHosts } from '../reliability/getting-started/page.ts';
import { root } from './sources.ts';

const lines = commands.map(({ command }) => command);
const startingWith = (word: string): string[] => lines.filter((line) => line.startsWith(`${word} `));

async function parse(line: string): Promise<void> {
  await parsedLine(
    line
      .replace(/ > \S+$/, '')
      .split(' ')
      .slice(1),
  );
}

test('the page has under 900 words', () => expect(page.trim().split(/\s+/).length).toBeLessThan(900));

test('every command is valid shell syntax', () => {
  expect(() => execFileSync('sh', ['-n'], { input: lines.join('\n') })).not.toThrow();
});

test.each(startingWith('skep'))('%s parses', (line) => expect(parse(line)).resolves.toBeUndefined());

test.each(['skep launch', 'skep up --now', 'skep volume backup', 'skep https list-all'])(
  'rejects %s',
  (line) => expect(parse(line)).rejects.toThrow(),
);

test('the README sets up three hosts with two valid commands', async () => {
  expect(threeHosts).toHaveLength(2);
  for (const line of threeHosts) await parse(line);
});

test('the package name has the current version', () => {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
  expect(page.match(/skep-[\d.]+tgz/g)).toEqual([`skep-${version}.tgz`]);
});
