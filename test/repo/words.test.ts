/** Help, messages, names and the manual use the field's usual word. docs/glossary.md says what each one means. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { isTest, root, type Source, sources, withoutComments } from './sources.ts';

/** The word to write, and what it replaced. */
const replaced: Readonly<Record<string, string>> = {
  CA: '(?<!certificate )authorit(?:y|ies)',
  'events, or audit log': "(?<!systemd's |system )journal",
  metrics: '(?:no|their|its|these|some|shows) figures',
  rollback: 'the way back|(?:go|goes|going|went) back to (?:the old )?(?:definition|revision|release)',
  'active copy': '(?:set|data|copy) that counts',
  'old copy': '(?:kept|set|sets|keeps it|data) aside',
  directory: 'folders?',
  CPU: 'processors?',
  'routes to': '(?:leads|led) to',
  client: 'visitors?',
  'continues, or is in progress': '(?:go|goes|went) on',
  'exits with': 'end(?:s|ed)? with (?:status|\\d+)',
};

/** Values that programs read, and the sentence in CONTRIBUTING.md that shows what not to write. */
const kept = /'leads to'|['`]host folders['`]|keys of the authorities: if/g;

// Within a path, a flag or `code`, the word is part of a name.
const patterns = Object.entries(replaced).map(([usual, old]) => ({
  usual,
  pattern: new RegExp(`(?<![\\w./\${\`-])(?:${old})(?![\\w/=\`-]|\\.\\w)`, 'gi'),
}));

const oldWordsIn = ({ path, text }: Source): string[] =>
  patterns.flatMap(({ usual, pattern }) =>
    [...text.replace(kept, '').matchAll(pattern)].map(([word]) => `${path}: "${word}": write ${usual}`),
  );

const literal = /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|\$\{[^{}]*\}|[^`\\])*`/g;

/** The literals that have a space, without the code in them. A single word is a key or a stored value. */
function sentencesOf({ path, text }: Source): Source {
  const texts = (withoutComments(text).replace(kept, "''").match(literal) ?? [])
    .map((one) => one.slice(1, -1).replace(/\$\{[^{}]*\}/g, 'X'))
    .filter((one) => one.includes(' '));
  return { path, text: texts.join('\n') };
}

const read = (...globs: string[]): Source[] =>
  globSync(globs, { cwd: root }).map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }));

test('the manual and the reference use no replaced word', () => {
  const pages = read('*.md', 'docs/**/*.md');
  expect(pages.length).toBeGreaterThan(30);
  expect(pages.flatMap(oldWordsIn)).toEqual([]);
});

test('help and messages use no replaced word', () => {
  const code = sources('src').filter(({ path }) => !isTest(path));
  expect(code.map(sentencesOf).flatMap(oldWordsIn)).toEqual([]);
});

test('the installer prints no replaced word', () => {
  const printed = read('install.sh', 'packaging/install/*.sh').map(({ path, text }) => ({
    path,
    text: (text.match(/\b(?:echo|printf|note|hint|problem) +['"].*/g) ?? []).join('\n'),
  }));
  expect(printed.flatMap(oldWordsIn)).toEqual([]);
});

test.each([
  ["note('The update goes on.');", 1],
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is source code
  ['fail(`${folder} is no folder`);', 1],
  ['const help = `\nstart  makes new authorities.\n`;', 1],
  ["if (mount.kind === 'folder') return folder; // a folder", 0],
  ["hint('add it to cell.allowFolders, or see volume-folder');", 0],
])('in %j it finds %i', (text, count) =>
  expect(oldWordsIn(sentencesOf({ path: 'x', text }))).toHaveLength(count),
);

/** The same for exported names and file names. Stored fields, JSON and the wire keep their words. */
const replacedInNames: Readonly<Record<string, string>> = {
  events: 'journals?',
  'record, or label': 'nouns?',
  'request, or options': 'wish(?:es|ed)?',
  problem: 'trouble[sd]?|oddity|oddities',
  metrics: 'figures?',
  'stderr, output, or text': 'said|spoken',
  'context, fixture, or scenario': 'scenes?|seeing',
  'state, or scores': 'standings?',
  'outcome, decision, or result': 'verdicts?|fates?',
  'activity, or action': 'doings?|deeds?',
  'open, or pending': 'going|coming',
  'sent, or assigned': 'told',
  unhealthy: 'unwell',
  'what it does': 'desks?|tellers?|ears?|hearing|sights?',
  directory: 'folders?',
  CA: 'authority|authorities',
  CPU: 'processors?',
  client: 'visitors?',
  'old copy': 'aside',
};

const namePatterns = Object.entries(replacedInNames).map(([usual, old]) => ({
  usual,
  pattern: new RegExp(`\\b(?:${old})\\b`, 'i'),
}));
const exported =
  /^export (?:(?:async |abstract )?(?:function\*?|const|let|class|interface|type) (\w+)|(?:type |const )?[{[]([^}\]]*))/gm;

function oldNamesIn({ path, text }: Source): string[] {
  const names = [...text.matchAll(exported)].map(
    ([, name, list]) => name ?? list?.replace(/\w+(?::| as) /g, '') ?? '',
  );
  return [path, ...names].flatMap((name) => {
    const words = name.replace(/_|(?<=[a-z\d])(?=[A-Z])/g, ' ');
    return namePatterns.flatMap(({ usual, pattern }) =>
      pattern.test(words) ? `${path}: ${name}: write ${usual}` : [],
    );
  });
}

test('exported names and file names use no replaced word', () => {
  expect(sources('src', 'test', 'bench', 'scripts').flatMap(oldNamesIn)).toEqual([]);
});

test.each([
  ['src/cell-journal.ts', '', 1],
  ['src/x.ts', 'export async function troublesOf() {}', 1],
  ['src/x.ts', 'export type { UpdateWish };', 1],
  ['src/x.ts', 'export const announce = z.object({ said: text }), configured = 1;', 0],
])('in the names of %s with %j it finds %i', (path, text, count) =>
  expect(oldNamesIn({ path, text })).toHaveLength(count),
);
